/** Each process chooses the length of its lease. One of this length ends only with the next request, or the exit. */
export const MAX_LEASE_MS = 600_000
/** The most processes whose leases a voter records. */
export const MAX_HOLDERS = 4096
/** How long an ended lease is kept, so that the other ledgers learn of its end, in milliseconds. */
const KEEP_MS = 60_000

/** A process's latest request for a lease. */
export interface Holder {
  readonly instance: number
  readonly machine: number
  /** Increases with each request. */
  readonly round: number
  /** How long the voters must respect the request, in milliseconds. A request with 0 gives the lease up. */
  readonly lengthMs: number
  /** The part of that time which is left. It is negative once the lease has ended. */
  readonly remainingMs: number
  /** Whether the process holds a lock in its data directory, so that the other processes there can detect its exit. */
  readonly hasLock: boolean
  /** Whether the process will never act again. */
  readonly hasExited: boolean
  /** Whether a member has known of that while it held a lease. The process then never served without that member. */
  readonly isExitInTime: boolean
}

/** The leases that a voter must respect. */
export class Holders {
  /** Increases whenever another process is found to have exited. */
  exits = 0
  readonly #known = new Map<number, { readonly holder: Holder; readonly endsAt: number }>()
  readonly #elapsed: () => number
  readonly #hasExited: (instance: number) => boolean

  /** @param elapsed - A monotonic time in milliseconds that keeps advancing while the process is paused. */
  constructor(elapsed: () => number, hasExited: (instance: number) => boolean) {
    this.#elapsed = elapsed
    this.#hasExited = hasExited
  }

  get all(): Holder[] {
    const now = this.#elapsed()
    return Array.from(this.#known.values(), ({ holder, endsAt }) => ({
      ...holder,
      remainingMs: Math.min(endsAt - now, MAX_LEASE_MS),
    }))
  }

  /** The machines with a lease that runs, and has not ended. */
  get activeMachines(): Set<number> {
    const now = this.#elapsed()
    const active = this.#known.values().filter(({ endsAt }) => endsAt > now && endsAt < Number.POSITIVE_INFINITY)
    return new Set(active.map(({ holder }) => holder.machine))
  }

  /**
   * Returns the leases that a reader must still respect, and the evidence about the voters. Any other entry would get
   * younger with each reader, and never be swept. A lease without an end stays in its directory.
   */
  lasting(isVoter: (machine: number) => boolean): Holder[] {
    const matters = (holder: Holder): boolean => holder.remainingMs > 0 || this.#isEvidence(holder, isVoter)
    return this.all.filter((holder) => holder.lengthMs !== MAX_LEASE_MS && matters(holder))
  }

  /** Returns how a machine has ended, if all of its known processes have exited. */
  exitOf(machine: number): 'in time' | 'late' | undefined {
    const all = Array.from(this.#known.values(), ({ holder }) => holder).filter((one) => one.machine === machine)
    if (all.length === 0 || !all.every(({ instance }) => this.hasExited(instance))) return undefined
    return all.every(({ isExitInTime }) => isExitInTime) ? 'in time' : 'late'
  }

  /** Records a process that has not asked for a lease yet, so that its machine does not count as exited. */
  add(instance: number, machine: number): void {
    const nothing = { round: 0, lengthMs: 0, remainingMs: 0, hasLock: false, hasExited: false, isExitInTime: false }
    this.merge({ instance, machine, ...nothing })
  }

  /** Marks the known exits as in time. Call it while this process holds a lease. */
  confirmExits(): void {
    for (const { holder } of this.#known.values())
      if (holder.hasExited && !holder.isExitInTime) this.merge({ ...holder, isExitInTime: true })
  }

  clear(): void {
    this.#known.clear()
  }

  /** Returns whether a process has exited, and the work that it aborted as it closed has had the time to stop. */
  hasExited(instance: number): boolean {
    const known = this.#known.get(instance)
    return known?.holder.hasExited === true ? known.endsAt <= this.#elapsed() : this.#hasExited(instance)
  }

  /** Returns the processes of a machine that have asked for a lease, and may still be running. */
  on(machine: number): Holder[] {
    return this.all.filter((holder) => holder.machine === machine && !this.hasExited(holder.instance))
  }

  /** Returns false if the request is malformed, or there is no room for it. */
  merge(holder: Holder): boolean {
    const { instance, round, lengthMs, remainingMs } = holder
    if (!Number.isFinite(remainingMs)) return false
    const known = this.#known.get(instance)
    const now = this.#elapsed()
    if (known === undefined && this.#known.size >= MAX_HOLDERS) return false
    if (known?.holder.hasExited === true) {
      if (holder.isExitInTime) this.#known.set(instance, { ...known, holder: { ...known.holder, isExitInTime: true } })
    } else if (holder.hasExited)
      this.#known.set(instance, { holder, endsAt: now + Math.min(remainingMs, MAX_LEASE_MS) })
    else if (this.#hasExited(instance)) {
      this.exits++
      this.#known.set(instance, { holder: { ...holder, lengthMs: 0, hasExited: true }, endsAt: now })
    } else if (known === undefined || round > known.holder.round) {
      const endsAt = lengthMs === MAX_LEASE_MS ? Number.POSITIVE_INFINITY : now + Math.min(remainingMs, MAX_LEASE_MS)
      const mayShorten = lengthMs === 0 || known === undefined || known.holder.lengthMs === MAX_LEASE_MS
      this.#known.set(instance, { holder, endsAt: mayShorten ? endsAt : Math.max(endsAt, known.endsAt) })
    }
    return true
  }

  /**
   * Takes note of the exits that this node has proven, and forgets the old leases. Those of a voter are kept until their
   * processes have exited, because such a process may break a tie. The exits of a voter are kept until it runs again.
   */
  sweep(isVoter: (machine: number) => boolean): void {
    const before = this.#elapsed() - KEEP_MS
    for (const [instance, { holder, endsAt }] of this.#known) {
      if (!holder.hasExited && this.#hasExited(instance)) this.merge(holder)
      else if (endsAt < before && !this.#isEvidence(holder, isVoter)) this.#known.delete(instance)
    }
  }

  #isEvidence({ machine, hasExited }: Holder, isVoter: (machine: number) => boolean): boolean {
    return isVoter(machine) && (!hasExited || this.exitOf(machine) !== undefined)
  }
}
