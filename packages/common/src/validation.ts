import { OptionError } from './error-classes.ts'
import { badOption, checkString, unknownOption } from './errors.ts'
import { utf8Length } from './utf8.ts'

/** @throws {HearsayError} `ERR_BAD_OPTION` unless the name is a well-formed string of 1 to `maxLength` characters. */
export function checkText(kind: string, name: string, maxLength: number): void {
  if (typeof name === 'string' && name.length >= 1 && name.length <= maxLength && !/\p{Surrogate}/u.test(name)) return
  throw badOption(`a ${kind} must be a well-formed string of 1 to ${maxLength} characters`)
}

/** @throws {OptionError} If an option has a name that is not in `known`. */
export function checkNames(owner: string, options: object, known: readonly string[]): void {
  for (const [name, value] of Object.entries(options)) {
    if (!known.includes(name)) throw unknownOption(owner, name, value, known)
  }
}

/** @throws {OptionError} If one of the options is set to a value of another type. */
export function checkTypes(owner: string, type: 'boolean' | 'function' | 'object', options: object): void {
  for (const [name, value] of Object.entries(options)) {
    if (value !== undefined && (typeof value !== type || value === null))
      throw new OptionError(owner, name, value, `of type ${type}`)
  }
}

/** @throws {OptionError} If an option exceeds what the wire format allows. */
export function checkAtMost<K extends string>(
  owner: string,
  options: Readonly<Record<NoInfer<K>, number>>,
  limits: Readonly<Record<K, number>>,
): void {
  for (const name of Object.keys(limits) as K[]) {
    if (options[name] > limits[name]) throw new OptionError(owner, name, options[name], `at most ${limits[name]}`)
  }
}

/**
 * Validates the name of a topic, CRDT, store or gauge.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION` unless it is 1 to 128 bytes of UTF-8.
 */
export function checkName(kind: string, name: string): void {
  const length = utf8Length(checkString(`a ${kind} name`, name))
  if (/\p{Surrogate}/u.test(name))
    throw badOption(`${kind} name contains half of a surrogate pair, which UTF-8 cannot encode`)
  if (length >= 1 && length <= 128) return
  throw badOption(`${kind} name is ${length} bytes, but must be 1 to 128`)
}

/**
 * Rejects the arguments of a plugin that has no options, which JavaScript would otherwise ignore.
 * @param target - The call that takes the options instead.
 */
export function checkNoOptions(plugin: string, given: readonly unknown[], target: string): void {
  if (given.length > 0) throw badOption(`${plugin}() takes no options: pass them to ${target}`)
}
