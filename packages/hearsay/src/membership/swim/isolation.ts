import type { PeerId } from '../../core/env.ts'
import type { IsolationRules, SwimContext } from './context.ts'
import type { Row } from './members.ts'

/** Where the node at an address runs. `zone` is undefined if the address is not a member's, and empty if it is not set. */
export interface Locality {
  readonly host: string
  readonly zone: string | undefined
}

/** The ways to tell machines apart. Containers have an IP address each, so only a zone can show that they share a machine. */
const DOMAINS = ['host', 'zone'] as const

/**
 * Tells whether this node may be the one that is cut off. If it hears none of two or more other machines, its own network
 * is far more likely to have failed than all of them (see docs/internals/design.md#observers-decide-after-the-pause-tolerance).
 */
export class Isolation implements IsolationRules {
  readonly #context: SwimContext
  readonly #locate: (peer: PeerId) => Locality
  readonly #mayGoOnAlone: () => boolean
  /** When a message last came from another host, and from another zone. */
  readonly #heardAt = { host: Number.NEGATIVE_INFINITY, zone: Number.NEGATIVE_INFINITY }
  /** When such a message last ended a long silence. */
  readonly #regainedAt = { ...this.#heardAt }
  #own: Locality | undefined

  constructor(context: SwimContext, locate: (peer: PeerId) => Locality, mayGoOnAlone: () => boolean) {
    this.#mayGoOnAlone = mayGoOnAlone
    this.#context = context
    this.#locate = locate
  }

  get #self(): Locality {
    return (this.#own ??= this.#locate(this.#context.env.self))
  }

  onTraffic(from: PeerId): void {
    const sender = this.#locate(from)
    const now = this.#context.env.now()
    for (const domain of DOMAINS) {
      if (sender[domain] === undefined || sender[domain] === this.#self[domain]) continue
      if (this.#isSilent(domain, now)) this.#regainedAt[domain] = now
      this.#heardAt[domain] = now
    }
  }

  /**
   * Returns whether this node must not declare a suspect dead yet. Once the network is back, every suspect gets the pause
   * tolerance to answer. The delay ends with the longest suspicion timeout. It does not apply to a suspect that has
   * refused a connection, because a refusal needs a working network.
   */
  delaysVerdict(row: Row): boolean {
    const { env, table } = this.#context
    const suspicion = table.suspicion(row)
    return suspicion !== undefined && !suspicion.hasWitness && suspicion.graceMs(env.now(), 1) > 0 && this.isCutOff
  }

  /** Whether this node hears none of two or more other machines, or has only just heard one again. */
  get isCutOff(): boolean {
    const { env, table, toleranceMs } = this.#context
    const now = env.now()
    const isCutOff = (domain: keyof Locality): boolean =>
      this.#isSilent(domain, now) || now - this.#regainedAt[domain] < toleranceMs
    if (toleranceMs === 0 || !DOMAINS.some(isCutOff) || this.#mayGoOnAlone()) return false
    const live = [...table.rows()].filter((other) => table.isLive(other)) // a new node has proven none of them
    const others = live.map((other) => this.#locate(table.peer(other))).filter(({ host }) => host !== this.#self.host)
    const zones = new Set(others.map(({ zone }) => zone))
    const hasOwnZone = zones.delete(this.#self.zone)
    if (zones.size >= 2 && isCutOff('zone')) return true
    return hasOwnZone && new Set(others.map(({ host }) => host)).size >= 2 && isCutOff('host')
  }

  /** The silence is a little shorter than the pause tolerance, so that it is over before any verdict is due. */
  #isSilent(domain: keyof Locality, now: number): boolean {
    const { pauseToleranceMs, probeTimeoutMs } = this.#context.options
    return now - this.#heardAt[domain] >= pauseToleranceMs - probeTimeoutMs
  }
}
