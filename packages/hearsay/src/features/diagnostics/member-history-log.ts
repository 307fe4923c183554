import { BoundedMap } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import type { ProbedEvent } from '../../core/ports.ts'
import type { DetectionEvent } from '../../membership/swim/detection-events.ts'
import type { BaseNodeEvent, Member } from '../../node/api.ts'
import type { ReputationEvent } from '../reputation/index.ts'
import { HealthyMembers } from './healthy-members.ts'
import type { LastAck, HistoryEntry, HistoryEntryData, MemberHistory, PhiCurve } from './history-api.ts'

/** The number of entries kept per member, enough for several complete suspicions. */
const MAX_ENTRIES = 32
/**
 * The maximum number of members with a detailed history. Above this limit, the least recently updated history is
 * evicted.
 */
const MAX_MEMBERS = 1024
const MAX_VALUES = 60
/** The largest phi that is recorded. A cap is needed because JSON cannot represent infinity. */
const MAX_PHI = 99

/**
 * The full history of a member. Members that have done nothing but join and answer probes get a compact history
 * instead.
 */
interface DetailedHistory {
  entries: readonly HistoryEntry[]
  lastAck: LastAck | null
  phi: PhiCurve | null
}

/** Records observations about each member, so that the node can later explain why a member was declared failed. */
export class MemberHistoryLog {
  readonly #self: string
  readonly #clock: () => number
  readonly #peerOf: (name: string) => PeerId | undefined
  /**
   * The compact histories of members that have done nothing but join and answer probes. A member is never in both
   * `#healthy` and `#detailed`.
   */
  readonly #healthy = new HealthyMembers()
  readonly #detailed = new BoundedMap<string, DetailedHistory>(MAX_MEMBERS)
  /** The latest verdict that a member has failed. The next `fail` event uses it to report who declared the failure. */
  #verdict: Extract<DetectionEvent, { readonly type: 'verdict' }> | undefined

  /**
   * @param self - This node's name.
   * @param clock - Returns milliseconds since the Unix epoch.
   */
  constructor(self: string, clock: () => number, peerOf: (name: string) => PeerId | undefined) {
    this.#self = self
    this.#clock = clock
    this.#peerOf = peerOf
  }

