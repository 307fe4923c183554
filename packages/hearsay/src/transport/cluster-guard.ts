import type { PeerId } from '../core/env.ts'
import { type Message, PACKET, type Packet, packet } from '../core/message.ts'
import { MAX_PARTS } from '../codec/frame/compound.ts'
import { type Query, SERF_TAGS } from '../membership/serf/messages.ts'
import { type Alive, type PushPull, type Refusal, type Stamped, SWIM_TAGS } from '../membership/swim/messages.ts'
import type { DropLog } from './drop-log.ts'
import type { TransportOptions } from './ports.ts'

const CODE = 'ERR_FOREIGN_CLUSTER'
/** Matches the queries about name conflicts. A joining node sends these queries before it becomes a member. */
const NEWCOMER_QUERIES = /^_serf_(conflict|hearsay_seniority)$/

/**
 * Returns whether a message is a peer's refusal because this node belongs to another cluster. Such a refusal is
 * recognized by the error code at the start of its `reason`.
 */
export function isForeignRefusal(message: Message): message is Refusal {
  return message.tag === SWIM_TAGS.refusal && (message as Refusal).reason.startsWith(`${CODE}: `)
}

/**
 * Drops incoming traffic from other clusters, and adds this cluster's name to outgoing messages. Members that send no
 * cluster name are accepted, because Serf and memberlist agents never send one. See docs/internals/design.md#a-cluster-has-a-name.
 */
export class ClusterGuard {
  readonly #options: Pick<TransportOptions, 'directory' | 'host'>
  readonly #drops: DropLog

  constructor(options: Pick<TransportOptions, 'directory' | 'host'>, drops: DropLog) {
    this.#options = options
    this.#drops = drops
  }

  /** Adds the cluster's name to a packet. A dummy nack message carries the name. */
  stampPacket(message: Message): Message {
    const cluster = this.#options.directory.cluster()
    if (cluster === undefined) return message
    const { parts = [message], allowsChecksum } = message as Partial<Packet>
    const stamp = { tag: SWIM_TAGS.nack, sequence: 0, cluster }
    return parts.length < MAX_PARTS ? packet([stamp, ...parts], allowsChecksum) : message
  }

  /** Adds the cluster's name to a push-pull or a TCP ping. */
  stampStream(message: Message): Stamped {
    const cluster = this.#options.directory.cluster()
    return cluster === undefined ? message : { ...message, cluster }
  }

  /** Returns `message` without the parts that come from other clusters, or `undefined` if no part is left. */
  filterPacket(from: PeerId, message: Message): Message | undefined {
    const { parts = [message], allowsChecksum } = message.tag === PACKET ? (message as Packet) : ({} as Partial<Packet>)
    const first: Stamped | undefined = parts[0]
    const stamp = first?.cluster
    if (this.#refuse(from, stamp) !== undefined) return undefined
    const kept = parts.filter((part) => this.#admits(from, part, stamp !== undefined))
    if (kept.length === parts.length) return message
    return kept.length > 1 ? packet(kept, allowsChecksum) : kept[0]
  }

  /**
   * Returns the refusal to send back if a stream message comes from another cluster. Also logs a warning if the peer
   * has refused this node for the same reason.
   */
  checkStream(from: PeerId, message: Stamped): Refusal | undefined {
    if (isForeignRefusal(message))
      this.#warn(from, `a peer refused this node: ${message.reason.slice(CODE.length + 2)}`)
    const { directory, host } = this.#options
    const { members = [] } = message.cluster === undefined ? (message as Partial<PushPull>) : {}
    // a record with this node's address is that of an earlier run
    const live = members.filter(
      ({ state, peer }) => (state === 'alive' || state === 'suspect') && peer !== host.network.self,
    )
    const theirs = live.flatMap(({ meta }) => directory.clusterIn(meta) ?? [])
    const own = directory.cluster() ?? theirs[0]
    const mismatch = this.#refuse(from, message.cluster ?? theirs.find((name) => name !== own), own)
    return mismatch === undefined ? undefined : { tag: SWIM_TAGS.refusal, reason: `${CODE}: ${mismatch}` }
  }

  /**
   * Returns whether a message from a packet is allowed. Serf agents strip the cluster name when they forward a query,
   * so queries from known members do not need the name.
   */
  #admits(from: PeerId, part: Stamped, isStamped: boolean): boolean {
    const { directory } = this.#options
    if (part.tag === SWIM_TAGS.alive) return this.#refuse(from, directory.clusterIn((part as Alive).meta)) === undefined
    if (part.tag !== SERF_TAGS.query || isStamped || directory.cluster() === undefined)
      return part.cluster === undefined
    const { source = from, name } = part as Query
    if (directory.nameAt(source) !== undefined || NEWCOMER_QUERIES.test(name)) return true
    this.#drops.count('ERR_NOT_A_MEMBER')
    return false
  }

  /** Checks the peer's cluster name. On a mismatch, logs a warning and returns the reason for refusing the peer. */
  #refuse(from: PeerId, theirs: string | undefined, own = this.#options.directory.cluster()): string | undefined {
    if (theirs === undefined || own === undefined || theirs === own) return undefined
    const mismatch = `${JSON.stringify(theirs.slice(0, 64))} and "${own}" are different datacenters`
    this.#warn(from, `refused traffic from ${this.#options.host.network.book.hostOf(from)}: ${mismatch}`)
    return mismatch
  }

  #warn(peer: PeerId, message: string): void {
    this.#drops.warn(CODE, message, this.#options.host.network.book.hostOf(peer))
  }
}
