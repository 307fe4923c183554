/** Runs a cluster of complete hearsay nodes in virtual time, for testing your own code. */
export type { Counters } from '../sim/engine/counters.ts'
export type { SimOptions, Wire } from '../sim/engine/options.ts'
export type { LayerFactory, NodeState, SimNode } from '../sim/engine/sim-node.ts'
export type { LayerEventListener, Simulation } from '../sim/engine/simulation.ts'
export type {
  ClockFault,
  CorruptionFault,
  CpuFault,
  CrashFault,
  Fault,
  FaultSchedule,
  FaultStart,
  FlappingFault,
  HealFault,
  HoldFault,
  LatencyFault,
  LossFault,
  OneWayPartitionFault,
  PartitionFault,
  PauseFault,
  RecoveryFault,
  Repetition,
  RingFault,
  SwizzleFault,
  TimedFault,
  Trigger,
} from '../sim/faults/fault.ts'
export type { Invariant, InvariantKind } from '../sim/invariant.ts'
export type { Bandwidth } from '../sim/network/interfaces.ts'
export type { Latency, LatencySampler, LinkLatency, ZoneLatency } from '../sim/network/latency.ts'
export type { BurstLoss, Loss } from '../sim/network/loss.ts'
export type { Network, NetworkOptions, Reordering, Undo } from '../sim/network/network.ts'
export type { NetworkRule, RuleVerdict } from '../sim/network/rule.ts'
export type { TraceMode } from '../sim/trace/recorder.ts'
export type { TraceEntry, TraceKind } from '../sim/trace/trace-entry.ts'
export { type DiskMount, MemoryDisk } from './memory-disk.ts'
export {
  type ExtendedNode,
  type RegionLatency,
  type ReplaceOptions,
  type Successor,
  type VirtualMachineOptions,
  VirtualNetwork,
  virtualNetwork,
  type VirtualNetworkOptions,
  type VirtualNodeOptions,
} from './virtual-network.ts'
export type { Rng } from 'hearsay-common'
