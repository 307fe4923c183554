import { ByteReader, decodeUtf8, HearsayError } from 'hearsay-common'
import { candidate } from '../../core/placement.ts'
import { checkKey, MAP_PREFIX, type RingDescription, writerFor } from '../ring/index.ts'
import type { RpcApi } from '../rpc/index.ts'
import { shardOf } from './protocol/shards.ts'
import { View } from './protocol/view.ts'
import { encodeBatch, KEY_METHOD, OPERATIONS, plain, readOutcomes, readTtl, STATUSES } from './wire.ts'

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
