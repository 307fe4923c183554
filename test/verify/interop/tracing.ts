import { checkDashboardQueries } from '../../features/metrics/dashboard-queries.ts'
import type { Check } from '../check.ts'

/** Observes embedded nodes with the real OpenTelemetry SDK and a real Prometheus. */
export const check: Check = {
  name: 'tracing',
  title:
    'Prometheus scrapes an embedded node, and every query of the Grafana dashboard that applies to it returns data',
  async run(_size, report) {
    await checkDashboardQueries(report)
  },
}
