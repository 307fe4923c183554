import { HearsayError } from './error-classes.ts'
import { badOption, checkString } from './errors.ts'
import { didYouMean } from './nearest.ts'
import type { Overrides } from './overrides.ts'
import { decodeUtf8, encodeUtf8, hasLoneSurrogate, utf8Length } from './utf8.ts'

/** The longest delay that a timer supports, about 24 days. */
export const MAX_DELAY_MS = 0x7fffffff
/** The default upper limit for options that are counts: 2^30. */
export const MAX_COUNT = 0x40000000
const MAX_QUOTED_LENGTH = 80

/** Maps option names from other libraries to hearsay's names, for "did you mean" hints. */
const SYNONYMS: Readonly<Record<string, string>> = { seed: 'join', seeds: 'join', peers: 'join' }

/** A JavaScript type. `object` excludes `null` and arrays. */
export type TypeName = 'string' | 'number' | 'boolean' | 'object' | 'array' | 'function'

/** A condition on a value. */
export interface Constraint {
  /** Describes the valid values. It completes the error message "…, but must be <expected>". */
  readonly expected: string
  test(value: unknown): boolean
}

/** Describes the values that an option accepts: a JavaScript type, a constraint, or a list of alternatives. */
export type Rule = TypeName | Constraint | readonly (TypeName | Constraint)[]

/** A rule for each option. */
export type Rules<Options> = Readonly<Record<keyof Options, Rule>>

/** Maps each option to its default value and its validation rule. */
export type OptionTable<Options> = { readonly [K in keyof Options]-?: readonly [fallback: Options[K], rule: Rule] }

/** A constraint for a range of numbers. The `expected` text is formatted only when an error needs it. */
class Range implements Constraint {
  readonly #min: number
  readonly #max: number
  readonly #isInteger: boolean

  constructor(min: number, max: number, isInteger: boolean) {
    this.#min = min
    this.#max = max
    this.#isInteger = isInteger
  }

  get expected(): string {
    const bounds = this.#max === Infinity ? `of at least ${this.#min}` : `from ${this.#min} to ${this.#max}`
    return `${this.#isInteger ? 'an integer' : 'a number'} ${bounds}`
  }

