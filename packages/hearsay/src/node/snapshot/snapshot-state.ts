import { LATEST_WITNESSED } from '../../base/lamport-clock.ts'
import { parseAddress } from '../address.ts'

/** The clocks, as Serf's file calls them. */
const CLOCKS = ['clock', 'event-clock', 'query-clock'] as const
/** One of them. */
export type ClockName = (typeof CLOCKS)[number]

/**
 * What a node knows of its cluster, as lines say it one after another: Serf's format, so that either program can go on
 * from the file of the other. Source: the file that Serf 0.8 and 0.9 write.
 */
export class SnapshotState {
  /** Addresses, "host:port", of live members by name. */
  readonly alive: Map<string, string> = new Map()
  /** The last time of each clock that was seen. */
  readonly clocks: Record<ClockName, number> = { clock: 0, 'event-clock': 0, 'query-clock': 0 }
  /** Whether the last thing that the node did was to leave. */
  hasLeft = false
  readonly #rejoins: boolean

  /** @param rejoins whether what was known survives a leave */
  constructor(rejoins: boolean) {
    this.#rejoins = rejoins
  }

  /** Takes a line over. @returns whether it is one that can be read */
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
      case 'leave':
        this.#leave()
        return true
      default:
        return kind === 'coordinate' || line.startsWith('#') // old files of Serf's have coordinates
    }
  }

  /** The fewest lines that say the same. */
  toText(): string {
    const members = [...this.alive].map(([name, address]) => `alive: ${name} ${address}\n`)
    const clocks = CLOCKS.map((name) => `${name}: ${this.clocks[name]}\n`)
    return [...members, ...clocks, this.hasLeft ? 'leave\n' : ''].join('')
  }

  #addAlive(rest: string): boolean {
    const space = rest.lastIndexOf(' ') // a name may hold spaces
    if (space < 1 || !isAddress(rest.slice(space + 1))) return false
    this.alive.set(rest.slice(0, space), rest.slice(space + 1))
    return true
  }

  #setClock(name: ClockName, text: string): boolean {
    const time = /^\d+$/.test(text) ? Number(text) : Number.NaN
    if (!(time <= LATEST_WITNESSED)) return false
    this.clocks[name] = time
    return true
  }

  /** Clocks go too: the next cluster may be another one, whose times are earlier. */
  #leave(): void {
    this.hasLeft = true
    if (this.#rejoins) return
    this.alive.clear()
    for (const name of CLOCKS) this.clocks[name] = 0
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
