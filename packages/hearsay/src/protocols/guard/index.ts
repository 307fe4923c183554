export type {
  BrokenLink,
  HealingReport,
  PartitionGuardEvent,
  PartitionView,
  PhaseProgress,
} from './partition/events.ts'
export { mayWrite } from './partition/may-write.ts'
export type { RepairProgress } from './partition/messages.ts'
export {
  PARTITION_DEFAULTS,
  type PartitionOptions,
  partitionOptions,
  type PartitionPolicy,
  type PartitionSetup,
} from './partition/options.ts'
export { PartitionGuard } from './partition/partition-guard.ts'
