import { checkDashboardQueries } from '../../features/metrics/dashboard-queries.ts'
import { checkTraces } from '../../features/tracing/traces.ts'
import type { Check } from '../check.ts'

/** Observes embedded nodes with the real OpenTelemetry SDK and a real Prometheus. */
export const check: Check = {
  name: 'tracing',
  title:
    'a request that crosses three processes forms one trace, and the dashboard’s queries return data for an embedded node',
  async run(_size, report) {
    await checkTraces(report)
    await checkDashboardQueries(report)
  },
}
