import { bindCallbacks } from 'hearsay-common/io'
import type { Plugin } from '../../node/plugin.ts'
import { partitionOptions } from './protocol/options.ts'
import type { PartitionEvent, PartitionSettings } from './partition-api.ts'
import { Partition } from './partition.ts'

export { PARTITION_DEFAULTS } from './protocol/options.ts'
export type * from './partition-api.ts'
export type { Partition } from './partition.ts'
export type { DataRepair } from './partition.ts'
export { mayWrite } from './protocol/may-write.ts'
export type { RepairProgress } from './protocol/messages.ts'
export type { PartitionPolicy } from './protocol/options.ts'

/** The options of `createNode()` that configure {@link partition}. */
export interface PartitionPluginOptions {
  /**
   * Enables partition detection: the node tracks whether it is in the majority. See {@link PartitionApi.partition}. Set
   * this option on every member that must know that. The node then takes part in the quorum, like one with a sharded map.
   * `expected` is the initial number of such members. Default: disabled.
   */
  readonly partition?: PartitionSettings | undefined
}

/** The API that {@link partition} adds to a node. */
export interface PartitionApi {
  /** This node's quorum status and write permission. Undefined without the `partition` option. */
  readonly partition: Partition | undefined
}

/**
 * The partition detection plugin. It is included by default, but does nothing without settings.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION` if a setting is invalid.
 * @example
 * function setup(context: PluginContext): void {
 *   console.log(context.use(partition()).partition?.mayWrite)
 * }
 */
export function partition(settings?: PartitionSettings): Plugin<PartitionApi, PartitionEvent> {
  const options = settings && bindCallbacks(partitionOptions(settings))
  return { name: 'partition', setup: (context) => ({ partition: options && new Partition(context, options) }) }
}

export { POLICY } from './protocol/options.ts'
