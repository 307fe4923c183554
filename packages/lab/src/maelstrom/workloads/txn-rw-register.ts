import * as v from 'valibot'
import type { Body } from '../envelope.ts'
import type { Json } from '../json.ts'
import { RpcError } from '../rpc-error.ts'
import { anyValue, parseFields, notSupported, type Reply, type Workload, type WorkloadContext } from '../workload.ts'

/** Arbitrary limits on the registers per node and the operations per transaction. */
const MAX_KEYS = 1_000_000
const MAX_OPERATIONS = 10_000

const operation = v.tuple([v.picklist(['r', 'w']), anyValue, v.nullish(anyValue)])
const transaction = v.object({ txn: v.pipe(v.array(operation), v.maxLength(MAX_OPERATIONS)) })
const write = v.tuple([anyValue, anyValue])
const updateSchema = v.object({
  time: v.pipe(v.number(), v.safeInteger(), v.minValue(0)),
  instanceId: v.pipe(v.string(), v.maxLength(1024)),
  writes: v.pipe(v.array(write), v.maxLength(MAX_OPERATIONS)),
})

/** A write's Lamport timestamp, with the writer's instance id as the tiebreaker. */
interface Timestamp {
  readonly time: number
  readonly instanceId: string
}

/** A register's latest value. */
interface Register extends Timestamp {
  readonly value: Json
}

/**
 * The `txn-rw-register` workload. Every node stays available during a partition. A transaction runs against local
 * state, and its writes are broadcast as one update. The write with the later timestamp wins (Lamport, "Time, Clocks,
 * and the Ordering of Events", CACM 21(7), 1978).
 *
 * The isolation level is read committed (Adya's PL-2). A transaction's writes become visible together. They get a later
 * timestamp than any value that the transaction has read. Lost updates are possible.
 */
export class TxnRwRegister implements Workload {
  readonly #context: WorkloadContext
  /** The registers, by the JSON text of their key. */
  readonly #registers = new Map<string, Register>()
  #time = 0

  constructor(context: WorkloadContext) {
    this.#context = context
  }

  request(body: Body): Reply {
    if (body.type !== 'txn') throw notSupported(body)
    const { txn } = parseFields(transaction, body)
    const writes = new Map<string, [Json, Json]>()
    const done = txn.map(([kind, key, value]): Json => {
      const name = JSON.stringify(key)
      if (kind === 'w') writes.set(name, [key, value ?? null])
      return [kind, key, kind === 'w' ? (value ?? null) : this.#read(name, writes)]
    })
    this.#commit([...writes.values()])
    return { type: 'txn_ok', txn: done }
  }

  onUpdate(update: unknown): void {
    const read = v.safeParse(updateSchema, update)
    if (!read.success) return
    const { time, instanceId, writes } = read.output
    this.#time = Math.max(this.#time, time)
    for (const [key, value] of writes) this.#write(JSON.stringify(key), { time, instanceId, value })
  }

  #read(name: string, writes: ReadonlyMap<string, readonly [Json, Json]>): Json {
    const own = writes.get(name)
    return own === undefined ? (this.#registers.get(name)?.value ?? null) : own[1]
  }

  #commit(writes: [Json, Json][]): void {
    if (writes.length === 0) return
    if (this.#registers.size + writes.length > MAX_KEYS) {
      throw new RpcError('temporarily-unavailable', `the limit of ${MAX_KEYS} registers has been reached`)
    }
    this.#context.publish({ time: this.#time + 1, instanceId: this.#context.instanceId, writes })
  }

  #write(name: string, next: Register): void {
    const last = this.#registers.get(name)
    if (last === undefined || isLater(next, last)) this.#registers.set(name, next)
  }
}

function isLater(a: Timestamp, b: Timestamp): boolean {
  return a.time === b.time ? a.instanceId > b.instanceId : a.time > b.time
}
