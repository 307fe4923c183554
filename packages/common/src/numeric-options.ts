import { OptionError } from './error-classes.ts'
import { unknownOption } from './errors.ts'
import type { Overrides } from './overrides.ts'

/** The valid range of a numeric option, inclusive at both ends. */
export interface NumberRange {
  readonly min: number
  readonly max: number
  readonly integer?: boolean
}

/** An object whose properties are all numbers. */
export type Numbers<T> = { readonly [K in keyof T]: number }

/**
 * Validates numeric options and merges them with their defaults.
 * @param owner - The component name used in error messages, such as "PhiAccrual".
 * @throws OptionError for the first invalid or unknown option
 */
export function resolveNumericOptions<T extends Numbers<T>>(
  owner: string,
  defaults: T,
  limits: { readonly [K in keyof T]: NumberRange },
  overrides: Overrides<T>,
): T {
  const entries = Object.entries(overrides).filter(([, value]) => value !== undefined)
  for (const [name, value] of entries) {
    if (!Object.hasOwn(limits, name)) throw unknownOption(owner, name, value, Object.keys(limits))
    checkNumber(owner, name, value, limits[name as keyof T])
  }
  return { ...defaults, ...Object.fromEntries(entries) }
}

function checkNumber(owner: string, name: string, value: unknown, { min, max, integer = false }: NumberRange): void {
  const isValid = typeof value === 'number' && value >= min && value <= max && (!integer || Number.isInteger(value))
  if (isValid) return
  throw new OptionError(owner, name, value, `${integer ? 'an integer' : 'a number'} from ${min} to ${max}`)
}
