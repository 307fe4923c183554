import { ByteReader, checkOptions, decodeUtf8, HearsayError } from 'hearsay-common'
import { candidate, type Placement } from '../../core/placement.ts'
import type { Host } from '../../host/host.ts'
import type { BaseNode } from '../../node/base-node.ts'
import { lifecycleOf } from '../../node/leave.ts'
import type { BackupOptions, BackupReader, BackupResult, BackupWriter } from '../backup/index.ts'
import { checkKey, describeRings, MAP_PREFIX, type RingDescription, writerFor } from '../ring/index.ts'
import type { RpcApi } from '../rpc/index.ts'
import type { ShardedMapRestoreOptions, ShardedMapRestoreResult, ShardedMapSetOptions } from './api.ts'
import { type MapAccess, restoreMapBackup, writeMapBackup } from './map-backup.ts'
import { tooLarge } from './memory.ts'
import { MAX_COPIED_BYTES } from './protocol/entry.ts'
import { unpack } from './protocol/packed.ts'
import { shardOf } from './protocol/shards.ts'
import { View } from './protocol/view.ts'
import { decodeOutcomes, isFinal, RETRY, type Reply, readReply, YES } from './reply.ts'
import {
  emptyUnlessFinal,
  SCAN_RETRY_MS,
  type ScannedEntry,
  type ScanOptions,
  type ScanRoute,
  scanPages,
} from './scan.ts'
import { RULES } from './sharded-map.ts'
import {
  CODEC_METHOD,
  CODECS,
  CONVERSIONS,
  writeBatch,
  isRead,
  KEY_METHOD,
  OPERATIONS,
  type Operation,
  operationOf,
  plain,
  SCANS,
} from './wire.ts'

const TIMEOUT_MS = 10_000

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

/** The result of {@link readMapKey}. */
export interface MapValue {
  /** The encoded value. */
  readonly value: Uint8Array
  readonly json: string
  /** False if `json` has lost something, such as the type of a `Date`. */
  readonly isExact: boolean
  readonly codec: (typeof CODECS)[number]
  readonly version: number
  /** `Infinity` if the key does not expire. */
  readonly ttlMs: number
}

/**
 * Reads a key of a sharded map that this node has not opened. The owner converts the value to JSON.
 *
 * @param ring - The map's ring, from {@link findMap}.
 * @returns `undefined` if the key is absent.
 * @throws {HearsayError} `ERR_BAD_OPTION` if the ring is not a map's; `ERR_UNDECODABLE`; `ERR_UNAVAILABLE`;
 *   `ERR_TIMEOUT` if no owner has answered for 10 seconds.
 * @example
 * const node = await createNode({ plugins: [shardedMap()] })
 * await node.shardedMap('plans').set('asha', 'team')
 * console.log(await readMapKey(node, await findMap(node, 'plans'), 'asha'))
 */
export async function readMapKey(
  node: BaseNode & RpcApi,
  ring: RingDescription,
  key: string,
): Promise<MapValue | undefined> {
  const owner = new KeyOwner(node, ring, key)
  const entry = (await owner.run(plain(OPERATIONS.get))).found
  if (entry === undefined) return undefined
  const stored = { version: entry.version, ttlMs: entry.ttlMs, value: unpack(entry.value) }
  const reader = new ByteReader(await owner.convert(CONVERSIONS.toJson, stored.value))
  const codec = CODECS[reader.integer('a codec', 0, CODECS.length - 1)] as MapValue['codec']
  return { ...stored, codec, isExact: reader.integer('a flag', 0, 1) === 1, json: decodeUtf8(reader.rest()) }
}

/**
 * Writes a key of a sharded map that this node has not opened, as `set()` does. The owner encodes the value.
 *
 * @param input - JSON, unless the map's codec is `'text'` or `'bytes'`.
 * @throws {HearsayError} As {@link readMapKey} and `set()` do.
 * @example
 * const node = await createNode({ plugins: [shardedMap()] })
 * await node.shardedMap('plans').ready()
 * await writeMapKey(node, await findMap(node, 'plans'), 'asha', new TextEncoder().encode('"team"'))
 */
export async function writeMapKey(
  node: BaseNode & RpcApi,
  ring: RingDescription,
  key: string,
  input: Uint8Array,
  options: Pick<ShardedMapSetOptions, 'ttlMs' | 'if'> = {},
): Promise<boolean> {
  checkOptions<ShardedMapSetOptions>(options, RULES.set)
  const owner = new KeyOwner(node, ring, key)
  const value = await owner.convert(CONVERSIONS.fromInput, input)
  if (value.length > MAX_COPIED_BYTES) throw tooLarge(value.length)
  return hasHeld(await owner.run(operationOf(OPERATIONS.set, options, value)))
}

/**
 * Deletes a key of a sharded map that this node has not opened. Resolves with whether it existed.
 *
 * @throws {HearsayError} As {@link readMapKey} does.
 * @example
 * const node = await createNode({ plugins: [shardedMap()] })
 * await node.shardedMap('plans').set('asha', 'team')
 * await deleteMapKey(node, await findMap(node, 'plans'), 'asha')
 */
export async function deleteMapKey(node: BaseNode & RpcApi, ring: RingDescription, key: string): Promise<boolean> {
  return hasHeld(await new KeyOwner(node, ring, key).run(plain(OPERATIONS.delete)))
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
  const route = routeTo(node, await findMap(node, name))
  for await (const { entries } of scanPages(route, options.values ? SCANS.entries : SCANS.keys, options)) yield entries
}

