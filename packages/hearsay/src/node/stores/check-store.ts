import type { PartitionPolicy } from '../../protocols/guard/index.ts'
import { type ConflictPolicy, type StoreOptions, storeOptions } from '../../protocols/state/index.ts'
import { HearsayError } from '../errors.ts'
import { checkName } from '../topic-options.ts'
import type { OpenStoreOptions } from './store-api.ts'

/** Options of a store, with defaults. */
export interface CheckedStore extends Pick<OpenStoreOptions, 'signal'> {
  readonly policy: PartitionPolicy<string>
  readonly conflicts: Readonly<Record<string, ConflictPolicy>>
  readonly priorities: Readonly<Record<string, number>>
  readonly settings: StoreOptions
}

/**
 * @param partition what the node has for its option `partition`
 * @throws HearsayError ERR_BAD_OPTION, OptionError; ERR_ABORTED
 */
export function checkStore(name: string, options: OpenStoreOptions, partition: object | undefined): CheckedStore {
  checkName('store', name)
  const { durable: _durable, conflicts = {}, priorities = {}, policy = 'serve', signal, ...settings } = options
  if (signal?.aborted === true) throw new HearsayError('ERR_ABORTED', `store "${name}" was aborted already`)
  checkPolicy(policy, partition)
  for (const [prefix, conflict] of Object.entries(conflicts)) {
    if (conflict !== 'last-writer' && conflict !== 'all' && typeof conflict !== 'function')
      throw bad(`conflicts["${prefix}"] is ${String(conflict)}, but must be "last-writer", "all" or a function`)
  }
  for (const [prefix, weight] of Object.entries(priorities))
    if (!Number.isFinite(weight)) throw bad(`priorities["${prefix}"] is ${String(weight)}, but must be a number`)
  const kept = { policy, conflicts, priorities, settings: storeOptions(settings) }
  return { ...kept, ...(signal === undefined ? {} : { signal }) }
}

function checkPolicy(policy: PartitionPolicy<string>, partition: object | undefined): void {
  if (policy === 'serve') return
  if (policy !== 'read-only-minority' && typeof policy !== 'function')
    throw bad(`policy is ${String(policy)}, but must be "serve", "read-only-minority" or a function`)
  if (partition === undefined)
    throw bad('the policy needs to know of partitions: give the node the option partition, such as { expected: 5 }')
}

function bad(message: string): HearsayError {
  return new HearsayError('ERR_BAD_OPTION', message)
}
