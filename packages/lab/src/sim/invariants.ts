import { atLeast } from 'hearsay-common'
import type { Invariant, InvariantKind } from 'hearsay/unstable'

/**
 * Creates an invariant that requires `predicate` to be true at every check.
 *
 * @param everyMs - The check interval in virtual milliseconds. By default, the check runs after every simulation step
 *   in which a node emitted an event.
 */
export function always<S>(name: string, predicate: (sim: S) => boolean, everyMs?: number): Invariant<S> {
  return invariant('always', name, (sim) => (predicate(sim) ? undefined : 'the condition is false'), everyMs)
}

/** Creates an invariant that requires `predicate` to be false at every check. See {@link always} for `everyMs`. */
export function never<S>(name: string, predicate: (sim: S) => boolean, everyMs?: number): Invariant<S> {
  return invariant('never', name, (sim) => (predicate(sim) ? 'the forbidden condition occurred' : undefined), everyMs)
}

/** A deadline in virtual milliseconds: absolute, or relative to the time at which the faults are healed. */
export type Deadline = number | { readonly healedAtMs: number; readonly withinMs: number }

/**
 * Creates an invariant that requires `predicate` to be true at least once by a deadline. If `deadline.healedAtMs` is
 * set, checking starts at that time. If the run ends before the deadline, no violation is reported. Several simulations
 * can share the invariant.
 *
 * @param everyMs - The check interval, in virtual milliseconds. The interval also limits the timing precision. Default:
 *   10.
 * @throws {RangeError} If the deadline is negative or not finite.
 */
export function eventually<S extends { readonly now: number }>(
  name: string,
  predicate: (sim: S) => boolean,
  deadline: Deadline,
  everyMs = 10,
): Invariant<S> {
  const { healedAtMs, withinMs } = typeof deadline === 'number' ? { healedAtMs: 0, withinMs: deadline } : deadline
  const fromMs = atLeast(healedAtMs, 0, 'healedAtMs')
  const deadlineMs = fromMs + atLeast(withinMs, 0, 'withinMs')
  const satisfied = new WeakSet<S>()
  const check = (sim: S): string | undefined => {
    if (sim.now < fromMs || satisfied.has(sim)) return undefined
    if (predicate(sim)) satisfied.add(sim)
    else if (sim.now >= deadlineMs) return `the condition was not met by ${deadlineMs} ms`
    return undefined
  }
  return { name, kind: 'eventually', check, everyMs }
}

/**
 * Creates an invariant: `predicate` must be true at least once in the run. Use it to confirm that a scenario was
 * exercised. `Simulation.finish()` reports a violation. If several simulations share the invariant, each must satisfy
 * it separately.
 */
export function sometimes<S extends object>(
  name: string,
  predicate: (sim: S) => boolean,
  everyMs?: number,
): Invariant<S> {
  const happened = new WeakSet<S>()
  const poll = (sim: S): undefined => {
    if (!happened.has(sim) && predicate(sim)) happened.add(sim)
    return undefined
  }
  const atEnd = (sim: S): string | undefined => {
    poll(sim)
    return happened.has(sim) ? undefined : 'the condition never occurred'
  }
  return { ...invariant('sometimes', name, poll, everyMs), atEnd }
}

function invariant<S>(
  kind: InvariantKind,
  name: string,
  check: (sim: S) => string | undefined,
  everyMs: number | undefined,
): Invariant<S> {
  return everyMs === undefined ? { name, kind, check } : { name, kind, check, everyMs }
}
