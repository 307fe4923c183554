import * as v from 'valibot'
import type { Body } from '../envelope.ts'
import { anyValue, notSupported, parseFields, type Reply, type Workload, type WorkloadContext } from '../workload.ts'
import { BroadcastWorkload } from './broadcast.ts'
import { CounterWorkload } from './counter.ts'
import { TxnRwRegister } from './txn-rw-register.ts'
import { ValueSet } from './value-set.ts'

const element = v.object({ element: anyValue })

/**
 * The `g-set` workload: a grow-only set CRDT (Shapiro, Preguiça, Baquero, Zawirski, INRIA RR-7506, 2011, specification
 * 11).
 */
export class GSet implements Workload {
  readonly #values = new ValueSet()
  readonly #context: WorkloadContext

  constructor(context: WorkloadContext) {
    this.#context = context
  }

  request(body: Body): Reply {
    if (body.type === 'read') return { type: 'read_ok', value: this.#values.list() }
    if (body.type !== 'add') throw notSupported(body)
    const read = parseFields(element, body)
    this.#values.checkCapacity()
    if (!this.#values.has(read.element)) this.#context.publish({ element: read.element })
    return { type: 'add_ok' }
  }

  onUpdate(update: unknown): void {
    const read = v.safeParse(element, update)
    if (read.success) this.#values.add(read.output.element)
  }
}

const echoRequest = v.object({ echo: anyValue })

/** The `echo` workload: returns the request's value. */
class EchoWorkload implements Workload {
  request(body: Body): Reply {
    if (body.type !== 'echo') throw notSupported(body)
    return { type: 'echo_ok', echo: parseFields(echoRequest, body).echo }
  }

  onUpdate(): void {}
}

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

/** The Maelstrom workloads that gossip alone cannot pass. Each value gives the reason. */
export const UNSUPPORTED_WORKLOADS: Readonly<Record<string, string>> = {
  'lin-kv':
    'its registers must be linearizable: a read must see every earlier write, and only one of two concurrent compare-and-sets may succeed. That requires consensus, which nodes that respond from local state do not have',
  'lin-mutex': 'a lock must have a single holder, which requires consensus; two partitioned nodes would both grant it',
  'lin-tso': 'every timestamp must be greater than all earlier ones on any node, which requires a leader or consensus',
  kafka: 'log offsets must be unique and totally ordered; two partitioned nodes would assign the same offset',
  'txn-list-append':
    'all nodes must see the appends to a list in one final order; a late update would have to be inserted before elements that were already read',
}

/** The `unique-ids` workload: combines the node's instance id with a counter, so it needs no coordination. */
class UniqueIds implements Workload {
  readonly #instanceId: string
  #last = 0

  constructor({ instanceId }: WorkloadContext) {
    this.#instanceId = instanceId
  }

  request(body: Body): Reply {
    if (body.type !== 'generate') throw notSupported(body)
    return { type: 'generate_ok', id: `${this.#instanceId}-${++this.#last}` }
  }

  onUpdate(): void {}
}
