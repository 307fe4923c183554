export type { Rng } from 'hearsay-common'
export type { Counters } from './engine/counters.ts'
export type { SimOptions, Wire } from './engine/options.ts'
export type { LayerFactory, NodeState, SimNode } from './engine/sim-node.ts'
export { type LayerEventListener, Simulation } from './engine/simulation.ts'
export { applySchedule, type ApplyOptions } from './faults/apply-schedule.ts'
export { checkSchedule } from './faults/check-schedule.ts'
export type * from './faults/fault.ts'
export { type ChurnOptions, poissonChurn } from './faults/churn.ts'
export {
  BASIC_FAULTS,
  RANDOM_FAULTS,
  type RandomFault,
  randomSchedule,
  type RandomScheduleOptions,
} from './faults/random-schedule.ts'
export { fingerprintOf, type Invariant, InvariantError, type InvariantKind } from './invariant.ts'
export type { Bandwidth } from './network/interfaces.ts'
export type { Latency, LinkLatency, ZoneLatency } from './network/latency.ts'
export type { BurstLoss, Loss } from './network/loss.ts'
export { type Network, NETWORK_DEFAULTS, type NetworkOptions, type Reordering, type Undo } from './network/network.ts'
export {
  between,
  oneWayPartitionRule,
  type NetworkRule,
  partitionRule,
  ringRule,
  type RuleVerdict,
} from './network/rule.ts'
export type { TraceMode } from './trace/recorder.ts'
export { type TraceEntry, type TraceKind } from './trace/trace-entry.ts'
