import { isUtf8 } from 'node:buffer'
import type { FastifyInstance, FastifyReply } from 'fastify'
import type { HearsayNode } from 'hearsay'
import { errorMessage, partitionPoint } from 'hearsay-common'
import {
  deleteMapKey,
  describeRings,
  findMap,
  type MapValue,
  readMapKey,
  type ScannedEntry,
  scanMap,
  writeMapKey,
} from 'hearsay/unstable/admin'
import type { InferOutput } from 'valibot'
import { CONTROL, describeStructured } from '../describe-structured.ts'
import { isReadOnly } from './authentication.ts'
import { LineStream } from './line-stream.ts'
import {
  MAP_BODY_BYTES,
  mapEntriesQuery,
  mapImportedQuery,
  mapKeyQuery,
  mapKeysQuery,
  mapSetBody,
} from './map-bodies.ts'
import type {
  ImportedMapEntry,
  MapDeleteResponse,
  MapEntriesLine,
  MapImportedLine,
  MapKey,
  MapKeysResponse,
  MapSetResponse,
  MapsResponse,
  MapValueResponse,
} from './map-responses.ts'
import { RequestError } from './request-error.ts'
import { SCHEMA } from './responses.ts'
import { validate } from './validate.ts'

/** Adds the routes of sharded maps. The agent has not opened any map, so it asks the members. */
export function addMapRoutes(http: FastifyInstance, node: HearsayNode): void {
  http.get('/v1/hearsay/maps', () => listMaps(node))
  http.get('/v1/hearsay/map/keys', ({ query }, reply) => firstKeys(node, validate(mapKeysQuery, query), reply))
  http.get('/v1/hearsay/map/entries', ({ query }, reply) => {
    const { name, prefix } = validate(mapEntriesQuery, query)
    const pages = scanMap(node, name, { prefix, signal: whenClosed(reply) })
    return sendPages(pages, (page) => ({ type: 'keys', keys: page.map(describe) }), reply)
  })
  http.get('/v1/hearsay/map/imported', ({ query }, reply) => {
    const pages = scanMap(node, validate(mapImportedQuery, query).name, { signal: whenClosed(reply) })
    return sendPages(pages, (page) => ({ type: 'entries', entries: page.flatMap(describeImported) }), reply)
  })
  http.get('/v1/hearsay/map', async ({ query }): Promise<MapValueResponse> => {
    const { name, key } = validate(mapKeyQuery, query)
    const entry = await readMapKey(node, await findMap(node, name), key)
    if (entry === undefined) throw new RequestError(404, 'ERR_NO_SUCH_KEY', `sharded map "${name}" has no such key`)
    const { value, ttlMs, ...rest } = entry
    return { schema: SCHEMA, text: textOf(entry), ...rest, bytes: value.length, ttlMs: finite(ttlMs) }
  })
  http.put('/v1/hearsay/map', { bodyLimit: MAP_BODY_BYTES }, async ({ body }): Promise<MapSetResponse> => {
    const { name, key, payload = '', payloadBase64, ...options } = validate(mapSetBody, body)
    const input = payloadBase64 === undefined ? Buffer.from(payload) : Buffer.from(payloadBase64, 'base64')
    return { schema: SCHEMA, written: await writeMapKey(node, await findMap(node, name), key, input, options) }
  })
  http.delete('/v1/hearsay/map', async ({ query }): Promise<MapDeleteResponse> => {
    const { name, key } = validate(mapKeyQuery, query)
    return { schema: SCHEMA, deleted: await deleteMapKey(node, await findMap(node, name), key) }
  })
}

async function listMaps(node: HearsayNode): Promise<MapsResponse> {
  const { rings, silent } = await describeRings(node)
  const maps = rings
    .filter(({ name }) => name.startsWith('map:'))
    .map(({ name, participants }) => {
      const sum = (field: 'keys' | 'bytes' | 'keysWithoutBackup'): number =>
        participants.reduce((total, participant) => total + participant[field], 0)
      return {
        name: name.slice('map:'.length),
        keys: sum('keys'),
        bytes: sum('bytes'),
        keysWithoutBackup: sum('keysWithoutBackup'),
        members: participants.map(({ member, keys, backupKeys, bytes }) => ({
          name: member.name,
          keys,
          backupKeys,
          bytes,
        })),
      }
    })
  return { schema: SCHEMA, maps, silent }
}

