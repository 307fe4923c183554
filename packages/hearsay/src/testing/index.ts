/** Runs a cluster of real nodes in virtual time, for testing your own code. */
export {
  VirtualNetwork,
  virtualNetwork,
  type VirtualNetworkOptions,
  type VirtualNodeOptions,
} from './virtual-network.ts'
