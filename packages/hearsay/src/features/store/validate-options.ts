import {
  badOption,
  checkDelay,
  checkName,
  checkOptionTypes,
  checkString,
  HearsayError,
  OptionError,
  type OptionTypes,
} from 'hearsay-common'
import { type Codec, resolveCodec } from '../../plugin-api/codec.ts'
import type { PartitionPolicy } from '../partition/index.ts'
import { type StoreOptions, storeOptions } from './protocol/replica/options.ts'
import type { ConflictPolicy, OpenStoreOptions, StoredWrite, StoredWriteOptions, WriteAckOptions } from './store-api.ts'

/** Validated store options, with defaults applied. */
export interface ValidatedStoreOptions<T> extends Pick<OpenStoreOptions, 'signal'> {
  readonly codec: Codec<T>
  /** Undefined for a custom codec. */
  readonly codecName: string | undefined
  readonly policy: PartitionPolicy<string>
  readonly conflicts: Readonly<Record<string, ConflictPolicy<T>>>
  readonly priorities: Readonly<Record<string, number>>
  readonly settings: StoreOptions
}

/**
 * Validates the name and options passed to `node.store`.
 * @param partition - The node's partition detector, if the `partition` option is set.
 * @throws {HearsayError} `ERR_BAD_OPTION` or `ERR_ABORTED`.
 * @throws {OptionError} If a numeric option is out of range or unknown.
 */
export function validateStoreOptions<T>(
  name: string,
  options: OpenStoreOptions<T>,
  partition: object | undefined,
): ValidatedStoreOptions<T> {
  checkName('store', name)
  if (typeof options !== 'object' || (options as unknown) === null || Array.isArray(options))
    throw badOption('the options must be an object')
  const { durable, codec = 'bytes', conflicts = {}, priorities = {}, policy = 'serve', signal, ...settings } = options
  checkOptionTypes(
    { conflicts, priorities, signal },
    { conflicts: ['object'], priorities: ['object'], signal: ['object'] },
  )
  if (signal?.aborted === true)
    throw new HearsayError('ERR_ABORTED', `cannot open store "${name}": the signal is already aborted`)
  if (durable !== undefined && !isStorage(durable) && (typeof durable !== 'string' || durable === ''))
    throw new OptionError('store', 'durable', durable, 'the path of a folder or a storage object')
  validatePolicy(policy, partition)
  for (const [prefix, conflict] of Object.entries(conflicts)) {
    if (conflict !== 'last-writer' && conflict !== 'all' && typeof conflict !== 'function')
      throw badOption(`conflicts["${prefix}"] is ${String(conflict)}, but must be "last-writer", "all" or a function`)
  }
  for (const [prefix, weight] of Object.entries(priorities))
    if (!Number.isFinite(weight)) throw badOption(`priorities["${prefix}"] is ${String(weight)}, but must be a number`)
  return {
    ...{ policy, conflicts, priorities, settings: storeOptions(settings), signal },
    codec: resolveCodec(codec) as Codec<T>,
    codecName: typeof codec === 'string' ? codec : undefined,
  }
}

function isStorage(value: unknown): boolean {
  return ['get', 'entries', 'write'].every((method) => typeof Reflect.get(Object(value), method) === 'function')
}

function validatePolicy(policy: PartitionPolicy<string>, partition: object | undefined): void {
  if (policy === 'serve') return
  if (policy !== 'read-only-minority' && typeof policy !== 'function')
    throw new OptionError('store', 'policy', policy, '"serve", "read-only-minority" or a function')
  if (partition === undefined)
    throw badOption(
      'this policy requires partition detection: set the node option "partition", for example { expected: 5 }',
    )
}

const ACK_OPTION_TYPES: OptionTypes<WriteAckOptions> = {
  replicas: ['number'],
  timeoutMs: ['number'],
  signal: ['object'],
}
const SET_OPTION_TYPES: OptionTypes<StoredWriteOptions> = {
  ttlMs: ['number'],
  seen: ['array'],
  ifChanged: ['boolean'],
  ...ACK_OPTION_TYPES,
}

/**
 * Validates the arguments of `set`. In a batch, an undefined value is a deletion; `set` must not delete by accident.
 * @throws {HearsayError} `ERR_BAD_OPTION`
 */
export function validateSet(key: string, value: unknown, options: StoredWriteOptions | undefined): void {
  checkString('a key', key)
  if (value === undefined) throw badOption(`the value of ${key} is undefined: use delete() to remove a key`)
  if (options === undefined) return
  checkOptionTypes(options, SET_OPTION_TYPES)
  checkSeen(options)
  checkAck(options)
}

/** Validates the options of `delete()` and `batch()`. @throws {HearsayError} `ERR_BAD_OPTION` */
export function validateAckOptions(options: WriteAckOptions | undefined): void {
  if (options === undefined) return
  checkOptionTypes(options, ACK_OPTION_TYPES)
  checkAck(options)
}

/** Validates the types in a batch. The codec checks the values. @throws {HearsayError} `ERR_BAD_OPTION` */
export function validateWrites<T>(writes: readonly StoredWrite<T>[]): void {
  const batch: unknown = writes
  if (!Array.isArray(batch)) throw badOption('a batch must be an array of writes, such as [{ key, value }]')
  for (const write of writes) {
    if (typeof write !== 'object' || (write as unknown) === null || !('value' in write))
      throw badOption('each write needs a key and a value: pass the value undefined to delete the key')
    const { value: _value, ...rest } = write
    checkOptionTypes(rest, { key: ['string'], ttlMs: ['number'], seen: ['array'] })
    checkString('a key', write.key)
    checkSeen(write)
  }
}

function checkAck({ replicas = 1, timeoutMs }: WriteAckOptions): void {
  if (!Number.isInteger(replicas) || replicas < 1)
    throw badOption(`replicas is ${replicas}, but must be a positive integer`)
  checkDelay('timeoutMs', timeoutMs)
}

function checkSeen({ seen }: StoredWriteOptions): void {
  if (seen !== undefined && !Array.from(seen).every(isTimestamp))
    throw badOption('seen must be the `seen` property of an entry')
}

function isTimestamp(value: unknown): boolean {
  return ['wallMs', 'logical', 'node'].every((field) => Number.isSafeInteger(Reflect.get(Object(value), field)))
}