/** A map has no order, so this reads all of its keys, and keeps only the first ones. */
async function firstKeys(
  node: HearsayNode,
  { name, prefix, after, sort, limit }: InferOutput<typeof mapKeysQuery>,
  reply: FastifyReply,
): Promise<MapKeysResponse> {
  // A key can be a session id or a token. A filter or an order by key would reveal it character by character.
  const isHidden = isReadOnly(reply)
  if (isHidden && (sort !== 'size' || prefix !== ''))
    throw new RequestError(
      403,
      'ERR_FORBIDDEN',
      'a read-only token sees no keys of a map: use sort=size without a prefix',
    )
  if (sort === 'size' && after !== undefined) throw new RequestError(400, 'ERR_BAD_REQUEST', 'after: needs sort=key')
  const precedes = (a: ScannedEntry, b: ScannedEntry): boolean =>
    sort === 'size' && a.size !== b.size ? a.size > b.size : !isHidden && a.key < b.key
  const first: ScannedEntry[] = []
  const totals = { count: 0, bytes: 0 }
  let hasMore = false
  for await (const page of scanMap(node, name, { prefix, signal: whenClosed(reply) })) {
    for (const entry of page) {
      totals.count++
      totals.bytes += entry.size
      if (after !== undefined && entry.key <= after) continue
      const last = first[limit - 1]
      hasMore ||= last !== undefined
      if (last !== undefined && !precedes(entry, last)) continue
      first.splice(
        partitionPoint(first, (other) => !precedes(entry, other)),
        0,
        entry,
      )
      if (last !== undefined) first.pop()
    }
  }
  const keys = first.map((entry) => (isHidden ? { ...describe(entry), key: null } : describe(entry)))
  return { schema: SCHEMA, keys, ...totals, next: (hasMore && sort === 'key' ? first.at(-1)?.key : null) ?? null }
}

async function sendPages(
  pages: AsyncIterable<ScannedEntry[]>,
  toLine: (page: ScannedEntry[]) => MapEntriesLine | MapImportedLine,
  reply: FastifyReply,
): Promise<FastifyReply> {
  let lines: LineStream | undefined
  const send = (line: MapEntriesLine | MapImportedLine): Promise<void> => (lines ??= new LineStream(reply)).write(line)
  try {
    for await (const page of pages) await send(toLine(page))
    await send({ type: 'done' })
  } catch (error) {
    if (lines === undefined) throw error
    await send({
      type: 'error',
      code: (error as { code?: string }).code ?? 'ERR_INTERNAL',
      message: errorMessage(error),
    })
  }
  lines?.end()
  return reply
}

function whenClosed({ raw }: FastifyReply): AbortSignal {
  const closed = new AbortController()
  raw.once('close', () => closed.abort())
  return closed.signal
}

function describeImported({ key, label }: ScannedEntry): ImportedMapEntry[] {
  if (label.imported === undefined) return []
  const { source, key: sourceKey, expiresAt, state } = label.imported
  return [{ key, class: label.class, source, sourceKey, expiresAt: finite(expiresAt), state }]
}

function describe({ key, size, ttlMs }: ScannedEntry): MapKey {
  return { key, bytes: size, ttlMs: finite(ttlMs) }
}

function textOf({ codec, value, json, isExact }: MapValue): string {
  if (codec !== 'text' && codec !== 'bytes')
    return (codec === 'structured' && !isExact ? describeStructured(value) : undefined) ?? json
  const bytes = Buffer.from(value)
  const text = bytes.toString()
  return codec === 'text' || (isUtf8(bytes) && !CONTROL.test(text)) ? text : bytes.toString('hex')
}

function finite(ttlMs: number): number | null {
  return Number.isFinite(ttlMs) ? ttlMs : null
}
