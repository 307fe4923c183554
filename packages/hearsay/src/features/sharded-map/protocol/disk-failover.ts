import type { Disk } from './disk.ts'

/**
 * How many ticks a batch may take before the disk counts as sick: about 1 s if it has failed, and 5 s if it hangs. If
 * no other host can take over, a hung disk gets 30 s, because writes then fail instead of waiting.
 */
const PATIENCE = { failed: 12, hung: 62, hungAlone: 375 } as const
/**
 * For how many ticks a disk must work again before its member takes keys: 5 s at first, and up to 10 minutes if it keeps
 * failing. A disk that is nearly full would otherwise move the keys back and forth.
 */
const BACKOFF = { min: 62, max: 7500 } as const

/** What a {@link DiskFailover} knows of the other members. */
export interface FailoverOwner {
  /** Returns whether a member on another host keeps keys, and has a disk that works. */
  canFailOver(): boolean
  /** Returns whether any other member keeps keys. */
  hasOtherOwners(): boolean
  /** Returns whether a member on another host has a disk that works, even if it is leaving. */
  hasOtherDisks(): boolean
  now(): number
}

/**
 * Decides when a member gives up its keys because its disk is sick, and when it takes keys again. Kafka does the same
 * with a failed log directory. It counts ticks, so a pause of the process does not look like a hung disk.
 */
export class DiskFailover {
  /** Whether this member must have a weight of 0. */
  isActive = false
  isHung = false
  readonly #owner: FailoverOwner
  #backoff = 0
  #ticksLeft = 0
  #endedAt = Number.NEGATIVE_INFINITY

  constructor(owner: FailoverOwner) {
    this.#owner = owner
  }

  /** Returns whether {@link isActive} has changed. */
  onTick(disk: Disk): boolean {
    const { isActive } = this
    const owner = this.#owner
    const isOverdue =
      disk.waitedTicks >= PATIENCE.hung && (disk.waitedTicks >= PATIENCE.hungAlone || owner.canFailOver())
    this.isHung = disk.hasFailed ? this.isHung : isOverdue
    disk.hasFailed ||= isOverdue
    if (!isActive && disk.hasFailed && disk.waitedTicks >= PATIENCE.failed && owner.canFailOver()) {
      const isRelapse = owner.now() - this.#endedAt < 600_000
      this.#backoff = isRelapse ? Math.min(2 * this.#backoff, BACKOFF.max) : BACKOFF.min
      this.isActive = true
    }
    this.#ticksLeft = disk.hasFailed ? this.#backoff : this.#ticksLeft - 1
    if (isActive && this.#ticksLeft <= 0) this.#endedAt = owner.now()
    this.isActive &&= this.#ticksLeft > 0
    this.onMembers(disk)
    return this.isActive !== isActive
  }

  /**
   * Takes the keys back if no other member keeps any. Even a failed disk allows reads and counts, but then a healthy
   * member that is leaving must not wait for a handover to it. Returns whether {@link isActive} has changed.
   */
  onMembers({ hasFailed }: Disk): boolean {
    if (!this.isActive || this.#owner.hasOtherOwners() || (hasFailed && this.#owner.hasOtherDisks())) return false
    this.isActive = false
    return true
  }
}
