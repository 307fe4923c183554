import type { HearsayError } from 'hearsay-common'

/** Represents work in progress on a key. The key does not move until the hold is released or evicted. */
export interface Hold {
  isEvictable: boolean
  /** Releases the hold. Further calls have no effect. */
  readonly release: () => void
  isReleased: boolean
  onRelease?: () => void
  /** Called if this node loses the key before the hold is released. */
  onEvict?: (error: HearsayError) => void
}

/** The keys that this node is working on. */
export class Holds {
  readonly #byKey = new Map<string, Set<Hold>>()
  readonly #onFree: (key: string) => void

  /** @param onFree - Called when the last hold of a key ends. */
  constructor(onFree: (key: string) => void) {
    this.#onFree = onFree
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

  add(key: string, isEvictable = true): Hold {
    const holds = this.#byKey.get(key) ?? new Set<Hold>()
    const hold: Hold = {
      isEvictable,
      isReleased: false,
      release: () => {
        if (!holds.delete(hold)) return
        hold.isReleased = true
        if (holds.size === 0) {
          this.#byKey.delete(key)
          this.#onFree(key)
        }
        hold.onRelease?.()
      },
    }
    this.#byKey.set(key, holds.add(hold))
    return hold
  }

  /** Signals the holder of every key to stop. Each key stays held until its holder has stopped. */
  abortAll(error: HearsayError): void {
    for (const hold of [...this.#byKey.values()].flatMap((holds) => [...holds])) hold.onEvict?.(error)
  }

  /** Returns the holds that the application has on a key. Excludes the ring's internal holds. */
  evictable(key: string): Hold[] {
    return [...(this.#byKey.get(key) ?? [])].filter(({ isEvictable }) => isEvictable)
  }
}
