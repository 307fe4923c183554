import type { Env, PeerId } from 'hearsay/core'
import { RELAY_TAGS } from '../messages.ts'
import { PinSketch } from '../sketch/pin-sketch.ts'
import type { AnnounceLink } from './announce-link.ts'
import type { AnnounceMessage, Compare, ReconciliationMessage, ReconcileDiff, Sketch } from './messages.ts'
import { ShortSet } from './short-set.ts'

/** What reconciliation needs from the relay. */
export interface ReconciliationPorts {
  readonly env: Env<AnnounceMessage>
  readonly links: ReadonlyMap<PeerId, AnnounceLink>
  readonly send: (to: PeerId, message: ReconciliationMessage) => void
  /** Announces ids to a neighbor immediately. */
  readonly announce: (to: PeerId, ids: readonly number[]) => void
}

/** A reconciliation round started by this node. */
interface OutgoingRound {
  readonly set: ShortSet
  /** The part of the peer's sketch received so far. */
  readonly theirs: PinSketch
}

/** A reconciliation round started by the neighbor. */
interface IncomingRound {
  readonly set: ShortSet
  /** The capacity of the sketch that was sent. */
  readonly capacity: number
}

/** The reconciliation state for one neighbor. */
interface Rounds {
  outgoing?: OutgoingRound | undefined
  incoming?: IncomingRound | undefined
  /** The fraction of items that differed in the previous reconciliation round (BIP330's coefficient q). */
  share: number
}

/**
 * Uses set reconciliation (BIP330) to find the messages that a neighbor lacks. Source: Naumenko et al., "Erlay:
 * Efficient Transaction Relay for Bitcoin", CCS 2019.
 */
export class Reconciliation {
  readonly #ports: ReconciliationPorts
  readonly #rounds = new Map<PeerId, Rounds>()

  constructor(ports: ReconciliationPorts) {
    this.#ports = ports
  }

  /** Starts a reconciliation round with `peer`. If the previous round got no answer, its ids are carried over. */
  begin(peer: PeerId): void {
    const link = this.#ports.links.get(peer)
    if (link === undefined) return
    const rounds = this.#stateFor(peer)
    requeue(link, rounds.outgoing?.set)
    const set = this.#createSet(peer, link, this.#ports.env.random())
    rounds.outgoing = { set, theirs: new PinSketch(0) }
    this.#ports.send(peer, { tag: RELAY_TAGS.compare, round: set.round, size: set.size, share: rounds.share })
  }

  onMessage(from: PeerId, message: ReconciliationMessage): void {
    const link = this.#ports.links.get(from)
    if (link === undefined) return
    const rounds = this.#stateFor(from)
    if (message.tag === RELAY_TAGS.compare) this.#onCompare(from, link, rounds, message)
    else if (message.tag === RELAY_TAGS.sketch) this.#onSketch(from, link, rounds, message)
    else if (message.round !== rounds.incoming?.set.round)
      return // stale round
    else if (message.tag === RELAY_TAGS.extend) this.#onExtend(from, rounds.incoming)
    else {
      this.#onSettle(from, link, rounds.incoming.set, message)
      rounds.incoming = undefined
    }
  }

  /** Removes the state of a departed neighbor. */
  forget(peer: PeerId): void {
    this.#rounds.delete(peer)
  }

