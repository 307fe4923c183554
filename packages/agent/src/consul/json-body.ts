import { errorMessage, parseGoDuration } from 'hearsay-common'
import { ConsulError, type ConsulRequest } from './route.ts'
import { checkBodyScope } from './scopes.ts'

/** Parses a request's body as a JSON object, whatever its `Content-Type` says. @throws ConsulError 400 */
export function jsonBody({ body }: Pick<ConsulRequest, 'body'>): JsonFields {
  if (body.length === 0) throw decodeError('EOF')
  let value: unknown
  try {
    value = JSON.parse(body.toString())
  } catch (error) {
    throw decodeError(errorMessage(error))
  }
  const fields = new JsonFields(value)
  checkBodyScope(value)
  return fields
}

/**
 * Reads a JSON object as Go does: names are not case-sensitive, unknown fields are ignored, and `null` is the same as a
 * missing field. Each method returns undefined for a missing field, and throws a 400 `ConsulError` for a wrong type.
 */
export class JsonFields {
  /** The object as it was sent. */
  readonly value: unknown
  readonly #fields: ReadonlyMap<string, unknown>
  readonly #prefix: string

  /** @param path - The position of the object in the body, for error messages. */
  constructor(value: unknown, path = '') {
    if (value !== null && !isObject(value)) throw decodeError(`${path || 'the body'} must be a JSON object`)
    this.value = value
    this.#fields = new Map(Object.entries(value ?? {}).map(([name, field]) => [name.toLowerCase(), field]))
    this.#prefix = path === '' ? '' : `${path}.`
  }

  /** Returns a field of any type. */
  raw(name: string): unknown {
    return this.#fields.get(name.toLowerCase()) ?? undefined
  }

  string(name: string): string | undefined {
    return this.#read(name, 'a string', isString)
  }

  boolean(name: string): boolean | undefined {
    return this.#read(name, 'true or false', (value) => typeof value === 'boolean')
  }

  integer(name: string): number | undefined {
    return this.#read(name, 'an integer', Number.isSafeInteger)
  }

  /** Reads a Go duration or a number of nanoseconds, and returns milliseconds. */
  duration(name: string): number | undefined {
    const value = this.raw(name)
    if (value === undefined || value === '') return undefined
    const ms = typeof value === 'number' ? value / 1e6 : isString(value) ? parseGoDuration(value) : undefined
    if (ms === undefined || !Number.isFinite(ms))
      throw decodeError(`${this.#prefix}${name} must be a duration such as "10s"`)
    return ms
  }

  strings(name: string): string[] | undefined {
    return this.#read(name, 'an array of strings', (value) => Array.isArray(value) && value.every(isString))
  }

  /** Reads a map, such as `Meta`. The case of its keys is preserved. */
  stringMap(name: string): Record<string, string> | undefined {
    return this.#read(name, 'an object of strings', (value) => isObject(value) && Object.values(value).every(isString))
  }

  object(name: string): JsonFields | undefined {
    const value = this.raw(name)
    return value === undefined ? undefined : new JsonFields(value, this.#prefix + name)
  }

  objects(name: string): JsonFields[] | undefined {
    const items = this.#read<unknown[]>(name, 'an array', Array.isArray)
    return items?.map((item, index) => new JsonFields(item, `${this.#prefix}${name}[${index}]`))
  }

  /** Reads a map of objects, such as a service's `TaggedAddresses`. The case of the map's keys is preserved. */
  objectMap(name: string): [key: string, value: JsonFields][] | undefined {
    const map = this.#read<object>(name, 'an object', isObject)
    return map && Object.entries(map).map(([key, item]) => [key, new JsonFields(item, `${this.#prefix}${name}.${key}`)])
  }

  #read<T>(name: string, expected: string, isValid: (value: unknown) => boolean): T | undefined {
    const value = this.raw(name)
    if (value === undefined || isValid(value)) return value as T | undefined
    throw decodeError(`${this.#prefix}${name} must be ${expected}`)
  }
}

function isString(value: unknown): value is string {
  return typeof value === 'string'
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

function decodeError(reason: string): ConsulError {
  return new ConsulError(400, `Request decode failed: ${reason}`)
}
