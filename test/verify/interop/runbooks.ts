import { runScenario } from '../../release/package/run-scenario.ts'
import type { Check } from '../check.ts'

/** Both sizes run the same scenario. */
export const check: Check = {
  name: 'runbooks',
  title: 'every runbook works as written, on Debian hosts in two datacenters',
  smallTimeoutMs: 900_000,
  async run(_size, report, signal) {
    await runScenario('runbooks', ['etcd', 'prometheus', 'bind9-dnsutils'], report, signal)
  },
}
