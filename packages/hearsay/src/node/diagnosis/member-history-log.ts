import { BoundedMap } from '../../base/bounded-map.ts'
import type { ProbedEvent } from '../../core/ports.ts'
import type { DetectionEvent } from '../../protocols/membership/swim/detection-events.ts'
import type { NodeEvent } from '../api.ts'
import type { LastAck, HistoryEntry, HistoryEntryData, MemberHistory, PhiCurve } from './history-api.ts'

/** The number of entries kept per member, enough for several complete suspicions. */
const MAX_ENTRIES = 32
/** The number of members with a history. The least recently updated one is evicted. */
const MAX_MEMBERS = 1024
const MAX_VALUES = 60
/** Caps phi, because JSON cannot represent infinity. */
const MAX_PHI = 99

/** Records observations about each member, so that the node can later explain why a member was declared failed. */
export class MemberHistoryLog {
  readonly #self: string
  readonly #clock: () => number
  readonly #entries = new BoundedMap<string, readonly HistoryEntry[]>(MAX_MEMBERS)
  readonly #lastAcks = new BoundedMap<string, LastAck>(MAX_MEMBERS)
  readonly #phis = new BoundedMap<string, PhiCurve>(MAX_MEMBERS)
  /** The most recent failure declaration, which identifies the declaring member for the next `fail` event. */
  #verdict: Extract<DetectionEvent, { readonly type: 'verdict' }> | undefined

  /**
   * @param self - This node's name.
   * @param clock - Returns milliseconds since the Unix epoch.
   */
  constructor(self: string, clock: () => number) {
    this.#self = self
    this.#clock = clock
  }

  /** The names of the members that have a history, sorted. */
  get names(): readonly string[] {
    return [...new Set([...this.#entries.keys(), ...this.#lastAcks.keys()])].toSorted()
  }

  get(name: string): MemberHistory {
    const [entries = [], lastAck = null, phi = null] = [
      this.#entries.get(name),
      this.#lastAcks.get(name),
      this.#phis.get(name),
    ]
    return { name, entries, lastAck, phi }
  }

  /** Records a public node event. */
  onEvent(event: NodeEvent): void {
    switch (event.type) {
      case 'join':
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
      default:
        return undefined
    }
  }

  /** Records an internal failure detector event. */
  onDetection(entry: DetectionEvent): void {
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
    this.#lastAcks.set(member.node, { at: this.#clock(), rttMs })
  }

  /** Records that a member's phi reached the suspicion threshold. */
  onSilence(name: string, phi: number, threshold: number): void {
    this.#add(name, { type: 'silence', phi: Math.min(phi, MAX_PHI), threshold })
  }

  /** Records a sample of a member's phi. */
  onPhi(name: string, phi: number): void {
    const values = [...(this.#phis.get(name)?.values ?? []), Math.min(phi, MAX_PHI)].slice(-MAX_VALUES)
    this.#phis.set(name, { at: this.#clock(), values })
  }

  #onFailed({ name, incarnation }: { readonly name: string; readonly incarnation: number }): void {
    const by = this.#verdict?.node === name ? this.#verdict.from : null
    this.#add(name, { type: 'fail', by, incarnation })
  }

  #add(name: string, data: HistoryEntryData): void {
    const before = this.#entries.get(name) ?? []
    const entries = appendEntry(before, { at: this.#clock(), ...data })
    if (entries === before) return
    this.#entries.delete(name) // re-insert to mark it as most recently updated
    this.#entries.set(name, entries.slice(-MAX_ENTRIES))
  }
}

/** Appends an entry unless it is a repeat. A suspicion spans many probes and is gossiped by many members. */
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

/** Gossip delivers the same accusation several times, so repeats within a second are ignored. */
function isSame(last: HistoryEntry | undefined, entry: Extract<HistoryEntry, { readonly type: 'accused' }>): boolean {
  return last?.type === 'accused' && last.by === entry.by && entry.at - last.at < 1000
}
