import type { Env, PeerId } from '../../../../core/env.ts'
import { RELAY_TAGS } from '../../../../core/tags.ts'
import { PinSketch } from '../sketch/pin-sketch.ts'
import type { Link } from './link.ts'
import type { AnnounceMessage, Compare, ReconciliationMessage, Settle, Sketch } from './messages.ts'
import { ShortSet } from './short-set.ts'

/** What reconciliation needs of its relay. */
export interface ReconciliationPorts {
  readonly env: Env<AnnounceMessage>
  readonly links: ReadonlyMap<PeerId, Link>
  readonly send: (to: PeerId, message: ReconciliationMessage) => void
  /** Announces something to a neighbour, now. */
  readonly announce: (to: PeerId, ids: readonly number[]) => void
}

/** A comparison that was begun here. */
interface Asked {
  readonly set: ShortSet
  /** What the other one has sent of its sketch. */
  readonly theirs: PinSketch
}

/** A comparison that a neighbour has begun. */
interface Answered {
  readonly set: ShortSet
  /** Sums that it was sent. */
  readonly capacity: number
}

/** What is under way with one neighbour. */
interface Rounds {
  asked?: Asked | undefined
  answered?: Answered | undefined
  /** How much differed the last time. */
  share: number
}

/**
 * Finds out with one neighbour at a time what one of both lacks, by sketches of what each would have announced: Erlay
 * (Naumenko and others, "Erlay: Efficient Transaction Relay for Bitcoin", CCS 2019) in the form of BIP330. What both have
 * costs nothing, what one has four bytes and its announcement.
 */
export class Reconciliation {
  readonly #ports: ReconciliationPorts
  readonly #rounds = new Map<PeerId, Rounds>()

  constructor(ports: ReconciliationPorts) {
    this.#ports = ports
  }

  /** Begins a comparison. One that the neighbour has not answered by now is part of it. */
  begin(peer: PeerId): void {
    const link = this.#ports.links.get(peer)
    if (link === undefined) return
    const rounds = this.#of(peer)
    giveBack(link, rounds.asked?.set)
    const set = this.#take(peer, link, this.#ports.env.random())
    rounds.asked = { set, theirs: new PinSketch(0) }
    this.#ports.send(peer, { tag: RELAY_TAGS.compare, round: set.round, size: set.size, share: rounds.share })
  }

  onMessage(from: PeerId, message: ReconciliationMessage): void {
    const link = this.#ports.links.get(from)
    if (link === undefined) return
    const rounds = this.#of(from)
    if (message.tag === RELAY_TAGS.compare) this.#onCompare(from, link, rounds, message)
    else if (message.tag === RELAY_TAGS.sketch) this.#onSketch(from, link, rounds, message)
    else if (message.round !== rounds.answered?.set.round)
      return // of a round that is over
    else if (message.tag === RELAY_TAGS.extend) this.#onExtend(from, rounds.answered)
    else {
      this.#onSettle(from, link, rounds.answered.set, message)
      rounds.answered = undefined
    }
  }

  /** A neighbour is out of reach. */
  forget(peer: PeerId): void {
    this.#rounds.delete(peer)
  }

  /** If both begin at once, the round of the lesser number goes on. */
  #onCompare(from: PeerId, link: Link, rounds: Rounds, { round, size, share }: Compare): void {
    if (rounds.asked !== undefined && rounds.asked.set.round < round) return
    giveBack(link, rounds.asked?.set)
    giveBack(link, rounds.answered?.set)
    rounds.asked = undefined
    const set = this.#take(from, link, round)
    const capacity = Math.min(MAX_SUMS, capacityFor(set.size, size, share))
    rounds.answered = { set, capacity }
    this.#ports.send(from, { tag: RELAY_TAGS.sketch, round, sums: set.sketch(capacity).bytes() })
  }

  #onSketch(from: PeerId, link: Link, rounds: Rounds, { round, sums }: Sketch): void {
    const { asked } = rounds
    if (asked?.set.round !== round) return
    const isFirst = asked.theirs.capacity === 0
    asked.theirs.append(sums.subarray(0, 4 * MAX_SUMS))
    const difference = differenceOf(asked)
    if (difference === undefined && isFirst && sums.length > 0) {
      this.#ports.send(from, { tag: RELAY_TAGS.extend, round })
      return
    }
    rounds.asked = undefined
    if (difference !== undefined) rounds.share = shareOf(asked.set, difference)
    const wanted = difference?.filter((short) => !asked.set.has(short)) ?? []
    this.#ports.send(from, { tag: RELAY_TAGS.settle, round, isKnown: difference !== undefined, wanted })
    this.#conclude(from, link, asked.set, difference)
  }

  /** As many sums again. */
  #onExtend(from: PeerId, { set, capacity }: Answered): void {
    const sums = set.sketch(2 * capacity).bytes(capacity)
    this.#ports.send(from, { tag: RELAY_TAGS.sketch, round: set.round, sums })
  }

  #onSettle(from: PeerId, link: Link, set: ShortSet, { isKnown, wanted }: Settle): void {
    this.#conclude(from, link, set, isKnown ? wanted.slice(0, 2 * MAX_SUMS) : undefined)
  }

  /** Announces what the neighbour lacks; all else it has. @param lacking short ids, others among them; undefined for all */
  #conclude(peer: PeerId, link: Link, set: ShortSet, lacking: readonly number[] | undefined): void {
    const shorts = lacking && new Set(lacking)
    const ids: number[] = []
    for (const [short, id] of set.entries()) {
      if (shorts === undefined || shorts.has(short)) ids.push(id)
      else link.know(id)
    }
    this.#ports.announce(peer, ids)
  }

  /** What is to be compared with a neighbour; what cannot be is announced. */
  #take(peer: PeerId, link: Link, round: number): ShortSet {
    const set = new ShortSet(round, link.takeUncertain())
    this.#ports.announce(peer, set.collided)
    return set
  }

  #of(peer: PeerId): Rounds {
    let rounds = this.#rounds.get(peer)
    if (rounds === undefined) this.#rounds.set(peer, (rounds = { share: FIRST_SHARE }))
    return rounds
  }
}

/** Sums of a first sketch: what more needs is quicker announced than decoded. BIP330 expects at most 20. */
const MAX_SUMS = 64
/** BIP330's example. */
const FIRST_SHARE = 0.1
/** One that keeps sketches from being empty, as in BIP330, and one that proves that nothing is missing. */
const SPARE_SUMS = 2

/** BIP330's estimate of how much two sets differ. */
function capacityFor(ours: number, theirs: number, share: number): number {
  return Math.ceil(Math.abs(ours - theirs) + share * Math.min(ours, theirs)) + SPARE_SUMS
}

/** How much differed beyond the sizes, as a share of the smaller set. */
function shareOf(ours: ShortSet, difference: readonly number[]): number {
  const onlyOurs = difference.filter((short) => ours.has(short)).length
  const onlyTheirs = difference.length - onlyOurs
  const smaller = ours.size - onlyOurs + Math.min(onlyOurs, onlyTheirs)
  return smaller === 0 ? FIRST_SHARE : (2 * Math.min(onlyOurs, onlyTheirs)) / smaller
}

function differenceOf({ set, theirs }: Asked): number[] | undefined {
  const sketch = set.sketch(theirs.capacity)
  sketch.merge(theirs)
  return sketch.elements()
}

/** What was not found out is left to the next comparison. */
function giveBack(link: Link, set: ShortSet | undefined): void {
  for (const id of set?.ids() ?? []) link.compare(id)
}