  test(value: unknown): boolean {
    if (typeof value !== 'number' || (this.#isInteger && !Number.isInteger(value))) return false
    return value >= this.#min && value <= this.#max
  }
}

/**
 * Accepts the numbers from `min` to `max`, inclusive.
 *
 * @example
 * checkValue('loss', 0.1, numbers(0, 1))
 */
export function numbers(min: number, max: number = Infinity): Constraint {
  return new Range(min, max, false)
}

/**
 * Accepts the integers from `min` to `max`, inclusive.
 *
 * @example
 * checkValue('fanout', 3, integers(1))
 */
export function integers(min: number, max: number = Infinity): Constraint {
  return new Range(min, max, true)
}

/** Accepts the numbers above 0, up to `max`. */
export function positiveNumbers(max: number = Infinity): Constraint {
  const expected = `a number above 0${max === Infinity ? '' : ` and at most ${max}`}`
  return { expected, test: (value) => typeof value === 'number' && value > 0 && value <= max }
}

/**
 * Accepts exactly the given values.
 *
 * @example
 * checkValue('mode', 'push', choices('push', 'pull'))
 */
export function choices(...values: readonly unknown[]): Constraint {
  const expected = values.length === 1 ? String(values[0]) : `one of ${values.join(', ')}`
  return { expected, test: (value) => values.includes(value) }
}

/** Accepts the strings that match a pattern. */
export function matching(pattern: RegExp, expected: string): Constraint {
  return { expected, test: (value) => typeof value === 'string' && pattern.test(value) }
}

/** Accepts an object that has all of `methods`. Unlike `instanceof`, it accepts objects from another realm. */
export function withMethods(expected: string, ...methods: readonly string[]): Constraint {
  return { expected, test: (value) => methods.every((name) => typeof Reflect.get(Object(value), name) === 'function') }
}

/**
 * Returns rules that require each option to have the same type as its default.
 *
 * @example
 * checkOptions({ fanout: 4 }, typesOf({ fanout: 3 }))
 */
export function typesOf<Options extends object>(defaults: Options): Rules<Options> {
  return Object.fromEntries(Object.entries(defaults).map(([name, value]) => [name, typeof value])) as Rules<Options>
}

/** A period or a time to live: from 1 ms to about 24 days. */
export const DURATION: Constraint = numbers(1, MAX_DELAY_MS)
/** Like {@link DURATION}, but may be 0. */
export const DELAY: Constraint = numbers(0, MAX_DELAY_MS)
/** The timeout of a call, in milliseconds. */
export const TIMEOUT: Constraint = positiveNumbers(MAX_DELAY_MS)
/** The constraint for options that limit a count or a size: an integer from 1 to 2^30. */
export const COUNT: Constraint = integers(1, MAX_COUNT)
/** An `AbortSignal`. */
export const SIGNAL: Constraint = withMethods(
  'an AbortSignal, such as controller.signal',
  'addEventListener',
  'removeEventListener',
)
/** An array of strings. */
export const STRINGS: Constraint = {
  expected: 'an array of strings',
  test: (value) => Array.isArray(value) && Array.from(value).every((item) => typeof item === 'string'),
}
/** An object of strings, such as a node's tags. */
export const STRING_RECORD: Constraint = {
  expected: 'an object of strings, such as { role: "web" }',
  test: (value) => typeOf(value) === 'object' && STRINGS.test(Object.values(value as object)),
}
/** The validation rules for `signal` and `timeoutMs`. Every call that waits accepts these two options. */
export const WAIT_RULES: Rules<{ signal: unknown; timeoutMs: unknown }> = { signal: SIGNAL, timeoutMs: TIMEOUT }

/**
 * Rejects unknown options and invalid values, and returns the options. An option that is `undefined` counts as absent.
 *
 * @param owner - A prefix for option names in error messages, such as `swim` in `swim.probeIntervalMs`.
 * @throws {HearsayError} `ERR_BAD_OPTION`
 * @example
 * const { fanout } = checkOptions({ fanout: 4 }, { fanout: COUNT }, 'scores')
 */
export function checkOptions<Options extends object>(options: Options, rules: Rules<Options>, owner = ''): Options {
  if (typeOf(options) !== 'object')
    throw badOption(`the options must be an object with some of: ${Object.keys(rules).join(', ')}`)
  for (const name of Object.keys(options)) {
    const value: unknown = options[name as keyof Options]
    const path = owner === '' ? name : `${owner}.${name}`
    if (!Object.hasOwn(rules, name)) throw badOption(describeUnknown(owner, name, Object.keys(rules)), path)
    if (value !== undefined) checkValue(path, value, rules[name as keyof Options])
  }
  return options
}

/**
 * Like {@link checkOptions}, but also applies the defaults.
 * @throws {HearsayError} `ERR_BAD_OPTION`
 * @example
 * const { periodMs } = resolveOptions<{ periodMs: number }>('scores', {}, { periodMs: [200, DURATION] })
 */
export function resolveOptions<Options extends object>(
  owner: string,
  overrides: Overrides<NoInfer<Options>>,
  table: OptionTable<NoInfer<Options>>,
): Options {
  const options: Record<string, unknown> = {}
  const rules: Record<string, Rule> = {}
  for (const [name, entry] of Object.entries<readonly [unknown, Rule]>(table)) [options[name], rules[name]] = entry
  return withDefaults(options, checkOptions(overrides as typeof options, rules, owner)) as Options
}

/** Returns the defaults merged with the overrides. Overrides that are `undefined` are ignored. */
export function withDefaults<Options extends object>(defaults: Options, overrides: Overrides<Options>): Options {
  return { ...defaults, ...Object.fromEntries(Object.entries(overrides).filter(([, value]) => value !== undefined)) }
}

/**
 * Validates one option or argument and returns it.
 * @throws {HearsayError} `ERR_BAD_OPTION` if it is invalid or absent.
 * @example
 * const limit = checkValue('limit', 'none', [COUNT, choices('none')])
 */
export function checkValue<T>(path: string, value: T, rule: Rule): T {
  if (obeys(value, rule)) return value
  const accepted = (Array.isArray(rule) ? rule : [rule]) as readonly (TypeName | Constraint)[]
  const expected = accepted.map((one) => (typeof one === 'string' ? withArticle(one) : one.expected)).join(' or ')
  // A string in the place of another type may be a misplaced secret, so it is not quoted.
  if (typeof value === 'string' && accepted.every((one) => typeof one === 'string'))
    throw badOption(`${path} is a string, but must be ${expected}`, path)
  throw invalidOption(path, value, expected)
}

function obeys(value: unknown, rule: Rule): boolean {
  if (typeof rule === 'string') return rule === typeOf(value)
  if (!Array.isArray(rule)) return (rule as Constraint).test(value)
  for (const alternative of rule as readonly Rule[]) if (obeys(value, alternative)) return true
  return false
}

/**
 * Creates the error for an invalid option, as in `swim.gossipNodes is 1.5, but must be an integer`.
 *
 * @example
 * const { message } = invalidOption('scores.fanout', 3, 'an even number')
 */
export function invalidOption(path: string, value: unknown, expected: string): HearsayError {
  return badOption(`${path} is ${describeValue(value)}, but must be ${expected}`, path)
}

/**
 * Validates the name of a topic, store or similar resource.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION` unless the name has 1 to `maxBytes` bytes of UTF-8.
 * @example
 * const name = checkName('scoreboard', 'weekly')
 */
export function checkName(kind: string, name: string, maxBytes = 128): string {
  const length = utf8Length(checkString(`a ${kind} name`, name))
  if (hasLoneSurrogate(name))
    throw badOption(`${kind} name contains half of a surrogate pair, which UTF-8 cannot encode`)
  if (length >= 1 && length <= maxBytes) return name
  throw badOption(`${kind} name is ${length} bytes, but must be 1 to ${maxBytes}`)
}

/**
 * Validates a name or a tag that Go peers may share. Lone surrogates are accepted only if they stand for such a peer's
 * invalid bytes.
 *
 * @internal
 * @throws {HearsayError} `ERR_BAD_OPTION` if other members would receive another text.
 */
export function checkEncodable(what: string, text: string): string {
  if (!hasLoneSurrogate(checkString(what, text)) || decodeUtf8(encodeUtf8(text)) === text) return text
  throw badOption(`${what} contains half of a surrogate pair, which UTF-8 cannot encode: call toWellFormed() on it`)
}

/**
 * Validates a short text. Unlike {@link checkName}, it limits the number of characters.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION` unless the text is a well-formed string of 1 to `maxLength` characters.
 * @example
 * checkText('reason', 'maintenance', 200)
 */
export function checkText(kind: string, text: string, maxLength: number): void {
  if (typeof text === 'string' && text.length >= 1 && text.length <= maxLength && !hasLoneSurrogate(text)) return
  throw badOption(`a ${kind} must be a well-formed string of 1 to ${maxLength} characters`)
}

/**
 * Throws if arguments were passed to a plugin that has no options. Without this check, the arguments would be silently
 * ignored.
 * @param target - The call where the options belong. The error message suggests this call.
 */
export function checkNoOptions(plugin: string, given: readonly unknown[], target: string): void {
  if (given.length > 0) throw badOption(`${plugin}() takes no options: pass them to ${target}`)
}

function describeUnknown(owner: string, name: string, known: readonly string[]): string {
  const hint = didYouMean(known.find((option) => option === SYNONYMS[name]) ?? name, known, '.')
  const kind = owner === '' ? 'option' : `${owner} option`
  return `unknown ${kind} "${name}"${hint} Valid names: ${known.join(', ')}`
}

function describeValue(value: unknown): string {
  if (typeof value === 'string')
    return JSON.stringify(value.length > MAX_QUOTED_LENGTH ? `${value.slice(0, MAX_QUOTED_LENGTH)}…` : value)
  const type = typeOf(value)
  return ['number', 'boolean', 'undefined', 'null'].includes(type) ? String(value) : withArticle(type)
}

function typeOf(value: unknown): string {
  return value === null ? 'null' : Array.isArray(value) ? 'array' : typeof value
}

function withArticle(type: string): string {
  return `${/^[ao]/.test(type) ? 'an' : 'a'} ${type}`
}
