import type { OptionTypes, Overrides } from 'hearsay-common'
import { accrual, type AccrualPluginOptions } from '../features/accrual/index.ts'
import { aggregate, type AggregationSettings } from '../features/aggregate/index.ts'
import { alertmanager } from '../features/alertmanager/index.ts'
import { crdt } from '../features/crdt/index.ts'
import { diagnostics } from '../features/diagnostics/index.ts'
import { evidence } from '../features/evidence/index.ts'
import { keys, type KeysOptions } from '../features/keys/index.ts'
import { partition, type PartitionPluginOptions } from '../features/partition/index.ts'
import { blobs } from '../features/payloads/index.ts'
import { reputation, type ReputationOptions } from '../features/reputation/index.ts'
import { rpc } from '../features/rpc/index.ts'
import { serf } from '../features/serf/index.ts'
import { snapshot, type SnapshotOptions } from '../features/snapshot/index.ts'
import { store } from '../features/store/index.ts'
import { pubsub, type RetentionOptions } from '../features/topics/index.ts'
import type { BaseNodeOptions } from '../node/api.ts'
import type { AnyPlugin } from '../node/plugin.ts'

/** The options of `createNode()` that configure the default plugins. */
export interface DefaultPluginOptions
  extends AccrualPluginOptions,
    KeysOptions,
    PartitionPluginOptions,
    SnapshotOptions {
  /** The timing of `node.aggregate()`. A round takes `periodMs` times `cycles`. Default: 30 seconds. */
  readonly aggregation?: AggregationSettings | undefined
  /**
   * Enables topics, broadcasts and CRDTs. An object also sets how long messages are retained. This traffic flows only
   * between members that enable the option, never to memberlist or Serf. Default: `true` in the `serf` dialect,
   * otherwise `false`.
   */
  readonly broadcasts?: boolean | Overrides<RetentionOptions> | undefined
  /**
   * Quarantines members whose messages this node keeps rejecting. An object tunes the test. With `false`, only an operator
   * can quarantine a member. Default: `true`.
   */
  readonly reputation?: boolean | Overrides<ReputationOptions> | undefined
}

/** The JavaScript types of those options. */
export const DEFAULT_PLUGIN_OPTION_TYPES: OptionTypes<DefaultPluginOptions> = {
  accrual: ['object'],
  aggregation: ['object'],
  broadcasts: ['boolean', 'object'],
  keyring: ['string'],
  partition: ['object'],
  reputation: ['boolean', 'object'],
  snapshot: ['string', 'boolean'],
  rejoin: ['boolean'],
}

/** The plugins that add to the type of every node. */
export type DefaultPlugin = ReturnType<
  | typeof serf
  | typeof keys
  | typeof accrual
  | typeof diagnostics
  | typeof alertmanager
  | typeof partition
  | typeof pubsub
  | typeof crdt
  | typeof aggregate
  | typeof store
  | typeof blobs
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
    alertmanager(),
    partition(options.partition),
    pubsub(broadcasts),
    crdt(broadcasts !== false),
    aggregate(options.aggregation),
    store(),
    blobs(),
    reputation(options.reputation),
    rpc(),
    evidence(),
  ]
}
