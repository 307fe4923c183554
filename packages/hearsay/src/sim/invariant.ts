/** The kind of an invariant. A violation is identified by its invariant's kind and name. */
export type InvariantKind = 'always' | 'never' | 'eventually' | 'sometimes'

/** A property that must hold during a run, or by the end of the run. `S` is the simulation type. */
export interface Invariant<S> {
  /** The invariant's name. Keep it stable, because violations are identified by this name. */
  readonly name: string
  /** The kind of invariant. Default: `'always'`. */
  readonly kind?: InvariantKind
  /**
   * Returns a description of the violation, or undefined if the check passes. Must have no side effects on the
   * simulation.
   */
  check(sim: S): string | undefined
  /**
   * Checks the invariant when `Simulation.finish()` is called. Returns a description of the violation, or undefined.
   */
  atEnd?(sim: S): string | undefined
  /**
   * The time between checks, in virtual milliseconds. By default, the check runs whenever a node has emitted an event.
   */
  readonly everyMs?: number
}

/**
 * Returns the `kind/name` string that identifies violations of an invariant.
 *
 * @example
 * fingerprintOf({ kind: 'never', name: 'split brain' }) // 'never/split brain'
 */
export function fingerprintOf(invariant: { readonly name: string; readonly kind?: InvariantKind }): string {
  return `${invariant.kind ?? 'always'}/${invariant.name}`
}

/**
 * Thrown when an invariant is violated. Use the error's seed and time to replay the violation.
 *
 * @example
 * try {
 *   sim.run(60_000)
 * } catch (error) {
 *   if (!(error instanceof InvariantError)) throw error
 *   console.error(`${error.invariant} failed at ${error.at} ms with seed ${error.seed}`)
 * }
 */
export class InvariantError extends Error {
  override readonly name: string = 'InvariantError'
  /** The invariant's name. */
  readonly invariant: string
  /** The description that the check returned. */
  readonly detail: string
  /** The virtual time of the violation, in milliseconds. */
  readonly at: number
  readonly seed: number
  /** Identifies the invariant. All violations of one invariant have the same fingerprint. */
  readonly fingerprint: string

  constructor(
    invariant: { readonly name: string; readonly kind?: InvariantKind },
    detail: string,
    at: number,
    seed: number,
  ) {
    super(`${invariant.name}: ${detail} (at ${at} ms, seed ${seed})`)
    this.invariant = invariant.name
    this.fingerprint = fingerprintOf(invariant)
    this.detail = detail
    this.at = at
    this.seed = seed
  }
}
