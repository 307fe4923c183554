import { ByPrefix } from './by-prefix.ts'
import type { Keeping } from './join.ts'

/**
 * Makes one value of several that did not know of each other. It runs wherever somebody reads, and nothing of what it
 * says is stored or sent: so it need not bear being done twice, but must say the same on every node. It may depend on
 * nothing but its arguments, no clock, no chance. The values come in the same order everywhere, the latest first.
 */
export type MergeValues = (values: readonly Uint8Array[], key: string) => Uint8Array

/**
 * What the application sees of writes that did not know of each other: the latest one, all of them, or what a function
 * makes of all.
 */
export type ConflictPolicy = 'last-writer' | 'all' | MergeValues

/** Policies by the beginnings of keys. */
export class Policies {
  readonly #byPrefix: ByPrefix<ConflictPolicy>

  /** @param byPrefix of several the longest prefix counts; where there is none, the last writer wins */
  constructor(byPrefix: Readonly<Record<string, ConflictPolicy>>) {
    this.#byPrefix = new ByPrefix(byPrefix)
  }

  keepingOf(key: string): Keeping {
    return this.#of(key) === 'last-writer' ? 'latest' : 'all'
  }

  /** What the application is to see of all values, of which there is at least one. */
  shown(key: string, values: readonly Uint8Array[]): readonly Uint8Array[] {
    const policy = this.#of(key)
    return typeof policy === 'function' && values.length > 1 ? [policy(values, key)] : values
  }

  #of(key: string): ConflictPolicy {
    return this.#byPrefix.of(key) ?? 'last-writer'
  }
}
