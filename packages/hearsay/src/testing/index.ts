/** Runs a cluster of complete hearsay nodes in virtual time, for testing your own code. */
export type { Counters } from '../sim/engine/counters.ts'
export type { Simulation } from '../sim/engine/simulation.ts'
export type { Fault, FaultSchedule } from '../sim/faults/fault.ts'
export type { Network, Undo } from '../sim/network/network.ts'
export { MemoryDisk } from './memory-disk.ts'
export { MemoryRecord } from './memory-record.ts'
export {
  type ExtendedNode,
  VirtualNetwork,
  virtualNetwork,
  type VirtualNetworkOptions,
  type VirtualNodeOptions,
} from './virtual-network.ts'
