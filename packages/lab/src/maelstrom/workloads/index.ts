import type { Workload, WorkloadContext } from '../workload.ts'
import { BroadcastWorkload } from './broadcast.ts'
import { CounterWorkload } from './counter.ts'
import { EchoWorkload } from './echo.ts'
import { GSet } from './g-set.ts'
import { TxnRwRegister } from './txn-rw-register.ts'
import { UniqueIds } from './unique-ids.ts'

/** A supported Maelstrom workload. */
interface WorkloadDefinition {
  readonly create: (context: WorkloadContext) => Workload
  /** Whether the nodes exchange updates. */
  readonly gossips: boolean
}

/** The name of a supported workload. */
export type WorkloadName =
  | 'echo'
  | 'unique-ids'
  | 'broadcast'
  | 'g-set'
  | 'g-counter'
  | 'pn-counter'
  | 'txn-rw-register'

/** The supported workloads. */
export const WORKLOADS: Readonly<Record<WorkloadName, WorkloadDefinition>> = {
  echo: { create: () => new EchoWorkload(), gossips: false },
  'unique-ids': { create: (context) => new UniqueIds(context), gossips: false },
  broadcast: { create: (context) => new BroadcastWorkload(context), gossips: true },
  'g-set': { create: (context) => new GSet(context), gossips: true },
  'g-counter': { create: (context) => new CounterWorkload(context, false), gossips: true },
  'pn-counter': { create: (context) => new CounterWorkload(context, true), gossips: true },
  'txn-rw-register': { create: (context) => new TxnRwRegister(context), gossips: true },
}

/** Returns whether a workload is supported. */
export function isWorkload(name: string): name is WorkloadName {
  return Object.hasOwn(WORKLOADS, name)
}

/** Maelstrom's other workloads, with the reason why gossip alone cannot pass them. */
export const UNSUPPORTED_WORKLOADS: Readonly<Record<string, string>> = {
  'lin-kv':
    'its registers must be linearizable: a read must see every earlier write, and only one of two concurrent compare-and-sets may succeed. That requires consensus, which nodes that respond from local state do not have',
  'lin-mutex': 'a lock must have a single holder, which requires consensus; two partitioned nodes would both grant it',
  'lin-tso': 'every timestamp must be greater than all earlier ones on any node, which requires a leader or consensus',
  kafka: 'log offsets must be unique and totally ordered; two partitioned nodes would assign the same offset',
  'txn-list-append':
    'all nodes must see the appends to a list in one final order; a late update would have to be inserted before elements that were already read',
}
