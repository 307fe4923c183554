import { ByteReader, decodeUtf8, HearsayError } from 'hearsay-common'
import { candidate } from '../../core/placement.ts'
import type { BaseNode } from '../../node/base-node.ts'
import { type Lifecycle, lifecycleOf } from '../../node/leave.ts'
import { checkKey, describeRings, MAP_PREFIX, type RingDescription, writerFor } from '../ring/index.ts'
import type { RpcApi } from '../rpc/index.ts'
import { shardOf } from './protocol/shards.ts'
import { View } from './protocol/view.ts'
import { SCAN_RETRY_MS, type ScannedEntry, type ScanOptions, type ScanRoute, scanPages } from './scan.ts'
import { encodeBatch, KEY_METHOD, OPERATIONS, plain, readOutcomes, readTtl, SCANS, STATUSES } from './wire.ts'

const TIMEOUT_MS = 5000

/**
 * Returns the names of a key's owner in a sharded map, and then of the members that keep its backups.
 *
 * @example
 * for (const ring of (await describeRings(node)).rings) console.log(holdersOf(ring, 'asha'))
 */
export function holdersOf({ participants }: RingDescription, key: string): string[] {
  const members = participants.map(({ member: { name, zone, host }, weight, claims, backups }, id) => ({
    ...candidate(name, weight, zone, claims),
    id,
    instance: id,
    host,
    group: '',
    cluster: 0,
    machine: 0,
    backups,
    hasDisk: false,
  }))
  return new View({ number: 0, digest: 0 }, members).holdersOf(shardOf(key)).map(({ name }) => name)
}

/**
 * Reads a key of a sharded map that this node has not opened. The owner converts the value to JSON.
 *
 * @param ring - The map's ring, from `describeRings()`.
 * @returns `undefined` if the key is absent. `ttlMs` is `Infinity` if it does not expire.
 * @throws {HearsayError} `ERR_BAD_OPTION` if the ring is not a map's; `ERR_UNAVAILABLE`; the errors of
 *   `node.request()`.
 * @example
 * const node = await createNode({ plugins: [shardedMap()] })
 * await node.shardedMap('plans').set('asha', 'team')
 * for (const ring of (await describeRings(node)).rings) console.log(await readMapKey(node, ring, 'asha'))
 */
export async function readMapKey(
  node: RpcApi,
  ring: RingDescription,
  key: string,
): Promise<{ json: string; version: number; ttlMs: number } | undefined> {
  const reader = new ByteReader(await send(node, ring, key, OPERATIONS.inspect))
  if (reader.isAtEnd) return undefined
  return { version: reader.integer('a version'), ttlMs: readTtl(reader), json: decodeUtf8(reader.rest()) }
}

/**
 * Deletes a key of a sharded map that this node has not opened. Resolves with whether it existed.
 *
 * @throws {HearsayError} As {@link readMapKey} does.
 * @example
 * const node = await createNode({ plugins: [shardedMap()] })
 * await node.shardedMap('plans').set('asha', 'team')
 * for (const ring of (await describeRings(node)).rings) await deleteMapKey(node, ring, 'asha')
 */
export async function deleteMapKey(node: RpcApi, ring: RingDescription, key: string): Promise<boolean> {
  const slot = Number.parseInt(crypto.randomUUID().slice(-12), 16)
  return (await send(node, ring, key, OPERATIONS.revoke, slot))[0] === 1
}

/**
 * Describes a sharded map that this node has not opened, by asking all members.
 *
 * @throws {HearsayError} `ERR_NOT_FOUND` if no member that has answered has the map open.
 * @example
 * const node = await createNode({ plugins: [shardedMap()] })
 * await node.shardedMap('plans').ready()
 * console.log((await findMap(node, 'plans')).participants.length)
 */
export async function findMap(node: BaseNode & RpcApi, name: string): Promise<RingDescription> {
  const { rings, silent } = await describeRings(node)
  const ring = rings.find((one) => one.name === MAP_PREFIX + name)
  if (ring !== undefined) return ring
  const maps = rings.filter((one) => one.name.startsWith(MAP_PREFIX)).map((one) => one.name.slice(MAP_PREFIX.length))
  const known = maps.length === 0 ? '' : `; the maps are: ${maps.join(', ')}`
  const unknown = silent.length === 0 ? '' : `; no answer from: ${silent.join(', ')}`
  throw new HearsayError('ERR_NOT_FOUND', `no member reports the sharded map "${name}"${known}${unknown}`)
}

/**
 * Lists the entries of a sharded map that this node has not opened, in pages that may be empty. A key that exists
 * throughout is listed once, or else the iterator throws.
 *
 * @throws {HearsayError} `ERR_NOT_FOUND`, `ERR_UNAVAILABLE`, `ERR_TIMEOUT` or `ERR_ABORTED`
 * @example
 * const node = await createNode({ plugins: [shardedMap()] })
 * await node.shardedMap('plans').set('asha', 'team')
 * for await (const page of scanMap(node, 'plans', { prefix: 'a' })) console.log(page.map(({ key }) => key))
 */
export async function* scanMap(
  node: BaseNode & RpcApi,
  name: string,
  options: ScanOptions = {},
): AsyncGenerator<ScannedEntry[], void> {
  checkKey(options.prefix ?? '')
  const host = lifecycleOf(node).timers as NonNullable<Lifecycle['timers']>
  let ring: RingDescription | undefined = await findMap(node, name)
  const route: ScanRoute = {
    map: name,
    call: node.request.bind(node),
    now: () => host.now(),
    placement: () => ring?.placement,
    needsMerge: () => false,
    async pause() {
      if (node.isClosed) throw new HearsayError('ERR_CLOSED', 'the node is closed')
      await new Promise<void>((resolve) => host.schedule(SCAN_RETRY_MS, resolve))
      ring = (await describeRings(node)).rings.find((one) => one.name === MAP_PREFIX + name)
    },
  }
  for await (const { entries } of scanPages(route, options.values ? SCANS.entries : SCANS.keys, options)) yield entries
}

async function send(
  node: RpcApi,
  { name, placement }: RingDescription,
  key: string,
  operation: number,
  slot?: number,
): Promise<Uint8Array> {
  checkKey(key)
  if (!name.startsWith(MAP_PREFIX)) throw new HearsayError('ERR_BAD_OPTION', `ring "${name}" is not a sharded map`)
  const owner = placement.owner(shardOf(key))?.name
  const batch = {
    slot: slot ?? 0,
    sequence: Number(slot !== undefined),
    operations: [plain(operation)],
    isRetry: false,
  }
  const writer = writerFor(name.slice(MAP_PREFIX.length))
  writer.text(key)
  const payload = encodeBatch(batch, writer)
  const reply =
    owner === undefined ? undefined : await node.request(owner, KEY_METHOD, payload, { timeoutMs: TIMEOUT_MS })
  const status = reply?.[0]
  const isFinal = status === STATUSES.served || status === STATUSES.failed
  const [outcome] = isFinal && reply ? readOutcomes({ status, body: reply.subarray(1) }, batch) : []
  if (outcome instanceof Uint8Array) return outcome
  throw outcome ?? new HearsayError('ERR_UNAVAILABLE', `no member of "${name}" serves the key at the moment: try again`)
}
