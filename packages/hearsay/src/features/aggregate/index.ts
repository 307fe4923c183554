import { checkOptions } from 'hearsay-common'
import type { Plugin } from '../../node/plugin.ts'
import type { Gauge, GaugeOptions } from './gauge.ts'
import { type AggregationSettings, Gauges } from './gauges.ts'
import type { Aggregate } from './protocol/aggregates.ts'
import { aggregationOptions } from './protocol/options.ts'

export { Gauge, type GaugeOptions } from './gauge.ts'
export type { AggregationSettings } from './gauges.ts'

/** The methods that {@link aggregate} adds to a node. */
export interface AggregateApi {
  /**
   * Registers a gauge that is aggregated across the cluster. Each node sets its own value. Every 30 seconds, each node
   * receives estimates of the mean, sum, minimum, maximum, quantiles and node count. With the `by` option, the
   * estimates cover only the node's own region, zone or other group.
   *
   * @param name - 1 to 128 bytes of UTF-8.
   * @throws {HearsayError} `ERR_BAD_OPTION` for an invalid argument, or if the node lacks the region or zone that `by`
   *   needs; `ERR_BUSY` if 64 gauges are already open; `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * const load = node.aggregate('load')
   * load.set(0.7)
   * for await (const { mean } of load) console.log(mean.value)
   */
  aggregate(name: string, options?: GaugeOptions): Gauge

  /**
   * Returns the latest aggregate of every cluster-wide gauge, by name. The result includes gauges that are not open on
   * this node.
   *
   * @example
   * console.log(node.aggregates().get('load')?.mean.value)
   */
  aggregates(): ReadonlyMap<string, Aggregate>
}

/**
 * A default plugin that aggregates numeric gauges, across the cluster or by group.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION` if a setting is invalid.
 * @example
 * function setup(context: PluginContext): void {
 *   context.use(aggregate()).aggregate('load').set(0.7)
 * }
 */
export function aggregate(settings: AggregationSettings = {}): Plugin<AggregateApi> {
  checkOptions(settings, { periodMs: 'number', cycles: 'number' }, 'aggregation')
  const { periodMs, cycles } = aggregationOptions(settings)
  return {
    name: 'aggregate',
    setup(context) {
      const gauges = new Gauges(context, { periodMs, cycles })
      context.hook('close', () => gauges.close())
      return { aggregate: (name, options = {}) => gauges.open(name, options), aggregates: () => gauges.results }
    },
  }
}
