export { BoundedCounter } from './bounded-counter.ts'
export type { CausalType } from './causal-type.ts'
export {
  type ReplicaContext,
  type Crdt,
  decodeState,
  encodeState,
  type CrdtState,
  type CrdtStateClass,
} from './crdt.ts'
export { DdSketch } from './dd-sketch.ts'
export { type RightsHolder, type EscrowRejection, type EscrowResult } from './escrow.ts'
export { Flag } from './flag.ts'
export { GCounter } from './g-counter.ts'
export { HyperLogLog } from './hyper-log-log.ts'
export { LwwMap } from './lww-map.ts'
export { LwwRegister } from './lww-register.ts'
export { MvRegister } from './mv-register.ts'
export { OrMap } from './or-map.ts'
export { OrSet } from './or-set.ts'
export { PnCounter } from './pn-counter.ts'
export { CrdtReplica } from './replica.ts'
export { Stock } from './stock.ts'
export { type FrequentItem, TopK } from './top-k.ts'
