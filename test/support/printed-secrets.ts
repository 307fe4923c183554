import { inspect, type InspectOptions } from 'node:util'
import { pino } from 'pino'

/** The depth is limited, because `inspect()` prints an object once for each path to it. `reachable()` has no limit. */
const EVERYTHING: InspectOptions = { depth: 6, maxArrayLength: null, maxStringLength: null, breakLength: Infinity }

/** The ways in which applications print an object. */
export const PRINTERS: Readonly<Record<string, (value: unknown) => string>> = {
  'JSON.stringify': (value) => JSON.stringify(value) ?? '',
  inspect: (value) => inspect(value, EVERYTHING),
  'console.dir': (value) => inspect(value, { ...EVERYTHING, customInspect: false }),
  'inspect with getters': (value) => inspect(value, { ...EVERYTHING, depth: 4, showHidden: true, getters: true }),
  pino(value) {
    const lines: string[] = []
    pino({}, { write: (line) => lines.push(line) }).info({ value, err: value })
    return lines.join('')
  },
}

/** Returns the spellings of a secret, without whitespace. */
function spellings(secret: string | Uint8Array): string[] {
  const bytes = Buffer.from(secret)
  const texts = (['hex', 'base64', 'base64url', 'latin1'] as const).map((encoding) => bytes.toString(encoding))
  return [...texts.map((text) => text.replace(/=+$/, '')), bytes.join(',')].map(compact)
}

/** Removes whitespace, and the indexes with which JSON prints a `Uint8Array`. */
function compact(text: string): string {
  return text.replaceAll(/\s|"\d+":/g, '')
}

/** Finds secrets in objects. */
export class SecretFinder {
  readonly #spellings: readonly (readonly [name: string, spelling: string])[]

  constructor(secrets: Readonly<Record<string, string | Uint8Array>>) {
    this.#spellings = Object.entries(secrets).flatMap(([name, secret]) =>
      spellings(secret).map((spelling) => [name, spelling] as const),
    )
  }

  /** Describes each printer that reveals a secret of one of `objects`. */
  printed(objects: Readonly<Record<string, unknown>>): string[] {
    return Object.entries(objects).flatMap(([name, value]) =>
      Object.entries(PRINTERS).flatMap(([printer, print]) => {
        try {
          return this.#secretsIn(print(value)).map((secret) => `${printer}(${name}): ${secret}`)
        } catch {
          return [] // a circular object is not printed
        }
      }),
    )
  }

  /**
   * Describes each path to a secret. It follows every property, getter, entry and settled promise to any depth, and
   * ignores `toJSON()` and custom inspection, as `console.dir()` does. It visits an object only once, unlike a printer.
   */
  async reachable(objects: Readonly<Record<string, unknown>>): Promise<string[]> {
    const found: string[] = []
    const seen = new Set<unknown>()
    const queue = Object.entries(objects)
    for (const [path, value] of queue) {
      if (seen.has(value)) continue
      if (seen.add(value).size > 200_000)
        throw new Error(`getters return new objects without end, such as ${path.slice(0, 300)}`)
      const isBytes = ArrayBuffer.isView(value)
      if (isBytes || typeof value === 'string') {
        const text = isBytes ? Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('latin1') : value
        found.push(...this.#secretsIn(text).map((secret) => `${path}: ${secret}`))
      } else if (value instanceof Promise)
        queue.push([`${path}.then`, await Promise.race([value, Promise.resolve()]).catch((error: unknown) => error)])
      else if (Object(value) === value)
        for (const [key, child] of childrenOf(value as object)) queue.push([`${path}.${key}`, child])
    }
    return found
  }

  #secretsIn(text: string): string[] {
    const compacted = compact(text)
    return [...new Set(this.#spellings.filter(([, spelling]) => compacted.includes(spelling)).map(([name]) => name))]
  }
}

function* childrenOf(value: object): Generator<[key: string, child: unknown]> {
  if (value instanceof Map || value instanceof Set) yield ['entries', [...value]]
  if (value instanceof WeakMap) yield ['entries', inspect(value, { ...EVERYTHING, depth: 4, showHidden: true })]
  for (let owner: object | null = value; owner !== null; owner = Reflect.getPrototypeOf(owner)) {
    for (const key of Reflect.ownKeys(owner)) {
      const isInherited = owner !== value && Reflect.getOwnPropertyDescriptor(owner, key)?.get === undefined
      if (isInherited || key === '__proto__' || key === 'prototype') continue
      try {
        yield [String(key), Reflect.get(value, key)]
      } catch (error) {
        yield [String(key), error]
      }
    }
  }
}
