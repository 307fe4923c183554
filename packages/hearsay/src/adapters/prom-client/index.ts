/** Exports a node's metrics through prom-client. Needs the package `prom-client`. */
import { checkOptions, type DurationStats, withMethods } from 'hearsay-common'
import { checkPeerVersion } from 'hearsay-common/node'
import { register, type Registry } from 'prom-client'
import type { Plugin } from '../../node/plugin.ts'
import type { MetricLabels } from '../metrics/family.ts'
import { exportNode, type Metric } from '../metrics/node-metrics.ts'

/** The methods of a `Registry` that are used. The class has a type parameter only since prom-client 15. */
type MetricRegistry = Pick<Registry, 'registerMetric' | 'removeSingleMetric'>

/** Options for {@link prometheus}. */
export interface PrometheusOptions {
  /** The registry that your application serves. Default: prom-client's global `register`. */
  readonly registry?: MetricRegistry | undefined
}

/**
 * A plugin that exposes the node's metrics in a prom-client registry while the node is open. The metrics are computed
 * when the registry is read. Each series has a `hearsay_node` label with the node's name, so several nodes can share a
 * registry.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION` if `registry` is not a registry; `ERR_MISSING_DEPENDENCY` before
 *   prom-client 13.
 * @example
 * import { register } from 'prom-client'
 *
 * const node = await createNode({ plugins: [prometheus()] })
 * console.log(await register.metrics())
 */
export function prometheus(options: PrometheusOptions = {}): Plugin {
  checkPeerVersion('prom-client', 'prometheus()') // not at load, because the agent passes a registry of its own copy
  const { registry = register } = checkOptions(options, {
    registry: withMethods('a Registry of prom-client', 'registerMetric'),
  })
  return {
    name: 'prometheus',
    setup(context) {
      exportNode(context, registry, (metrics) => registerMetrics(registry, metrics))
      return {}
    },
  }
}

/**
 * Adds metrics to a registry, replacing any existing metrics of the same name.
 *
 * @example
 * import { register } from 'prom-client'
 *
 * registerMetrics(register, [{ name: 'up_seconds', help: 'Uptime.', type: 'gauge', read: () => [[{}, process.uptime()]] }])
 */
export function registerMetrics(registry: MetricRegistry, metrics: readonly Metric[]): void {
  for (const metric of metrics) {
    const { name, help, type } = metric
    const values = (): object[] =>
      metric.type === 'histogram'
        ? metric.read().flatMap(([labels, stats]) => histogram(name, labels, stats))
        : metric.read().map(([labels, value]) => ({ labels, value }))
    // prom-client's own classes store their values. For OpenMetrics, the registry changes the `name` of a counter.
    const collector = {
      name,
      type,
      get: async () => ({ name: collector.name, help, type, aggregator: 'sum', values: values() }),
      reset() {},
    }
    registry.removeSingleMetric(name)
    registry.registerMetric(collector as never)
  }
}

function histogram(name: string, labels: MetricLabels, { count, sumMs, buckets }: DurationStats): object[] {
  const limits = [...buckets.map(([ms, bucketCount]) => [ms / 1000, bucketCount]), ['+Inf', count]]
  return [
    ...limits.map(([le, value]) => ({ metricName: `${name}_bucket`, labels: { ...labels, le }, value })),
    { metricName: `${name}_sum`, labels, value: sumMs / 1000 },
    { metricName: `${name}_count`, labels, value: count },
  ]
}

export type { Metric } from '../metrics/node-metrics.ts'
