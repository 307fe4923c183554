import { HearsayError } from './error-classes.ts'
import { badOption } from './errors.ts'
import { nearest } from './nearest.ts'

/** Names that other libraries use for an option. Edit distance alone would suggest an unrelated one. */
const SYNONYMS: ReadonlyMap<string, string> = new Map([
  ['seed', 'join'],
  ['seeds', 'join'],
  ['peers', 'join'],
])

const MAX_DELAY_MS = 0x7fffffff

type TypeName = 'string' | 'number' | 'boolean' | 'object' | 'array' | 'function'

/** The JavaScript types that each option accepts. */
export type OptionTypes<Options> = Readonly<Record<keyof Options, readonly TypeName[]>>

/**
 * Rejects the mistakes that the compiler cannot catch in untyped code: unknown names and values of the wrong type.
 * An option that is `undefined` counts as absent.
 * @throws {HearsayError} `ERR_BAD_OPTION`
 */
export function checkOptionTypes<Options extends object>(options: Options, types: OptionTypes<Options>): void {
  if (typeof options !== 'object' || (options as unknown) === null || Array.isArray(options))
    throw badOption(`the options must be an object with some of: ${Object.keys(types).join(', ')}`)
  for (const [name, value] of Object.entries(options) as [string, unknown][]) {
    if (!Object.hasOwn(types, name))
      throw new HearsayError('ERR_BAD_OPTION', unknownNameMessage('option', name, Object.keys(types)))
    const accepted = types[name as keyof Options]
    const actual = value === null ? 'null' : Array.isArray(value) ? 'array' : typeof value
    if (actual !== 'undefined' && !accepted.includes(actual as TypeName))
      throw badOption(`option "${name}" must be of type ${accepted.join(' or ')}, got ${actual}`)
    if (name === 'signal' && value !== undefined && !isAbortSignal(value as object))
      throw badOption('option "signal" must be an AbortSignal, such as controller.signal')
  }
}

/** Checks options that consist of only a `signal`. @throws {HearsayError} `ERR_BAD_OPTION` */
export function checkSignalOption<Options extends { readonly signal?: object | undefined }>(options: Options): Options {
  checkOptionTypes<Pick<Options, 'signal'>>(options, { signal: ['object'] })
  return options
}

/** @throws {HearsayError} `ERR_BAD_OPTION` unless the delay is absent, or above 0 and within the range of a timer. */
export function checkDelay(name: string, delayMs = 1): void {
  if (!(delayMs > 0 && delayMs <= MAX_DELAY_MS))
    throw badOption(`${name} is ${delayMs}, but must be above 0 and at most ${MAX_DELAY_MS}`)
}

/** Not `instanceof`, which fails for a signal from another realm. */
function isAbortSignal(value: object): boolean {
  return ['addEventListener', 'removeEventListener'].every((method) => typeof Reflect.get(value, method) === 'function')
}

/** Describes an unknown name, with a suggestion and the valid names. */
export function unknownNameMessage(kind: string, name: string, known: readonly string[]): string {
  const suggestion = known.find((option) => option === SYNONYMS.get(name)) ?? nearest(name, known)
  return `unknown ${kind} "${name}"; did you mean "${suggestion}"? Valid names: ${known.join(', ')}`
}
