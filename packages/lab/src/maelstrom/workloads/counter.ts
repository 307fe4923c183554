import * as v from 'valibot'
import type { Body } from '../envelope.ts'
import { RpcError } from '../rpc-error.ts'
import { parseFields, notSupported, type Reply, type Workload, type WorkloadContext } from '../workload.ts'

/** The maximum number of node instances that are tracked. */
const MAX_INSTANCES = 10_000

const total = v.pipe(v.number(), v.safeInteger(), v.minValue(0))
const updateSchema = v.object({ instanceId: v.pipe(v.string(), v.maxLength(1024)), plus: total, minus: total })
const increment = v.object({ delta: v.pipe(v.number(), v.safeInteger(), v.minValue(0)) })
const anyDelta = v.object({ delta: v.pipe(v.number(), v.safeInteger()) })

/** What one node instance has added and subtracted in total. */
interface Totals {
  readonly plus: number
  readonly minus: number
}

/**
 * The `g-counter` and `pn-counter` workloads. Each node instance publishes two totals: its own increments and its own
 * decrements. Receivers keep the highest totals of each instance (Shapiro, Preguiça, Baquero, Zawirski, INRIA RR-7506,
 * 2011, specifications 6 and 7).
 */
export class CounterWorkload implements Workload {
  readonly #totals = new Map<string, Totals>()
  readonly #context: WorkloadContext
  readonly #deltas: typeof increment | typeof anyDelta

  /** @param allowsDecrement - Whether negative deltas are accepted. */
  constructor(context: WorkloadContext, allowsDecrement: boolean) {
    this.#context = context
    this.#deltas = allowsDecrement ? anyDelta : increment
  }

  request(body: Body): Reply {
    if (body.type === 'read') return { type: 'read_ok', value: this.#value() }
    if (body.type !== 'add') throw notSupported(body)
    this.#add(parseFields(this.#deltas, body).delta)
    return { type: 'add_ok' }
  }

  onUpdate(update: unknown): void {
    const read = v.safeParse(updateSchema, update)
    if (!read.success) return
    const { instanceId, plus, minus } = read.output
    const known = this.#totals.get(instanceId)
    if (known === undefined && this.#totals.size >= MAX_INSTANCES) return
    this.#totals.set(instanceId, { plus: Math.max(plus, known?.plus ?? 0), minus: Math.max(minus, known?.minus ?? 0) })
  }

  #add(delta: number): void {
    const { instanceId } = this.#context
    const { plus, minus } = this.#totals.get(instanceId) ?? { plus: 0, minus: 0 }
    const next = { instanceId, plus: plus + Math.max(0, delta), minus: minus + Math.max(0, -delta) }
    if (!Number.isSafeInteger(Math.max(next.plus, next.minus))) {
      throw new RpcError('precondition-failed', 'the total would exceed 2^53 - 1')
    }
    if (delta !== 0) this.#context.publish(next)
  }

  #value(): number {
    let value = 0
    for (const { plus, minus } of this.#totals.values()) value += plus - minus
    return value
  }
}
