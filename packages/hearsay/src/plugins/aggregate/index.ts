import type { Plugin } from '../../node/plugin.ts'
import type { Aggregate } from '../../protocols/state/index.ts'
import type { Gauge, GaugeOptions } from './gauge.ts'
import { Gauges } from './gauges.ts'

export { Gauge, type GaugeOptions } from './gauge.ts'

/** The methods that {@link aggregate} adds to a node. */
export interface AggregateApi {
  /**
   * Registers a gauge that is aggregated across the cluster. Each node sets its own value and receives estimates of the
   * mean, sum, minimum, maximum, quantiles and node count every 30 seconds.
   *
   * @param name - 1 to 128 bytes of UTF-8.
   * @throws {HearsayError} `ERR_BAD_OPTION`; `ERR_BUSY` if 64 gauge names are already open; `ERR_ABORTED`;
   *   `ERR_CLOSED`.
   * @example
   * const load = node.aggregate('load')
   * load.set(0.7)
   * for await (const { mean } of load) console.log(mean.value)
   */
  aggregate(name: string, options?: GaugeOptions): Gauge

  /**
   * Returns the latest aggregate of every gauge in the cluster, by name, including gauges that are not open on this
   * node.
   *
   * @example
   * console.log(node.aggregates().get('load')?.mean.value)
   */
  aggregates(): ReadonlyMap<string, Aggregate>
}

/**
 * Adds cluster-wide aggregates of numeric gauges. It is a default plugin.
 *
 * @example
 * function setup(context: PluginContext): void {
 *   context.use(aggregate()).aggregate('load').set(0.7)
 * }
 */
export function aggregate(): Plugin<AggregateApi> {
  return {
    name: 'aggregate',
    setup(context) {
      const gauges = new Gauges(context)
      context.hook('close', () => gauges.close())
      return { aggregate: (name, options = {}) => gauges.open(name, options), aggregates: () => gauges.results }
    },
  }
}
