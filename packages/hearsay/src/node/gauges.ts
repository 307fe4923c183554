import type { PeerSampler } from '../core/ports.ts'
import type { Stack } from '../core/stack.ts'
import { AGGREGATION_TAGS } from '../core/tags.ts'
import { type Aggregate, type AggregatedEvent, Aggregation, type QuantitySource } from '../protocols/state/index.ts'
import { HearsayError } from './errors.ts'
import { Gauge, type GaugeHost, type GaugeOptions } from './gauge.ts'
import type { Runtime } from './runtime.ts'
import { safely } from './safely.ts'
import { checkName } from './topic-options.ts'

/** The maximum number of gauge names in a cluster. Each adds a few hundred bytes to every aggregation message. */
const MAX_GAUGES = 64
/** The source of a gauge that only observes. */
const noValue = (): undefined => undefined

/** A node's open gauges. */
export class Gauges implements GaugeHost {
  readonly #runtime: Runtime
  readonly #layer: Aggregation
  readonly #open = new Map<string, Set<Gauge>>()

  constructor(stack: Stack, participants: PeerSampler, runtime: Runtime) {
    this.#runtime = runtime
    const options = { maxQuantities: MAX_GAUGES }
    this.#layer = stack.add(AGGREGATION_TAGS, (env) => new Aggregation(env, participants, options))
  }

  /** Implements `node.aggregate()`. */
  open(name: string, options: GaugeOptions): Gauge {
    checkName('gauge', name)
    if (options.signal?.aborted === true)
      throw new HearsayError('ERR_ABORTED', `cannot open gauge "${name}": the signal is already aborted`)
    if (!this.#open.has(name)) this.#register(name)
    const gauge = new Gauge(this, name, options)
    this.#open.get(name)?.add(gauge)
    return gauge
  }

  set({ name, isClosed }: Gauge, source: QuantitySource): void {
    if (isClosed) throw new HearsayError('ERR_CLOSED', `gauge "${name}" is closed`)
    if (typeof source !== 'function' && !Number.isFinite(source))
      throw badOption(`gauge "${name}" must be set to a finite number or a function, got ${String(source)}`)
    this.#runtime.run(() => this.#layer.set(name, typeof source === 'function' ? () => callSource(source) : source))
  }

  /** The latest result for every gauge name in the cluster. */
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
      for (const gauge of this.#open.get(name) ?? []) gauge.emit(result)
  }

  close(): void {
    for (const open of [...this.#open.values()]) for (const gauge of [...open]) gauge.close()
  }

  #register(name: string): void {
    if (this.#open.size >= MAX_GAUGES)
      throw new HearsayError('ERR_BUSY', `cannot open more than ${MAX_GAUGES} gauges at a time: close one first`)
    this.#open.set(name, new Set())
    this.#runtime.run(() => this.#layer.set(name, noValue))
  }
}

/** Calls a user's function without letting an exception interrupt the protocol. */
function callSource(source: () => number | undefined): number | undefined {
  let value: number | undefined
  safely(() => {
    value = source()
  })
  return value
}

function badOption(message: string): HearsayError {
  return new HearsayError('ERR_BAD_OPTION', message)
}
