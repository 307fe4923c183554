import { parseAddress } from 'hearsay-common'
import { MAX_WITNESSED_TIME } from '../../core/lamport-clock.ts'
import type { SavedQuarantines } from '../../plugin-api/snapshot-records.ts'

/** The names of the Lamport clocks in Serf's snapshot format. */
export const CLOCKS = ['clock', 'event-clock', 'query-clock'] as const
/** The name of a Lamport clock in a snapshot. */
export type ClockName = (typeof CLOCKS)[number]

/**
 * The cluster state, rebuilt by replaying a snapshot's lines. The format is the same as in Serf 0.8 and 0.9, so hearsay
 * and Serf can read each other's snapshots.
 */
export class SnapshotState {
  /** The `host:port` addresses of live members, by name. */
  readonly alive: Map<string, string> = new Map()
  /** The latest observed time of each clock. */
  readonly clocks: Record<ClockName, number> = { clock: 0, 'event-clock': 0, 'query-clock': 0 }
  /** Whether the node has left the cluster. The flag is cleared when a member or a Lamport time is recorded. */
  hasLeft = false
  /** An operator's quarantines and exemptions. They are saved as a comment line, and are kept after a leave. */
  quarantines: SavedQuarantines | undefined
  /** The seeds through which the node found the members, separated by tabs. They are saved as a comment line. */
  seeds: string | undefined
  readonly #rejoins: boolean

  /** @param rejoins - Whether to keep the saved members after this node leaves. */
  constructor(rejoins: boolean) {
    this.#rejoins = rejoins
  }

  /** Applies a line and returns whether it was valid. */
  apply(line: string): boolean {
    const colon = line.indexOf(': ')
    const [kind, rest] = colon < 0 ? [line, ''] : [line.slice(0, colon), line.slice(colon + 2)]
    const clock = CLOCKS.find((name) => name === kind)
    if (clock !== undefined) return this.#setClock(clock, rest)
    switch (kind) {
      case 'alive':
        return this.#addAlive(rest)
      case 'not-alive':
        this.alive.delete(rest)
        return true
      case '#quarantines':
        this.quarantines = parseQuarantines(rest) ?? this.quarantines
        return true
      case '#seeds':
        this.seeds = rest
        return true
      case 'leave':
        this.#leave()
        return true
      default:
        return kind === 'coordinate' || line.startsWith('#') // older Serf snapshots contain coordinates
    }
  }

  /** Serializes the state as a minimal set of lines. */
  toText(): string {
    const members = [...this.alive].map(([name, address]) => `alive: ${name} ${address}\n`)
    const clocks = CLOCKS.map((name) => `${name}: ${this.clocks[name]}\n`)
    const seeds = this.seeds === undefined ? '' : `#seeds: ${this.seeds}\n`
    const quarantines = this.quarantines === undefined ? '' : `${quarantinesLine(this.quarantines)}\n`
    return [...members, seeds, quarantines, ...clocks, this.hasLeft ? 'leave\n' : ''].join('')
  }

  #addAlive(rest: string): boolean {
    const space = rest.lastIndexOf(' ') // names may contain spaces
    if (space < 1 || !isAddress(rest.slice(space + 1))) return false
    this.alive.set(rest.slice(0, space), rest.slice(space + 1))
    this.hasLeft = false
    return true
  }

  #setClock(name: ClockName, text: string): boolean {
    const time = /^\d+$/.test(text) ? Number(text) : Number.NaN
    if (!(time <= MAX_WITNESSED_TIME)) return false
    this.clocks[name] = time
    this.hasLeft = false
    return true
  }

  /**
   * Applies a `leave` line. Serf resets the Lamport clocks here, but this method keeps them. A reset would make the
   * node deliver old events again when it rejoins.
   */
  #leave(): void {
    this.hasLeft = true
    if (this.#rejoins) return
    this.alive.clear()
  }
}

/** Returns the line that records the quarantines. */
export function quarantinesLine(quarantines: SavedQuarantines): string {
  return `#quarantines: ${JSON.stringify(quarantines)}`
}

function parseQuarantines(text: string): SavedQuarantines | undefined {
  try {
    const { quarantined, exempt } = JSON.parse(text) as SavedQuarantines
    const texts = exempt.concat(quarantined.flatMap(({ name, reason }) => [name, reason]))
    return texts.every((one) => typeof one === 'string') ? { quarantined, exempt } : undefined
  } catch {
    return undefined
  }
}

function isAddress(text: string): boolean {
  try {
    parseAddress(text)
    return true
  } catch {
    return false
  }
}
