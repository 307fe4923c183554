import { HearsayError } from 'hearsay-common'
import type { Host } from '../../host/host.ts'
import { keyOf, type Scope } from './wire.ts'

const MAX_SCOPES = 4096
/**
 * How long an unused item stays in the cache. This value and `IDLE_WHEN_FULL_MS` must both exceed the duration of a
 * long poll.
 */
const IDLE_MS = 60_000
const IDLE_WHEN_FULL_MS = 10_000
/** An unused item is dropped after this long if it is useless (its datacenter does not exist). */
const IDLE_WHEN_USELESS_MS = 1500

/** Caches one item per {@link Scope}, and drops unused items. */
export class ScopeCache<T extends { readonly isUseless?: boolean; close(): void }> {
  readonly #host: Host
  readonly #items = new Map<string, { readonly item: T; usedAt: number }>()

  constructor(host: Host) {
    this.#host = host
  }

  get size(): number {
    return this.#items.size
  }

  /**
   * Returns a scope's item, and marks the item as recently used.
   * @throws {HearsayError} `ERR_BUSY` if the cache is full. The scope that covers all replicated services is exempt
   *   from this limit.
   */
  get(scope: Scope, create: () => T): T {
    const key = keyOf(scope)
    let held = this.#items.get(key)
    if (held === undefined) {
      if (this.size >= MAX_SCOPES && scope.service !== '')
        throw new HearsayError('ERR_BUSY', `${MAX_SCOPES} services of other datacenters are in use: retry later`)
      held = { item: create(), usedAt: 0 }
      this.#items.set(key, held)
    }
    held.usedAt = this.#host.now()
    return held.item
  }

  delete(scope: Scope): void {
    this.#items.get(keyOf(scope))?.item.close()
    this.#items.delete(keyOf(scope))
  }

  /** Closes the unused items, and returns the remaining items. */
  sweep(): T[] {
    const idleMs = this.size >= MAX_SCOPES ? IDLE_WHEN_FULL_MS : IDLE_MS
    for (const [key, { item, usedAt }] of this.#items) {
      if (this.#host.now() - usedAt <= (item.isUseless === true ? IDLE_WHEN_USELESS_MS : idleMs)) continue
      item.close()
      this.#items.delete(key)
    }
    return [...this.#items.values()].map(({ item }) => item)
  }

  close(): void {
    for (const { item } of this.#items.values()) item.close()
    this.#items.clear()
  }
}