  /** The names of the members that have a history, sorted. */
  get names(): readonly string[] {
    return [...this.#healthy.names, ...this.#detailed.keys()].toSorted()
  }

  get(name: string): MemberHistory {
    return { name, entries: [], lastAck: null, phi: null, ...(this.#detailed.get(name) ?? this.#healthy.get(name)) }
  }

  /** Records a public node event. */
  onEvent(event: BaseNodeEvent | ReputationEvent): void {
    switch (event.type) {
      case 'join':
        return this.#onJoined(event.member)
      case 'leave':
      case 'refute':
      case 'reap':
        return this.#add(event.member.name, { type: event.type, incarnation: event.member.incarnation })
      case 'fail':
        return this.#onFailed(event.member)
      case 'transport':
        return this.#add(event.member.name, { type: 'transport', transport: event.transport, isUp: event.isUp })
      case 'conflict':
        return this.#add(event.member.name, { type: 'conflict', claimant: event.claimant })
      case 'quarantine':
        return this.#add(event.quarantine.name, { type: 'quarantine', reason: event.quarantine.reason })
      case 'release':
        return this.#add(event.release.name, { type: 'release' })
      default:
        return undefined
    }
  }

  /** Records an internal failure detector event. */
  onDetection(entry: Exclude<DetectionEvent, { readonly type: 'peer-table' }>): void {
    switch (entry.type) {
      case 'probe-failed': {
        const { node, afterMs, helpers, nacks, stream } = entry
        return this.#add(node, { type: 'probe', times: 1, afterMs, helpers, nacks, stream })
      }
      case 'suspected':
      case 'seconded': {
        const type = entry.type === 'suspected' ? 'suspect' : 'second'
        return this.#add(entry.node, { type, by: entry.from, refused: entry.refused })
      }
      case 'verdict':
        this.#verdict = entry
        return undefined
      case 'accused':
        return this.#add(this.#self, { type: 'accused', by: entry.from })
    }
  }

  onProbed({ member, rttMs }: ProbedEvent): void {
    const at = this.#clock()
    if (this.#healthy.nameAt(member.peer) === member.node) this.#healthy.setLastAck(member.peer, at, rttMs)
    else this.#detailsOf(member.node).lastAck = { at, rttMs }
  }

  /** Records that a member's phi reached the suspicion threshold. */
  onSilence(name: string, phi: number, threshold: number): void {
    this.#add(name, { type: 'silence', phi: Math.min(phi, MAX_PHI), threshold })
  }

  /** Records a sample of a member's phi. */
  onPhi(name: string, phi: number): void {
    const history = this.#detailsOf(name)
    const values = [...(history.phi?.values ?? []), Math.min(phi, MAX_PHI)].slice(-MAX_VALUES)
    history.phi = { at: this.#clock(), values }
  }

  #onJoined({ name, incarnation }: Pick<Member, 'name' | 'incarnation'>): void {
    const peer = this.#peerOf(name)
    const isFirst = peer !== undefined && !this.#detailed.has(name) && this.#healthy.nameAt(peer) === undefined
    if (isFirst) this.#healthy.add(peer, name, this.#clock(), incarnation)
    else this.#add(name, { type: 'join', incarnation })
  }

  #onFailed({ name, incarnation }: Pick<Member, 'name' | 'incarnation'>): void {
    const by = this.#verdict?.node === name ? this.#verdict.from : null
    this.#add(name, { type: 'fail', by, incarnation })
  }

  #add(name: string, data: HistoryEntryData): void {
    const history = this.#detailsOf(name)
    const entries = appendEntry(history.entries, { at: this.#clock(), ...data })
    if (entries === history.entries) return
    history.entries = entries.slice(-MAX_ENTRIES)
    this.#detailed.delete(name) // re-insert to mark it as most recently updated
    this.#detailed.set(name, history)
  }

  /** Returns a member's detailed history. If the member has only a compact history, converts it to a detailed one. */
  #detailsOf(name: string): DetailedHistory {
    const known = this.#detailed.get(name)
    if (known !== undefined) return known
    const history = { entries: [], lastAck: null, phi: null, ...this.#healthy.take(name, this.#peerOf(name)) }
    this.#detailed.set(name, history)
    return history
  }
}

/**
 * Appends a history entry unless it is a repeat. Repeats are common, because a suspicion spans many probes and is
 * gossiped by many members.
 */
function appendEntry(entries: readonly HistoryEntry[], entry: HistoryEntry): readonly HistoryEntry[] {
  if (entry.type === 'probe') return appendProbeFailure(entries, entry)
  if (entry.type === 'accused' && isSame(entries.at(-1), entry)) return entries
  if (entry.type !== 'second') return [...entries, entry]
  const since = entries.findLastIndex(({ type }) => type === 'suspect')
  const isKnown = entries.slice(Math.max(0, since)).some((other) => isAccusation(other) && other.by === entry.by)
  return isKnown ? entries : [...entries, entry]
}

function appendProbeFailure(
  entries: readonly HistoryEntry[],
  entry: Extract<HistoryEntry, { readonly type: 'probe' }>,
): readonly HistoryEntry[] {
  const at = entries.findLastIndex(({ type }) => type !== 'second')
  const last = entries[at]
  if (last?.type !== 'probe' || last.stream !== entry.stream) return [...entries, entry]
  return entries.with(at, { ...entry, at: last.at, times: last.times + 1 })
}

function isAccusation(entry: HistoryEntry): entry is Extract<HistoryEntry, { readonly type: 'suspect' | 'second' }> {
  return entry.type === 'suspect' || entry.type === 'second'
}

/** Returns whether `entry` and `last` are accusations from the same accuser, made less than a second apart. */
function isSame(last: HistoryEntry | undefined, entry: Extract<HistoryEntry, { readonly type: 'accused' }>): boolean {
  return last?.type === 'accused' && last.by === entry.by && entry.at - last.at < 1000
}
