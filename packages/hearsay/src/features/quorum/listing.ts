import { OUTAGE_MS } from '../../core/outage.ts'
import type { SeedLookup } from '../../node/startup/seeding.ts'
import type { Context } from '../../plugin-api/context.ts'
import type { Machine } from './protocol/roster.ts'

/**
 * A group that has lost a listed machine serves only for `validMs` after a lookup that lists the group. A machine is gone
 * once the lookups have omitted it for `goneMs`. By then, an answer that was `OUTAGE_MS` out of date is no longer valid.
 */
const LISTING = { pollMs: 2500, validMs: OUTAGE_MS / 2, goneMs: 2 * OUTAGE_MS } as const

/** The interface that {@link Listing} needs from the quorum. */
export interface ListingOwner {
  /** Returns the listed machines that this process knows, and that are not live. */
  missing(): Machine[]
  /** Returns whether a missing machine may still be running. */
  mayRun(machine: Machine): boolean
  onChange(): void
}

/**
 * Lets a platform stand in for a witness, for machines that have no disk of their own. A `join` name that resolves to this
 * machine and to others counts as the platform's list of the running containers.
 */
export class Listing {
  /** Whether a platform lists this machine. */
  isListed = false
  readonly #context: Context
  readonly #owner: ListingOwner
  /** The hosts in the last successful lookup of each name that has listed this machine and others. */
  readonly #hosts = new Map<number, ReadonlySet<string>>()
  /** For each missing machine: the first and the last lookup that has omitted it, by `elapsed()`. */
  #omitted = new Map<number, { readonly from: number; readonly to: number }>()
  /** When the last lookup began that has listed a live member. */
  #validFrom = Number.NEGATIVE_INFINITY
  #pausedAt = Number.NEGATIVE_INFINITY
  #polledAt = Number.NEGATIVE_INFINITY
  #isPolling = false

  constructor(context: Context, owner: ListingOwner) {
    this.#context = context
    this.#owner = owner
  }

  /** Whether this group may serve, because no other can have taken it for gone. */
  get isValid(): boolean {
    if (!this.isListed || this.#context.host.elapsed() - this.#validFrom < LISTING.validMs) return true
    return this.#pausedAt < this.#validFrom && !this.isInDoubt
  }

  /** Whether a missing machine may still be running, and may take this group for gone. */
  get isInDoubt(): boolean {
    return this.isListed && this.#owner.missing().some((one) => !this.isDelisted(one) && this.#owner.mayRun(one))
  }

  isDelisted({ id }: Pick<Machine, 'id'>): boolean {
    const { from = 0, to = 0 } = this.#omitted.get(id) ?? {}
    return to - from >= LISTING.goneMs
  }

  /** Call it after a pause of the process. After a long one, the other members may have taken it for gone. */
  onPause(ms: number): void {
    if (ms < OUTAGE_MS) return
    this.#pausedAt = this.#context.host.elapsed()
    this.poll()
  }

  /** Looks the names up, and keeps doing so for as long as the answer matters. */
  poll(): void {
    const { host, membership, node } = this.#context
    if (this.#isPolling || node.isClosed) return
    this.#isPolling = true
    host.schedule(Math.max(0, this.#polledAt + LISTING.pollMs - host.now()), () => {
      this.#isPolling = false
      this.#polledAt = host.now()
      if (!node.isClosed) membership.seeding.lookUp()
      this.#pollIfNeeded()
    })
  }

  onLookup({ seed, hosts, startedAt }: SeedLookup): void {
    const { node } = this.#context
    const own = node.member(node.name)?.host ?? ''
    if (!this.#hosts.has(seed) && !(hosts.has(own) && hosts.size > 1)) return
    this.isListed = true
    this.#hosts.set(seed, hosts)
    if (node.members().some(({ host, status }) => status === 'alive' && hosts.has(host)))
      this.#validFrom = Math.max(this.#validFrom, startedAt)
    // A list that omits this machine too may be of the ready containers only, or just wrong.
    const omitted = this.#owner.missing().filter(({ host }) => ![...this.#hosts.values()].some((all) => all.has(host)))
    const before = this.#omitted
    const spanOf = (id: number) => ({ from: before.get(id)?.from ?? startedAt, to: startedAt })
    if (hosts.has(own)) this.#omitted = new Map(omitted.map(({ id }) => [id, spanOf(id)]))
    this.#pollIfNeeded()
    this.#owner.onChange()
  }

  #pollIfNeeded(): void {
    if (!this.isValid || this.#owner.missing().some((machine) => !this.isDelisted(machine))) this.poll()
  }
}