  /** Handles a neighbor's request to start a round. If both sides start at once, the round with the lower id wins. */
  #onCompare(from: PeerId, link: AnnounceLink, rounds: Rounds, { round, size, share }: Compare): void {
    if (rounds.outgoing !== undefined && rounds.outgoing.set.round < round) return
    requeue(link, rounds.outgoing?.set)
    requeue(link, rounds.incoming?.set)
    rounds.outgoing = undefined
    const set = this.#createSet(from, link, round)
    const capacity = Math.min(MAX_SUMS, capacityFor(set.size, size, share))
    rounds.incoming = { set, capacity }
    this.#ports.send(from, { tag: RELAY_TAGS.sketch, round, sums: set.sketch(capacity).bytes() })
  }

  #onSketch(from: PeerId, link: AnnounceLink, rounds: Rounds, { round, sums }: Sketch): void {
    const { outgoing } = rounds
    if (outgoing?.set.round !== round) return
    const isFirst = outgoing.theirs.capacity === 0
    outgoing.theirs.append(sums.subarray(0, 4 * MAX_SUMS))
    const difference = decodeDifference(outgoing)
    if (difference === undefined && isFirst && sums.length > 0) {
      this.#ports.send(from, { tag: RELAY_TAGS.extend, round })
      return
    }
    rounds.outgoing = undefined
    if (difference !== undefined) rounds.share = relativeDifference(outgoing.set, difference)
    const missing = difference?.filter((short) => !outgoing.set.has(short)) ?? []
    this.#ports.send(from, { tag: RELAY_TAGS.settle, round, isKnown: difference !== undefined, missing })
    this.#conclude(from, link, outgoing.set, difference)
  }

  /** Handles a peer's request to double the sketch's capacity. Sends only the new half of the sketch. */
  #onExtend(from: PeerId, { set, capacity }: IncomingRound): void {
    const sums = set.sketch(2 * capacity).bytes(capacity)
    this.#ports.send(from, { tag: RELAY_TAGS.sketch, round: set.round, sums })
  }

  #onSettle(from: PeerId, link: AnnounceLink, set: ShortSet, { isKnown, missing }: ReconcileDiff): void {
    this.#conclude(from, link, set, isKnown ? missing.slice(0, 2 * MAX_SUMS) : undefined)
  }

  /**
   * Ends a reconciliation round by announcing the ids that the neighbor lacks.
   *
   * @param lacking - The short ids that the neighbor lacks. Any that are not in `set` are ignored. Pass `undefined` to
   *   announce the whole set.
   */
  #conclude(peer: PeerId, link: AnnounceLink, set: ShortSet, lacking: readonly number[] | undefined): void {
    const shorts = lacking && new Set(lacking)
    const ids: number[] = []
    for (const [short, id] of set.entries()) {
      if (shorts === undefined || shorts.has(short)) ids.push(id)
      else link.markKnown(id)
    }
    this.#ports.announce(peer, ids)
  }

  /**
   * Builds the set of ids for a reconciliation round. If an item's short id is already taken, the item is left out and
   * announced directly.
   */
  #createSet(peer: PeerId, link: AnnounceLink, round: number): ShortSet {
    const set = new ShortSet(round, link.takeToReconcile())
    this.#ports.announce(peer, set.collided)
    return set
  }

  #stateFor(peer: PeerId): Rounds {
    let rounds = this.#rounds.get(peer)
    if (rounds === undefined) this.#rounds.set(peer, (rounds = { share: FIRST_SHARE }))
    return rounds
  }
}

/**
 * The maximum capacity of the first sketch in a reconciliation round. If two peers differ by more ids than this,
 * announcing the ids is faster than decoding a sketch.
 */
const MAX_SUMS = 64
/** The assumed fraction of differing items in the first round. The value is from the example in BIP330. */
const FIRST_SHARE = 0.1
/**
 * The number of extra sums in each sketch. One keeps the sketch from being empty (BIP330). The other verifies the
 * decoded result.
 */
const SPARE_SUMS = 2

/** Returns the sketch capacity needed for two sets of the given sizes, using BIP330's estimate of their difference. */
function capacityFor(ours: number, theirs: number, share: number): number {
  return Math.ceil(Math.abs(ours - theirs) + share * Math.min(ours, theirs)) + SPARE_SUMS
}

/** Returns BIP330's coefficient q: (number of differing items − difference in set sizes) / size of the smaller set. */
function relativeDifference(ours: ShortSet, difference: readonly number[]): number {
  const onlyOurs = difference.filter((short) => ours.has(short)).length
  const onlyTheirs = difference.length - onlyOurs
  const smaller = ours.size - onlyOurs + Math.min(onlyOurs, onlyTheirs)
  return smaller === 0 ? FIRST_SHARE : (2 * Math.min(onlyOurs, onlyTheirs)) / smaller
}

function decodeDifference({ set, theirs }: OutgoingRound): number[] | undefined {
  const sketch = set.sketch(theirs.capacity)
  sketch.merge(theirs)
  return sketch.elements()
}

/** Queues the ids of an unfinished reconciliation round for the next round. */
function requeue(link: AnnounceLink, set: ShortSet | undefined): void {
  for (const id of set?.ids() ?? []) link.addToReconcile(id)
}
