/** A numeric task parameter. Boolean parameters use 0 and 1. */
export interface ParameterSpec {
  readonly default: number
  readonly min: number
  readonly max: number
  /** Whether the value must be an integer. */
  readonly integer?: boolean
  /** A one-line description. */
  readonly description: string
}

/** Parameter values by name. */
export type Parameters = Readonly<Record<string, number>>

/** Results by name. `null` means that the measured event did not occur. For example, a crash was never detected. */
export type Results = Readonly<Record<string, number | null>>

/**
 * A measurement that a sweep runs at every point. The same parameters and seed give the same results on every machine.
 */
export interface SweepTask<Name extends string = string> {
  /** The task's name, in kebab-case. */
  readonly name: string
  /** A one-line description. */
  readonly description: string
  readonly parameters: Readonly<Record<Name, ParameterSpec>>
  /** A description of each result, by name. */
  readonly results: Readonly<Record<string, string>>
  /** Runs the measurement, with all parameters set. See {@link measure}. */
  run(parameters: Readonly<Record<Name, number>>, seed: number): Results | Promise<Results>
}

/** Returns why a value is invalid, or `undefined` if it is valid. */
export function validateValue(value: number, { min, max, integer }: ParameterSpec): string | undefined {
  const fits = value >= min && value <= max && (integer !== true || Number.isInteger(value))
  return fits ? undefined : `must be a ${integer === true ? 'whole ' : ''}number from ${min} to ${max}`
}

/** Returns all of a task's parameters: the defaults, with `overrides` applied. */
export function withDefaults(task: SweepTask, overrides: Parameters): Parameters {
  return Object.fromEntries(
    Object.entries(task.parameters).map(([name, spec]) => [name, overrides[name] ?? spec.default]),
  )
}

/**
 * Runs a task once.
 *
 * @throws Error if the task fails or returns a non-finite number.
 */
export async function measure(task: SweepTask, overrides: Parameters, seed: number): Promise<Results> {
  const results = await task.run(withDefaults(task, overrides), seed)
  const invalid = Object.entries(results).find(([, value]) => value !== null && !Number.isFinite(value))
  if (invalid !== undefined) throw new Error(`${task.name} gave ${invalid[0]} = ${invalid[1]}`)
  return results
}
