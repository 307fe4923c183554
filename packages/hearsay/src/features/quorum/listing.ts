import { OUTAGE_MS } from '../../core/outage.ts'
import type { SeedLookup } from '../../node/startup/seeding.ts'
import type { Context } from '../../plugin-api/context.ts'

/** The time between two lookups, and the age at which an answer no longer counts, in milliseconds. */
const LOOKUPS = { everyMs: 5000, validMs: 15_000 } as const

/** A run of successful lookups of one entry of `join` that have listed only the hosts of live members. */
interface Run {
  /** When the first and the last of them began, by the host's `elapsed()`. */
  readonly from: number
  readonly to: number
}

/**
 * Follows what the option `join` resolves to. DNS never stops a group, and never grants a quorum. It only keeps a silent
 * disk from being given up.
 */
export class Listing {
  /** Whether one name has listed this machine together with another member. It is never cleared. */
  isListed = false
  readonly #context: Context
  readonly #isNeeded: () => boolean
  /** By the index of the entry. */
  readonly #runs = new Map<number, Run>()
  /** Until this time, the names are looked up in any case, by the host's `now()`. */
  #pollsUntil = 0
  #isPolling = false

  /** @param isNeeded - Returns whether a silent disk could soon be given up. */
  constructor(context: Context, isNeeded: () => boolean) {
    this.#context = context
    this.#isNeeded = isNeeded
  }

  /**
   * Whether every entry has listed only live members for `OUTAGE_MS`, which is how long DNS may lag. Any other address
   * may be the new one of a missing disk, as when its pod has been created again and does not start.
   */
  get isOnlyLive(): boolean {
    const { host, settings } = this.#context
    const isLong = ({ from, to }: Run): boolean => to - from >= OUTAGE_MS && host.elapsed() - to < LOOKUPS.validMs
    const runs = [...this.#runs.values()]
    return runs.length > 0 && runs.length === settings.join.length && runs.every(isLong)
  }

  /** Call it when another member has joined. A name may list that member, or this one, only after a while. */
  onCompany(): void {
    if (!this.isListed) this.#pollsUntil = this.#context.host.now() + OUTAGE_MS + LOOKUPS.everyMs
    this.poll()
  }

  /** Looks the names up for as long as the answer matters. */
  poll(): void {
    const { host, membership, node, settings } = this.#context
    const isUndecided = !this.isListed && host.now() < this.#pollsUntil
    if (this.#isPolling || node.isClosed || settings.join.length === 0) return
    if (!isUndecided && !this.#isNeeded()) return
    this.#isPolling = true
    membership.seeding.lookUp()
    host.schedule(LOOKUPS.everyMs, () => {
      this.#isPolling = false
      this.poll()
    })
  }

  onLookup({ seed, hosts, startedAt }: SeedLookup): void {
    const { node, settings } = this.#context
    if (seed >= settings.join.length) return
    const own = node.member(node.name)?.host ?? ''
    const live = new Set(node.members().flatMap(({ host, status }) => (status === 'alive' ? host : [])))
    // A name for both IPv4 and IPv6 lists each machine twice.
    const listed = new Set([...hosts].filter((host) => host.includes(':') === own.includes(':')))
    this.isListed ||= listed.has(own) && listed.intersection(live).size > 1
    const last = this.#runs.get(seed)
    const from = last !== undefined && startedAt - last.to < LOOKUPS.validMs ? last.from : startedAt
    if (listed.isSubsetOf(live)) this.#runs.set(seed, { from, to: startedAt })
    else this.#runs.delete(seed)
  }
}
