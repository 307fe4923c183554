import type { Overrides, Rules } from 'hearsay-common'
import { accrual, type AccrualPluginOptions } from '../features/accrual/index.ts'
import { aggregate, type AggregationSettings } from '../features/aggregate/index.ts'
import { diagnostics } from '../features/diagnostics/index.ts'
import { evidence } from '../features/evidence/index.ts'
import { keys, type KeysOptions } from '../features/keys/index.ts'
import { partition, type PartitionPluginOptions } from '../features/partition/index.ts'
import { reputation, type ReputationOptions } from '../features/reputation/index.ts'
import { rpc } from '../features/rpc/index.ts'
import { serf } from '../features/serf/index.ts'
import { snapshot, type SnapshotOptions } from '../features/snapshot/index.ts'
import { topics, type RetentionOptions } from '../features/topics/index.ts'
import type { BaseNodeOptions } from '../node/api.ts'
import type { AnyPlugin } from '../node/plugin.ts'
import { dataDirectory } from '../plugin-api/data-directory.ts'
import { servedCopies } from '../plugin-api/stored-copies/serving.ts'
import { rendezvous } from '../replication/rendezvous/index.ts'

/** The options of `createNode()` that configure the default plugins. */
export interface DefaultPluginOptions
  extends AccrualPluginOptions,
    KeysOptions,
    PartitionPluginOptions,
    SnapshotOptions {
  /**
   * The timing of `node.aggregate()`. A round takes `periodMs` times `cycles`. By default, a round takes 30 seconds.
   */
  readonly aggregation?: AggregationSettings | undefined
  /**
   * Enables topics and broadcasts. Pass an object instead of `true` to set how long messages are retained. Messages
   * flow only between members that enable this option, and never reach memberlist or Serf. Default: `true` in the
   * `serf` dialect, otherwise `false`.
   */
  readonly broadcasts?: boolean | Overrides<RetentionOptions> | undefined
  /**
   * Whether to quarantine a member when this node keeps rejecting that member's messages. Pass an object to tune when
   * that happens. With `false`, only an operator can quarantine a member. Default: `true`.
   */
  readonly reputation?: boolean | Overrides<ReputationOptions> | undefined
}

/** The expected type of each option of the default plugins. */
export const DEFAULT_PLUGIN_OPTION_RULES: Rules<DefaultPluginOptions> = {
  accrual: 'object',
  aggregation: 'object',
  broadcasts: ['boolean', 'object'],
  keyring: 'string',
  partition: 'object',
  reputation: ['boolean', 'object'],
  snapshot: ['string', 'boolean'],
  rejoin: 'boolean',
}

/** The default plugins whose APIs are part of every node's type. */
export type DefaultPlugin = ReturnType<
  | typeof serf
  | typeof keys
  | typeof accrual
  | typeof diagnostics
  | typeof partition
  | typeof topics
  | typeof aggregate
  | typeof reputation
  | typeof rpc
  | typeof evidence
>

/** Returns the plugins that every node has. Each validates its options. */
export function defaultPlugins(options: DefaultPluginOptions & BaseNodeOptions): AnyPlugin[] {
  const { dialect = 'serf', broadcasts = dialect === 'serf' } = options
  return [
    serf(),
    keys(options),
    snapshot(options),
    accrual(options.accrual),
    diagnostics(),
    partition(options.partition),
    topics(broadcasts),
    aggregate(options.aggregation),
    rendezvous(), // every member is a tracker, also for the features that it does not have
    reputation(options.reputation),
    rpc(),
    evidence(),
    ...(options.dataDir === undefined ? [] : [dataDirectory, servedCopies]),
  ]
}
