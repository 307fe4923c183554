import {
  badOption,
  checkOptions,
  type Constraint,
  hasLoneSurrogate,
  HearsayError,
  isUint8Array,
  numbers,
  utf8Length,
} from 'hearsay-common'
import type { StrongGuard, StrongOperation, StrongRange, StrongTransaction } from './api.ts'

const MAX_KEY_BYTES = 4096
const MAX_STEPS = 128
const MAX_TRANSACTION_BYTES = 1_048_576

/** Returns whether a key is in a range. */
export function isInRange(key: string, range: StrongRange): boolean {
  return 'key' in range ? key === range.key : key.startsWith(range.prefix)
}

/** Returns the size of the range's key or prefix. @throws {HearsayError} `ERR_BAD_OPTION` or `ERR_TOO_LARGE` */
export function checkRange(range: StrongRange): number {
  const hasKey = isObject(range) && 'key' in range
  const text: unknown = isObject(range) && hasKey !== 'prefix' in range && Reflect.get(range, hasKey ? 'key' : 'prefix')
  if (typeof text !== 'string' || hasLoneSurrogate(text) || (hasKey && text === ''))
    throw badOption('expected either { key } with a well-formed string that is not empty, or { prefix }')
  const bytes = utf8Length(text)
  if (bytes <= MAX_KEY_BYTES) return bytes
  throw new HearsayError('ERR_TOO_LARGE', `a key has ${bytes} bytes, but the limit is ${MAX_KEY_BYTES}`)
}

/** @throws {HearsayError} `ERR_BAD_OPTION` or `ERR_TOO_LARGE` */
export function checkTransaction(transaction: StrongTransaction): void {
  checkOptions(transaction, { guards: 'array', operations: 'array' })
  const { guards = [], operations } = transaction
  if ((operations as unknown) === undefined) throw badOption('a transaction needs "operations"')
  if (Math.max(guards.length, operations.length) > MAX_STEPS)
    throw new HearsayError('ERR_TOO_LARGE', `a transaction can have at most ${MAX_STEPS} guards and operations each`)
  const bytes = [...Array.from(guards, checkGuard), ...Array.from(operations, checkOperation)].reduce(
    (a, b) => a + b,
    0,
  )
  if (bytes > MAX_TRANSACTION_BYTES)
    throw new HearsayError(
      'ERR_TOO_LARGE',
      `a transaction has ${bytes} bytes, but the limit is ${MAX_TRANSACTION_BYTES}`,
    )
  const writes = operations.filter(({ type }) => type !== 'get')
  for (const [at, put] of writes.entries()) {
    if (put.type === 'put' && writes.some((other, index) => index !== at && isInRange(put.key, other)))
      throw badOption(`a transaction that puts "${put.key}" cannot put it again or delete it`)
  }
}

/** @throws {HearsayError} `ERR_BAD_OPTION` */
export function checkRevision(name: string, revision: unknown): void {
  if (!Number.isSafeInteger(revision) || (revision as number) < 0)
    throw badOption(`${name} must be a revision: an integer from 0 to 2^53 - 1`)
}

/** @throws {HearsayError} `ERR_BAD_OPTION` */
export function checkLeaseId(id: string): void {
  if (typeof id !== 'string' || !/^[1-9]\d{0,18}$/.test(id) || BigInt(id) >> 63n > 0n)
    throw badOption('a lease id must be a string that grantLease() has returned')
}

/** The time to live of a lease, in milliseconds. */
export const LEASE_TTL: Constraint = numbers(1000, 604_800_000)

function checkGuard(guard: StrongGuard): number {
  const bytes = checkRange(guard)
  const names = Object.keys(guard).filter((name) => name !== 'key' && name !== 'prefix')
  const known = 'key' in guard ? ['modRevision', 'createRevision'] : ['maxModRevision']
  const [name = ''] = names
  if (names.length !== 1 || !known.includes(name))
    throw badOption('a guard must be { key, modRevision }, { key, createRevision } or { prefix, maxModRevision }')
  checkRevision(name, Reflect.get(guard, name))
  return bytes
}

function checkOperation(operation: StrongOperation): number {
  const bytes = checkRange(operation)
  if (operation.type === 'delete') return bytes
  if (operation.type === 'get') {
    const { keysOnly = false, limit = 1, after } = operation
    if (typeof keysOnly !== 'boolean' || !Number.isSafeInteger(limit) || limit < 1)
      throw badOption('"keysOnly" must be a boolean, and "limit" an integer above 0')
    if (after === undefined) return bytes
    const afterBytes = checkRange({ key: after })
    if ('prefix' in operation && isInRange(after, operation)) return bytes + afterBytes
    throw badOption('"after" must be a key that starts with "prefix"')
  }
  if ((operation.type as unknown) !== 'put' || !('key' in operation) || !isUint8Array(operation.value))
    throw badOption('an operation must have the type "get" or "delete", or "put" with a key and a Uint8Array as value')
  if (operation.lease !== undefined) checkLeaseId(operation.lease)
  return bytes + operation.value.length
}

function isObject(value: unknown): boolean {
  return typeof value === 'object' && value !== null
}
