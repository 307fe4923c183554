import type { PartitionPolicy } from '../../protocols/guard/index.ts'
import { OptionError } from '../../base/option-error.ts'
import { type ConflictPolicy, type StoreOptions, storeOptions } from '../../protocols/state/index.ts'
import { badOption, checkString, HearsayError } from '../../base/errors.ts'
import { checkOptionTypes, type OptionTypes } from '../../node/option-types.ts'
import { checkName } from '../shared/validation.ts'
import type { OpenStoreOptions, StoredWrite, StoredWriteOptions, WriteAckOptions } from './store-api.ts'

/** Validated store options, with defaults applied. */
export interface ValidatedStoreOptions extends Pick<OpenStoreOptions, 'signal'> {
  readonly policy: PartitionPolicy<string>
  readonly conflicts: Readonly<Record<string, ConflictPolicy>>
  readonly priorities: Readonly<Record<string, number>>
  readonly settings: StoreOptions
}

/**
 * Validates the name and options passed to `node.store`.
 * @param partition - The node's partition detector, if the `partition` option is set.
 * @throws {HearsayError} `ERR_BAD_OPTION` or `ERR_ABORTED`.
 * @throws {OptionError} If a numeric option is out of range or unknown.
 */
export function validateStoreOptions(
  name: string,
  options: OpenStoreOptions,
  partition: object | undefined,
): ValidatedStoreOptions {
  checkName('store', name)
  if (typeof options !== 'object' || (options as unknown) === null || Array.isArray(options))
    throw badOption('the options must be an object')
  const { durable, conflicts = {}, priorities = {}, policy = 'serve', signal, ...settings } = options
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
  return { policy, conflicts, priorities, settings: storeOptions(settings), signal }
}

function isStorage(value: unknown): boolean {
  return ['get', 'keys', 'write'].every((method) => typeof Reflect.get(Object(value), method) === 'function')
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

const WRITE_OPTION_TYPES: OptionTypes<StoredWriteOptions> = {
  ttlMs: ['number'],
  seen: ['array'],
  replicas: ['number'],
  signal: ['object'],
}

/**
 * Validates the arguments of `set`. In a batch, an undefined value is a deletion; `set` must not delete by accident.
 * @throws {HearsayError} `ERR_BAD_OPTION`
 */
export function validateSet(key: string, value: unknown, options: StoredWriteOptions): void {
  checkString('a key', key)
  if (value === undefined) throw badOption(`the value of ${key} is undefined: use delete() to remove a key`)
  checkOptionTypes(options, WRITE_OPTION_TYPES)
}

/** Validates the options of `delete()` and `batch()`. @throws {HearsayError} `ERR_BAD_OPTION` */
export function validateAckOptions(options: WriteAckOptions): WriteAckOptions {
  checkOptionTypes(options, { replicas: ['number'], signal: ['object'] })
  const { replicas = 1 } = options
  if (Number.isInteger(replicas) && replicas >= 1) return options
  throw badOption(`replicas is ${replicas}, but must be a positive integer`)
}

/** Validates the types in a batch. The replica checks sizes and ranges. @throws {HearsayError} `ERR_BAD_OPTION` */
export function validateWrites(writes: readonly StoredWrite[]): void {
  const batch: unknown = writes
  if (!Array.isArray(batch)) throw badOption('a batch must be an array of writes, such as [{ key, value }]')
  for (const write of writes) {
    checkOptionTypes(write, { key: ['string'], value: ['string', 'object'], ttlMs: ['number'], seen: ['array'] })
    checkString('a key', write.key)
    if (!('value' in write)) throw badOption('each write needs a value: pass undefined to delete the key')
    if (!Array.from(write.seen ?? []).every(isTimestamp))
      throw badOption('seen must be the `seen` property of an entry')
  }
}

function isTimestamp(value: unknown): boolean {
  return ['wallMs', 'logical', 'node'].every((field) => Number.isSafeInteger(Reflect.get(Object(value), field)))
}
