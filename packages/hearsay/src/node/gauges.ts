import type { PeerSampler } from '../core/ports.ts'
import type { Stack } from '../core/stack.ts'
import { AGGREGATION_TAGS } from '../core/tags.ts'
import { type Aggregate, type AggregatedEvent, Aggregation, type Source } from '../protocols/state/index.ts'
import { HearsayError } from './errors.ts'
import { Gauge, type GaugeHost, type GaugeOptions } from './gauge.ts'
import type { Runtime } from './runtime.ts'
import { safely } from './safely.ts'
import { checkName } from './topic-options.ts'

/** Quantities of a cluster. Each takes some hundred bytes of every message. */
const MAX_QUANTITIES = 64
/** What one has who only wants to know. */
const nothing = (): undefined => undefined

/** The quantities that a node has or wants to know of. */
export class Gauges implements GaugeHost {
  readonly #runtime: Runtime
  readonly #layer: Aggregation
  readonly #open = new Map<string, Set<Gauge>>()

  constructor(stack: Stack, participants: PeerSampler, runtime: Runtime) {
    this.#runtime = runtime
    const options = { maxQuantities: MAX_QUANTITIES }
    this.#layer = stack.add(AGGREGATION_TAGS, (env) => new Aggregation(env, participants, options))
  }

  /** What `node.aggregate` does. */
  open(name: string, options: GaugeOptions): Gauge {
    checkName('quantity', name)
    if (options.signal?.aborted === true) throw new HearsayError('ERR_ABORTED', `gauge "${name}" was aborted already`)
    if (!this.#open.has(name)) this.#begin(name)
    const gauge = new Gauge(this, name, options)
    this.#open.get(name)?.add(gauge)
    return gauge
  }

  set({ name, isClosed }: Gauge, source: Source): void {
    if (isClosed) throw new HearsayError('ERR_CLOSED', `gauge "${name}" is closed`)
    if (typeof source !== 'function' && !Number.isFinite(source))
      throw bad(`gauge "${name}" is set to ${String(source)}, but must be a finite number or a function`)
    this.#runtime.run(() => this.#layer.set(name, typeof source === 'function' ? () => ask(source) : source))
  }

  /** Of every quantity that anybody has. */
  get results(): ReadonlyMap<string, Aggregate> {
    return this.#layer.latest?.quantities ?? new Map()
  }

  latest(name: string): Aggregate | undefined {
    return this.results.get(name)
  }

  closeGauge(gauge: Gauge): void {
    const open = this.#open.get(gauge.name)
    open?.delete(gauge)
    if (open?.size !== 0) return
    this.#open.delete(gauge.name)
    this.#layer.withdraw(gauge.name)
  }

  onAggregated({ aggregates }: AggregatedEvent): void {
    for (const [name, result] of aggregates.quantities)
      for (const gauge of this.#open.get(name) ?? []) gauge.tell(result)
  }

  close(): void {
    for (const open of [...this.#open.values()]) for (const gauge of [...open]) gauge.close()
  }

  #begin(name: string): void {
    if (this.#open.size >= MAX_QUANTITIES)
      throw new HearsayError('ERR_BUSY', `more than ${MAX_QUANTITIES} quantities at a time: close some`)
    this.#open.set(name, new Set())
    this.#runtime.run(() => this.#layer.set(name, nothing))
  }
}

/** A user's function that throws must not stop the protocol. */
function ask(source: () => number | undefined): number | undefined {
  let value: number | undefined
  safely(() => {
    value = source()
  })
  return value
}

function bad(message: string): HearsayError {
  return new HearsayError('ERR_BAD_OPTION', message)
}
