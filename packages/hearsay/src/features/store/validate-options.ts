import {
  badOption,
  checkName,
  checkOptions,
  checkString,
  checkValue,
  choices,
  type Constraint,
  HearsayError,
  integers,
  invalidOption,
  matching,
  type Rules,
  SIGNAL,
  typesOf,
  WAIT_RULES,
  withMethods,
} from 'hearsay-common'
import { bindContext } from 'hearsay-common/io'
import { type Codec, CODEC, codecNameOf, resolveCodec } from '../../plugin-api/codec.ts'
import { type PartitionPolicy, POLICY } from '../partition/index.ts'
import { STORE_DEFAULTS, type StoreOptions, storeOptions } from './protocol/replica/options.ts'
import type { ConflictPolicy, OpenStoreOptions, StoredWrite, StoredWriteOptions, WriteAckOptions } from './store-api.ts'

/** Validated store options, with defaults applied. */
export interface ValidatedStoreOptions<T> extends Pick<OpenStoreOptions, 'signal'> {
  readonly codec: Codec<T>
  /** The name of the built-in codec, or undefined for a custom codec. */
  readonly codecName: string | undefined
  readonly policy: PartitionPolicy
  readonly conflicts: Readonly<Record<string, ConflictPolicy<T>>>
  readonly priorities: Readonly<Record<string, number>>
  readonly settings: StoreOptions
  /** Whether the store is kept in the node's data directory, if it has one. */
  readonly isInDataDir: boolean
}

/**
 * Validates the name and options passed to `node.store`.
 * @param partition - The node's partition detector, if the `partition` option is set.
 * @throws {HearsayError} `ERR_BAD_OPTION` or `ERR_ABORTED`.
 */
export function validateStoreOptions<T>(
  name: string,
  options: OpenStoreOptions<T>,
  partition: object | undefined,
): ValidatedStoreOptions<T> {
  checkName('store', name)
  checkOptions(options, OPEN_RULES)
  const { durable, codec = 'bytes', conflicts = {}, priorities = {}, policy = 'serve', signal, ...settings } = options
  if (signal?.aborted === true)
    throw new HearsayError('ERR_ABORTED', `cannot open store "${name}": the signal is already aborted`)
  if (policy !== 'serve' && partition === undefined)
    throw badOption(
      'this policy requires partition detection: set the node option "partition", for example { expected: 5 }',
    )
  for (const [prefix, conflict] of Object.entries(conflicts))
    checkValue(`conflicts["${prefix}"]`, conflict, [choices('last-writer', 'all'), 'function'])
  for (const [prefix, weight] of Object.entries(priorities))
    if (!Number.isFinite(weight)) throw invalidOption(`priorities["${prefix}"]`, weight, 'a number')
  return {
    policy,
    priorities,
    settings: storeOptions(settings),
    isInDataDir: durable === undefined,
    signal,
    conflicts: Object.fromEntries(
      Object.entries(conflicts).map(([prefix, one]) => [prefix, typeof one === 'function' ? bindContext(one) : one]),
    ),
    codec: resolveCodec(codec) as Codec<T>,
    codecName: codecNameOf(codec),
  }
}

const OPEN_RULES: Rules<OpenStoreOptions> = {
  ...typesOf(STORE_DEFAULTS),
  codec: CODEC,
  durable: [
    matching(/./s, 'the path of a folder'),
    withMethods('a storage object', 'get', 'entries', 'write'),
    choices(false),
  ],
  conflicts: 'object',
  priorities: 'object',
  policy: POLICY,
  signal: SIGNAL,
}
const SEEN: Constraint = {
  expected: 'the `seen` property of an entry',
  test: (seen) => Array.isArray(seen) && Array.from(seen).every(isTimestamp),
}
const ACK_RULES: Rules<WriteAckOptions> = { ...WAIT_RULES, replicas: integers(1) }
const SET_RULES: Rules<StoredWriteOptions> = { ttlMs: 'number', seen: SEEN, ifChanged: 'boolean', ...ACK_RULES }

/**
 * Validates the arguments of `set`. Rejects `undefined` as a value, because writing it would delete the key.
 * @throws {HearsayError} `ERR_BAD_OPTION`
 */
export function validateSet(key: string, value: unknown, options: StoredWriteOptions | undefined): void {
  checkString('a key', key)
  if (value === undefined) throw badOption(`the value of ${key} is undefined: use delete() to remove a key`)
  if (options !== undefined) checkOptions(options, SET_RULES)
}

/**
 * Validates the options of `delete()` and `batch()`.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION`
 * @example
 * validateAckOptions({ timeoutMs: 1000 })
 */
export function validateAckOptions(options: WriteAckOptions | undefined): void {
  if (options !== undefined) checkOptions(options, ACK_RULES)
}

/**
 * Validates the shape of each write in a batch. The values are left for the codec to check. @throws {HearsayError}
 * `ERR_BAD_OPTION`
 */
export function validateWrites<T>(writes: readonly StoredWrite<T>[]): void {
  const batch: unknown = writes
  if (!Array.isArray(batch)) throw badOption('a batch must be an array of writes, such as [{ key, value }]')
  for (const write of writes) {
    if (typeof write !== 'object' || (write as unknown) === null || !('value' in write))
      throw badOption('each write needs a key and a value: pass the value undefined to delete the key')
    const { value: _value, ...rest } = write
    checkOptions(rest, { key: 'string', ttlMs: 'number', seen: SEEN })
    checkString('a key', write.key)
  }
}

function isTimestamp(value: unknown): boolean {
  return ['wallMs', 'logical', 'node'].every((field) => Number.isSafeInteger(Reflect.get(Object(value), field)))
}
