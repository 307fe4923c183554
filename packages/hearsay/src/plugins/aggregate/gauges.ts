import { type Aggregate, AGGREGATION_PROTOCOL, Aggregation, type QuantitySource } from '../../protocols/state/index.ts'
import { checkSignalOption } from '../../node/option-types.ts'
import { badOption, HearsayError } from '../../base/errors.ts'
import { guarded } from '../shared/context.ts'
import { DrainState } from '../shared/drain-state.ts'
import { checkName } from '../shared/validation.ts'
import { Gauge, type GaugeHost, type GaugeOptions } from './gauge.ts'
import type { PluginContext } from '../../node/plugin.ts'

/** The maximum number of gauge names in a cluster. Each adds a few hundred bytes to every aggregation message. */
const MAX_GAUGES = 64
/** The source of a gauge that only observes. */
const noValue = (): undefined => undefined

/** A node's open gauges. */
export class Gauges implements GaugeHost {
  readonly #context: PluginContext
  readonly #layer: Aggregation
  readonly #open = new Map<string, Set<Gauge>>()

  constructor(context: PluginContext) {
    this.#context = context
    const options = { maxQuantities: MAX_GAUGES }
    const mounted = context.mount(AGGREGATION_PROTOCOL, (env, peers) => new Aggregation(env, peers, options))
    this.#layer = mounted.layer
    const state: DrainState = new DrainState(context, () => {
      context.run(() => this.#layer.leave())
      return state.until(() => !this.#layer.isExchanging)
    })
    mounted.on('aggregated', ({ aggregates }) => {
      for (const [name, result] of aggregates.quantities)
        for (const gauge of this.#open.get(name) ?? []) gauge.emit(result)
    })
  }

  /** Implements `node.aggregate()`. */
  open(name: string, options: GaugeOptions): Gauge {
    this.#context.assertOpen()
    checkName('gauge', name)
    if (checkSignalOption(options).signal?.aborted === true)
      throw new HearsayError('ERR_ABORTED', `cannot open gauge "${name}": the signal is already aborted`)
    if (!this.#open.has(name)) this.#register(name)
    const gauge = new Gauge(this, name, options)
    this.#open.get(name)?.add(gauge)
    return gauge
  }

  set({ name, isClosed }: Gauge, source: QuantitySource): void {
    if (isClosed) throw new HearsayError('ERR_CLOSED', `gauge "${name}" is closed`)
    if (typeof source !== 'function' && !Number.isFinite(source))
      throw badOption(
        `gauge "${name}" must be set to a finite number or a function, got ${typeof source === 'number' ? source : typeof source}`,
      )
    const context = this.#context
    const safe = typeof source === 'function' ? () => guarded(context, `gauge "${name}"`, undefined, source) : source
    context.run(() => this.#layer.set(name, safe))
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

  close(): void {
    for (const open of [...this.#open.values()]) for (const gauge of [...open]) gauge.close()
  }

  #register(name: string): void {
    if (this.#open.size >= MAX_GAUGES)
      throw new HearsayError('ERR_BUSY', `cannot open more than ${MAX_GAUGES} gauges at a time: close one first`)
    this.#open.set(name, new Set())
    this.#context.run(() => this.#layer.set(name, noValue))
  }
}
