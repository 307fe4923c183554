import { PrefixMap } from './prefix-map.ts'

/**
 * Merges concurrent values into one. The values arrive newest first, in the same order on every node.
 *
 * The function runs on each read, and its result is never stored or sent, so it need not be associative or idempotent.
 * It must be deterministic: it may depend only on its arguments, not on clocks or randomness.
 */
export type MergeValues = (values: readonly Uint8Array[], key: string) => Uint8Array

/**
 * What a read returns after concurrent writes to a key: the latest value (`'last-writer'`), all values (`'all'`), or
 * the result of a merge function.
 */
export type ConflictPolicy = 'last-writer' | 'all' | MergeValues

/** Conflict policies by key prefix. */
export class ConflictPolicies {
  readonly #byPrefix: PrefixMap<ConflictPolicy>

  /** @param byPrefix - The longest matching prefix applies. Keys without a match use last-writer-wins. */
  constructor(byPrefix: Readonly<Record<string, ConflictPolicy>>) {
    this.#byPrefix = new PrefixMap(byPrefix)
  }

  /**
   * Returns whether a key keeps all its concurrent values. If so, a read returns either those values or a merge of
   * them.
   */
  keepsAll(key: string): boolean {
    return !this.#byPrefix.isEmpty && this.#of(key) !== 'last-writer'
  }

  /**
   * Merges a key's concurrent values with the key's merge function. Without a merge function, returns the values
   * unchanged. `values` must not be empty.
   */
  shown(key: string, values: readonly Uint8Array[]): readonly Uint8Array[] {
    const policy = this.#of(key)
    return typeof policy === 'function' && values.length > 1 ? [policy(values, key)] : values
  }

  #of(key: string): ConflictPolicy {
    return this.#byPrefix.of(key) ?? 'last-writer'
  }
}
