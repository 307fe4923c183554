import { parseBoolean, parseDuration, trimFloatNoise } from 'hearsay-common'
import { isMap, isScalar, isSeq, type YAMLMap } from 'yaml'

/** Thrown for an invalid value. The caller adds the file name and line number to the message. */
export class InvalidValueError extends Error {}

/** A lazily generated list of values. Its length is known in advance. */
export interface ValueSource {
  readonly size: number
  /** Generates the values. @throws InvalidValueError */
  values(): number[]
}

/**
 * Parses an axis: either a list, or evenly spaced values given as `{ from, to, steps }`.
 *
 * @throws InvalidValueError
 */
export function readAxis(node: unknown, name: string): ValueSource {
  if (isMap(node)) return spaced(node, name)
  if (!isSeq(node))
    throw new InvalidValueError('must be a list, or {from, to, steps}; a single value belongs under "fixed"')
  return listed(node.items, (item) => readNumber(item, name))
}

/** Parses a list of seeds. A single number N means the seeds 1 to N. @throws InvalidValueError */
export function readSeeds(node: unknown): ValueSource {
  if (isSeq(node)) return listed(node.items, (item) => readCount(item, 0, 'must be whole numbers from 0'))
  const size = readCount(node, 1, 'must be a number of seeds or a list of seeds')
  return { size, values: () => Array.from({ length: size }, (_, i) => i + 1) }
}

/**
 * Parses the value of a parameter. A boolean, such as `true` or `no`, is read as 1 or 0. A parameter whose name ends in
 * `Ms` also takes a duration. @throws InvalidValueError
 */
export function readNumber(node: unknown, name: string): number {
  let value = isScalar(node) ? node.value : undefined
  if (typeof value === 'string') value = name.endsWith('Ms') ? parseDuration(value, 'ms') : parseBoolean(value)
  if (typeof value === 'boolean') return value ? 1 : 0
  if (typeof value === 'number' && Number.isFinite(value)) return value
  throw new InvalidValueError('must be a number')
}

function listed(items: readonly unknown[], read: (item: unknown) => number): ValueSource {
  if (items.length === 0) throw new InvalidValueError('must not be empty')
  return { size: items.length, values: () => distinct(items.map(read)) }
}

const STEP_KEYS = ['from', 'to', 'steps']

function spaced(node: YAMLMap, name: string): ValueSource {
  const keys = node.items.map(({ key }) => String(isScalar(key) ? key.value : key))
  if (keys.length !== STEP_KEYS.length || STEP_KEYS.some((key) => !keys.includes(key))) {
    throw new InvalidValueError('must have exactly the keys from, to and steps')
  }
  const from = readNumber(node.get('from', true), name)
  const to = readNumber(node.get('to', true), name)
  const size = readCount(node.get('steps', true), 2, 'needs a whole number of at least 2 steps')
  const at = (i: number): number => trimFloatNoise(from + ((to - from) * i) / (size - 1))
  return { size, values: () => distinct(Array.from({ length: size }, (_, i) => at(i))) }
}

function readCount(node: unknown, min: number, label: string): number {
  const value = isScalar(node) ? node.value : undefined
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= min) return value
  throw new InvalidValueError(label)
}

function distinct(values: number[]): number[] {
  const seen = new Set<number>()
  for (const value of values) {
    if (seen.has(value)) throw new InvalidValueError(`contains ${value} twice`)
    seen.add(value)
  }
  return values
}
