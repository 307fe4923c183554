import type { HearsayError } from 'hearsay-common'

/** Represents work in progress on a key. The key does not move until the hold is released or evicted. */
export interface Hold {
  /** Whether the ring may abort the work and move the key anyway. False for the ring's internal work. */
  readonly isEvictable: boolean
  /** Call this when the work has ended, even if the work was aborted. Further calls have no effect. */
  readonly release: () => void
  /** Whether the work has lost its key, and has been aborted. */
  isCutOff: boolean
  onCutOff?: (error: HearsayError) => void
  /** Called when this hold has been released or evicted, so that it no longer prevents its key from moving. */
  onFree?: () => void
}

/** The services that {@link Holds} needs from its ring. */
interface HoldsOwner {
  now(): number
  /** Called when a key's last hold has been released or evicted, so that the key can move to another member. */
  onFree(key: string): void
  /** Called when all the work on a key that was cut off (aborted by the ring) has finished running. */
  onCutOffEnded(key: string): void
}

/**
 * The keys that this node is working on. The ring can cut work off by aborting its signal, but cannot force the work to
 * stop. Such work may still write, so this node starts no other work on the key until it has ended.
 */
export class Holds {
  readonly #byKey = new Map<string, Set<Hold>>()
  /** The work that has been cut off, and is still running. */
  readonly #cutOff = new Map<string, { readonly holds: Set<Hold>; readonly since: number }>()
  readonly #owner: HoldsOwner

  constructor(owner: HoldsOwner) {
    this.#owner = owner
  }

  has(key: string): boolean {
    return this.#byKey.has(key)
  }

  get size(): number {
    return this.#byKey.size
  }

  keys(): Iterable<string> {
    return this.#byKey.keys()
  }

  /** The keys on which any work is running, whether or not it was cut off. */
  get running(): string[] {
    return [...this.keys(), ...this.#cutOff.keys()]
  }

  /** Returns whether work on the key is still running although the ring has aborted it. */
  isCutOff(key: string): boolean {
    return this.#cutOff.has(key)
  }

  /** Returns the keys with work that was cut off (aborted by the ring) before `time`, and is still running. */
  cutOffBefore(time: number): string[] {
    return [...this.#cutOff].flatMap(([key, { since }]) => (since < time ? key : []))
  }

  add(key: string, isEvictable = true): Hold {
    const release = (): void => {
      const running = this.#cutOff.get(key)?.holds
      if (running?.delete(hold) === true && running.size === 0) {
        this.#cutOff.delete(key)
        this.#owner.onCutOffEnded(key)
      }
      this.#free(key, hold)
    }
    const hold: Hold = { isEvictable, isCutOff: false, release }
    this.#byKey.set(key, (this.#byKey.get(key) ?? new Set<Hold>()).add(hold))
    return hold
  }

  /** Returns the holds that the application has on a key. Excludes the ring's internal holds. */
  evictable(key: string): Hold[] {
    return [...(this.#byKey.get(key) ?? [])].filter(({ isEvictable }) => isEvictable)
  }

  /** Cuts off the work on every key. Each key stays held until its work has ended, or is evicted. */
  cutOffAll(error: HearsayError): void {
    for (const key of [...this.keys()]) for (const hold of this.evictable(key)) this.#cut(key, hold, error)
  }

  /** Cuts off work on a key, and lets the key move without waiting for that work. */
  evict(key: string, error: HearsayError, holds: readonly Hold[] = this.evictable(key)): void {
    for (const hold of holds) this.#cut(key, hold, error)
    for (const hold of holds) this.#free(key, hold)
  }

  #cut(key: string, hold: Hold, error: HearsayError): void {
    // The abort listener of one hold may have released another.
    if (hold.isCutOff || this.#byKey.get(key)?.has(hold) !== true) return
    const running = this.#cutOff.get(key) ?? { holds: new Set(), since: this.#owner.now() }
    this.#cutOff.set(key, running)
    running.holds.add(hold)
    hold.isCutOff = true
    hold.onCutOff?.(error)
  }

  #free(key: string, hold: Hold): void {
    const holds = this.#byKey.get(key)
    if (holds?.delete(hold) !== true) return
    if (holds.size === 0) {
      this.#byKey.delete(key)
      this.#owner.onFree(key)
    }
    hold.onFree?.()
  }
}
