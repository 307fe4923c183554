/** Runs a cluster of complete hearsay nodes in virtual time, for testing your own code. */
export { type DiskMount, MemoryDisk } from './memory-disk.ts'
export {
  type ExtendedNode,
  type ReplaceOptions,
  type VirtualMachineOptions,
  VirtualNetwork,
  virtualNetwork,
  type VirtualNetworkOptions,
  type VirtualNodeOptions,
} from './virtual-network.ts'
