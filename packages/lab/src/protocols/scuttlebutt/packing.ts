import { randomInt, shuffle } from 'hearsay-common'
import type { PeerId } from 'hearsay/core'
import { type DeltaGroup, type DigestEntry, SCUTTLEBUTT_TAGS, type ScuttlebuttDeltas, type Update } from './messages.ts'
import type { DeltaOrdering } from './options.ts'
import type { ParticipantMap } from './participant-map.ts'

/** Options for selecting the updates that go into one message. */
export interface PackingOptions {
  readonly ordering: DeltaOrdering
  /** Maximum message size in bytes. */
  readonly limit: number
  readonly sizeOf: (message: ScuttlebuttDeltas) => number
  readonly random: () => number
}

/** The updates selected for a peer, and whether any had to be left out. */
export interface Packed {
  readonly groups: readonly DeltaGroup[]
  readonly isTruncated: boolean
}

/** One participant's updates that the peer does not have yet. */
interface Backlog {
  readonly peer: PeerId
  readonly instance: number
  readonly base: number
  readonly updates: readonly Update[]
}

/** Selects the updates that a peer lacks, up to the size limit. Each participant's oldest updates come first. */
export function packDeltas(
  replicas: Iterable<readonly [PeerId, ParticipantMap]>,
  digest: ReadonlyMap<PeerId, DigestEntry>,
  options: PackingOptions,
): Packed {
  const backlogs = findBacklogs(replicas, digest)
  shuffle(backlogs, options.random)
  const packing = new Packing(options)
  const isComplete = options.ordering === 'depth' ? packDepth(packing, backlogs) : packBreadth(packing, backlogs)
  if (isComplete) packInTurn(packing, findMismatches(replicas, digest, options.random))
  return { groups: packing.groups, isTruncated: !isComplete }
}

/**
 * Scuttle-depth (section 3.2): packs the participants' updates, starting with the largest backlog. Returns whether
 * everything fit.
 */
function packDepth(packing: Packing, backlogs: readonly Backlog[]): boolean {
  return packInTurn(
    packing,
    [...backlogs].sort((a, b) => b.updates.length - a.updates.length),
  )
}

/** Packs the backlogs in order, each one completely before the next. Returns whether everything fit. */
function packInTurn(packing: Packing, backlogs: readonly Backlog[]): boolean {
  return backlogs.every((backlog) =>
    backlog.updates.length === 0
      ? packing.announce(backlog)
      : backlog.updates.every((update) => packing.add(backlog, update)),
  )
}

/**
 * Scuttle-breadth (section 3.2): packs the oldest update of every participant, then the second oldest of every
 * participant, and so on.
 */
function packBreadth(packing: Packing, backlogs: readonly Backlog[]): boolean {
  const maxLength = backlogs.reduce((max, { updates }) => Math.max(max, updates.length), 0)
  for (const backlog of backlogs) if (backlog.updates.length === 0 && !packing.announce(backlog)) return false
  for (let rank = 0; rank < maxLength; rank++) {
    for (const backlog of backlogs) {
      const update = backlog.updates[rank]
      if (update !== undefined && !packing.add(backlog, update)) return false
    }
  }
  return true
}

function findBacklogs(
  replicas: Iterable<readonly [PeerId, ParticipantMap]>,
  digest: ReadonlyMap<PeerId, DigestEntry>,
): Backlog[] {
  const backlogs: Backlog[] = []
  for (const [peer, replica] of replicas) {
    const line = digest.get(peer)
    const { instance } = replica
    if (line !== undefined && line.instance > instance) continue
    const isNewInstance = line?.instance !== instance
    const base = isNewInstance ? 0 : line.version
    const updates = replica.after(base)
    if (isNewInstance || updates.length > 0) backlogs.push({ peer, instance, base, updates })
  }
  return backlogs
}

/**
 * Finds participants whose map differs between this node and the peer: the versions match, but the checksums do not.
 * This can happen when a node skips an overwritten update. If the participant dies before the newer update spreads, the
 * mismatch remains.
 *
 * Returns the updates to resend for each such participant: either its whole map or a random suffix of it. The
 * participants are shuffled, because some mismatches never resolve and would otherwise fill every message.
 */
function findMismatches(
  replicas: Iterable<readonly [PeerId, ParticipantMap]>,
  digest: ReadonlyMap<PeerId, DigestEntry>,
  random: () => number,
): Backlog[] {
  const backlogs: Backlog[] = []
  for (const [peer, replica] of replicas) {
    const line = digest.get(peer)
    if (line?.instance !== replica.instance || line.version !== replica.version || line.checksum === replica.checksum)
      continue
    const all = replica.current()
    const updates = randomInt(random, 2) === 0 ? all : all.slice(randomInt(random, all.length))
    if (updates.length > 0) backlogs.push({ peer, instance: line.instance, base: 0, updates })
  }
  shuffle(backlogs, random)
  return backlogs
}

/**
 * Fills one message with updates. The first update is accepted even if it is too large, so that an oversized update
 * cannot block the updates behind it.
 */
class Packing {
  readonly groups: (DeltaGroup & { readonly updates: Update[] })[] = []
  readonly #options: PackingOptions
  readonly #opened = new Map<Backlog, Update[]>()
  readonly #emptySize: number
  #size: number

  constructor(options: PackingOptions) {
    this.#options = options
    this.#emptySize = this.#sizeWith([])
    this.#size = this.#emptySize
  }

  /**
   * Adds an entry with no updates to the message, to announce a participant's new instance. Returns false if there is
   * no room.
   */
  announce(backlog: Backlog): boolean {
    return this.#fits(this.#groupSize(backlog, [])) && this.#open(backlog, [])
  }

  /** Adds a participant's next update. Returns false if it does not fit. */
  add(backlog: Backlog, update: Update): boolean {
    const opened = this.#opened.get(backlog)
    const whole = this.#groupSize(backlog, [update])
    if (!this.#fits(opened === undefined ? whole : whole - this.#groupSize(backlog, []))) return false
    if (opened === undefined) return this.#open(backlog, [update])
    opened.push(update)
    return true
  }

  /** Reserves `size` bytes if they are available. */
  #fits(size: number): boolean {
    if (this.#size + size > this.#options.limit && this.groups.length > 0) return false
    this.#size += size
    return true
  }

  #open(backlog: Backlog, updates: Update[]): true {
    const { peer, instance, base } = backlog
    this.groups.push({ peer, instance, base, updates })
    this.#opened.set(backlog, updates)
    return true
  }

  #groupSize({ peer, instance, base }: Backlog, updates: readonly Update[]): number {
    return this.#sizeWith([{ peer, instance, base, updates }]) - this.#emptySize
  }

  #sizeWith(groups: readonly DeltaGroup[]): number {
    return this.#options.sizeOf({ tag: SCUTTLEBUTT_TAGS.deltas, groups, gain: 0 })
  }
}
