import type { Env, PeerId } from '../../../core/env.ts'
import type { PeerSampler } from '../../../core/ports.ts'
import type { AckRequest, ReplicationAcks } from './replication-acks.ts'
import { type RecordPush, STORE_TAGS, type StoreMessage } from './messages.ts'
import type { RateLimitedSender } from './rate-limited-sender.ts'
import { inBatches } from './batches.ts'
import type { Change } from './record-table.ts'

/**
 * A writer pushes directly to all peers if there are at most this many times `fanout` (direct mail: Demers et al. 1987,
 * section 1.2), so that each receives the write once rather than `fanout` times. A higher limit would overload busy
 * writers.
 */
const DIRECT_PUSH_FACTOR = 4
const NO_ACKS: AckRequest = { requestId: 0, others: 0 }

/** The dependencies of a {@link RecordPusher}. */
export interface RecordPusherHost {
  readonly sampler: PeerSampler
  readonly sender: RateLimitedSender
  readonly acks: ReplicationAcks
  /** The number of peers to which a new record is forwarded. */
  readonly fanout: number
}

/**
 * Eagerly pushes new records to peers. Pushes over the bandwidth limit are dropped, because anti-entropy repairs the
 * gaps.
 */
export class RecordPusher {
  readonly #env: Env<StoreMessage>
  readonly #host: RecordPusherHost

  constructor(env: Env<StoreMessage>, host: RecordPusherHost) {
    this.#env = env
    this.#host = host
  }

  /** Pushes local writes. If a write waits for replicas, the first recipients are asked to acknowledge it. */
  publish(changes: readonly Change[]): void {
    const { sampler, acks, fanout } = this.#host
    const others = sampler.neighbors.length
    const isDirect = others <= DIRECT_PUSH_FACTOR * fanout
    const peers = sampler.sample(isDirect ? others : fanout)
    const batches = [...inBatches(recordsOf(changes))]
    const asked = batches.length === 1 ? acks.requestAcks(changes, this.#env.random()) : NO_ACKS // with several batches, one could be lost
    for (const records of batches) this.#send(peers, { records, isDirect }, asked)
  }

  /** Forwards remote writes. Records larger than a packet are pushed only by their writer. */
  forward(changes: readonly Change[]): void {
    const { sampler, fanout } = this.#host
    const small = recordsOf(changes).filter(({ length }) => length <= this.#env.packetBudget)
    for (const records of inBatches(small)) this.#send(sampler.sample(fanout), { records, isDirect: false }, NO_ACKS)
  }

  #send(
    peers: readonly PeerId[],
    fields: Pick<RecordPush, 'records' | 'isDirect'>,
    { requestId, others }: AckRequest,
  ): void {
    const { sender } = this.#host
    if (sender.waitMs > 0) return
    const push: RecordPush = { tag: STORE_TAGS.updates, requestId: 0, ...fields }
    const primary: RecordPush = { ...push, requestId }
    for (const [i, peer] of peers.entries()) sender.send(peer, i < others ? primary : push)
  }
}

/** Returns the last record of each key. */
function recordsOf(changes: readonly Change[]): Uint8Array[] {
  const latest = new Map(changes.map(({ key, after }) => [key, after?.bytes]))
  return [...latest.values()].filter((record) => record !== undefined)
}