/**
 * Like `map.backup()`, for a sharded map that this node has not opened.
 *
 * @example
 * const node = await createNode({ plugins: [shardedMap()] })
 * await node.shardedMap('plans').set('asha', 'team')
 * await backUpMap(node, 'plans', 'plans.backup', {})
 */
export function backUpMap(
  node: BaseNode & RpcApi,
  name: string,
  target: string | BackupWriter,
  options: BackupOptions,
): Promise<BackupResult> {
  return writeMapBackup(accessTo(node, name), target, options)
}

/**
 * Like `map.restore()`, for a sharded map that this node has not opened.
 *
 * @example
 * const node = await createNode({ plugins: [shardedMap()] })
 * await node.shardedMap('plans').set('asha', 'team')
 * await node.shardedMap('plans').backup('plans.backup')
 * await restoreMap(node, 'plans', 'plans.backup', { dryRun: true })
 */
export function restoreMap(
  node: BaseNode & RpcApi,
  name: string,
  source: string | BackupReader,
  options: ShardedMapRestoreOptions,
): Promise<ShardedMapRestoreResult> {
  return restoreMapBackup(accessTo(node, name), source, options)
}

function accessTo(node: BaseNode & RpcApi, name: string): MapAccess {
  return { name, host: hostOf(node), owner: node, route: async () => routeTo(node, await findMap(node, name)) }
}

function hostOf(node: BaseNode): Host {
  return lifecycleOf(node).timers as Host
}

/** Reaches a map's owners from outside its ring. Each pause ends by asking the members for the ring again. */
function routeTo(node: BaseNode & RpcApi, { name, placement }: RingDescription): ScanRoute {
  if (!name.startsWith(MAP_PREFIX)) throw new HearsayError('ERR_BAD_OPTION', `ring "${name}" is not a sharded map`)
  const host = hostOf(node)
  let latest: Placement | undefined = placement
  return {
    map: name.slice(MAP_PREFIX.length),
    call: node.request.bind(node),
    now: () => host.now(),
    placement: () => latest,
    needsMerge: () => false,
    async pause() {
      if (node.isClosed) throw new HearsayError('ERR_CLOSED', 'the node is closed')
      const { promise, resolve } = Promise.withResolvers<void>()
      host.schedule(SCAN_RETRY_MS, resolve)
      node.once('close', resolve) // which cancels the timer
      await promise
      node.off('close', resolve)
      latest = (await describeRings(node)).rings.find((one) => one.name === name)?.placement
    },
  }
}

/** Calls the owner of one key, and follows the key if it moves. */
class KeyOwner {
  readonly #route: ScanRoute
  readonly #key: string
  readonly #deadline: number

  constructor(node: BaseNode & RpcApi, ring: RingDescription, key: string) {
    checkKey(key)
    this.#route = routeTo(node, ring)
    this.#key = key
    this.#deadline = this.#route.now() + TIMEOUT_MS
  }

  /** Runs an operation. All attempts of a write have the same id, so it takes effect once. */
  async run(operation: Operation): Promise<Reply> {
    const sequence = Number(!isRead(operation))
    const slot = sequence && Number.parseInt(crypto.randomUUID().slice(-12), 16)
    for (let isRetry = false; ; isRetry = true) {
      const batch = { slot, sequence, operations: [operation], isRetry }
      const writer = writerFor(this.#route.map)
      writer.text(this.#key)
      writeBatch(writer, batch)
      const bytes = await this.#call(KEY_METHOD, writer.toBytes())?.catch(emptyUnlessFinal)
      const reply = bytes?.length ? readReply(new ByteReader(bytes)) : RETRY
      const [outcome] = reply.outcomes === '' ? [] : decodeOutcomes(reply, 1)
      if (outcome instanceof Error) throw outcome
      if (isFinal(reply)) return reply
      await this.#pause(sequence > 0 ? '; the write may or may not have run' : '')
    }
  }

  async convert(direction: number, input: Uint8Array): Promise<Uint8Array> {
    const writer = writerFor(this.#route.map)
    writer.integer(direction)
    writer.raw(input)
    for (;;) {
      const reply = await this.#call(CODEC_METHOD, writer.toBytes())?.catch(emptyUnlessFinal)
      if (reply !== undefined && reply.length > 0) return reply.subarray(1)
      await this.#pause('')
    }
  }

  #call(method: string, payload: Uint8Array): Promise<Uint8Array> | undefined {
    const owner = this.#route.placement()?.owner(shardOf(this.#key))?.name
    const timeoutMs = Math.max(1, this.#deadline - this.#route.now())
    return owner === undefined ? undefined : this.#route.call(owner, method, payload, { timeoutMs })
  }

  async #pause(note: string): Promise<void> {
    if (this.#route.now() < this.#deadline) await this.#route.pause()
    if (this.#route.now() < this.#deadline) return
    const problem = `no member of sharded map "${this.#route.map}" has served the key within ${TIMEOUT_MS} ms`
    throw new HearsayError('ERR_TIMEOUT', problem + note)
  }
}

function hasHeld(reply: Reply): boolean {
  return decodeOutcomes(reply, 1)[0] === YES
}
