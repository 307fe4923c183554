import type { PartitionPolicy } from '../../protocols/guard/index.ts'
import { type ConflictPolicy, type StoreOptions, storeOptions } from '../../protocols/state/index.ts'
import { badOption, HearsayError } from '../../base/errors.ts'
import { checkOptionTypes, type OptionTypes } from '../../node/option-types.ts'
import { checkName } from '../shared/validation.ts'
import type { OpenStoreOptions, StoredWriteOptions } from './store-api.ts'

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
  const { durable, conflicts = {}, priorities = {}, policy = 'serve', signal, ...settings } = options
  if (signal?.aborted === true)
    throw new HearsayError('ERR_ABORTED', `cannot open store "${name}": the signal is already aborted`)
  if (durable !== undefined && typeof durable !== 'string' && (typeof durable !== 'object' || durable === null))
    throw badOption(`durable is ${String(durable)}, but must be the path of a folder or a storage object`)
  validatePolicy(policy, partition)
  for (const [prefix, conflict] of Object.entries(conflicts)) {
    if (conflict !== 'last-writer' && conflict !== 'all' && typeof conflict !== 'function')
      throw badOption(`conflicts["${prefix}"] is ${String(conflict)}, but must be "last-writer", "all" or a function`)
  }
  for (const [prefix, weight] of Object.entries(priorities))
    if (!Number.isFinite(weight)) throw badOption(`priorities["${prefix}"] is ${String(weight)}, but must be a number`)
  const kept = { policy, conflicts, priorities, settings: storeOptions(settings) }
  return { ...kept, ...(signal === undefined ? {} : { signal }) }
}

function validatePolicy(policy: PartitionPolicy<string>, partition: object | undefined): void {
  if (policy === 'serve') return
  if (policy !== 'read-only-minority' && typeof policy !== 'function')
    throw badOption(`policy is ${String(policy)}, but must be "serve", "read-only-minority" or a function`)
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
  if (value === undefined) throw badOption(`the value of ${key} is undefined: use delete() to remove a key`)
  checkOptionTypes(options, WRITE_OPTION_TYPES)
}
