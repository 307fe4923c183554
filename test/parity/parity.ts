import { isDeepStrictEqual } from 'node:util'

/** Runs an adapter and the thing that it replaces through the same operations. See README.md in this folder. */
export interface Parity {
  /** The adapter, the host library's major version and the original, as in `keyv 6 against @keyv/redis`. */
  readonly name: string
  /** Whether the original needs a Redis server. The other comparisons also run in `npm test`. */
  readonly needsRedis: boolean
  /** Each intended difference, with its reason. */
  readonly differences: readonly string[]
  /**
   * Generates operations from the seed, and runs them on both sides. Closes whatever it has opened.
   * @param redisUrl - A server that other runs share, so keys need a prefix. Empty unless `needsRedis`.
   */
  run(seed: number, redisUrl: string): Promise<Step[]>
}

/** One operation, and the result or error that it had on each side. */
export interface Step {
  readonly operation: string
  readonly ours: unknown
  readonly original: unknown
}

/** Returns the first step whose results differ, with the operations that led to it. */
export function firstMismatch(steps: readonly Step[]): (Step & { readonly after: string[] }) | undefined {
  const index = steps.findIndex(({ ours, original }) => !isDeepStrictEqual(ours, original))
  const step = steps[index]
  return step && { ...step, after: steps.slice(0, index).map(({ operation }) => operation) }
}
