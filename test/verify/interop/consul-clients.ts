import { Cluster } from '../../interop/consul/clients/cluster.ts'
import { runScenario } from '../../interop/consul/clients/scenario.ts'
import { findPeer, missingPeer } from '../../support/peers.ts'
import type { Check } from '../check.ts'

const PROGRAMS = ['consul', 'nomad', 'traefik', 'haproxy', 'upstream-prometheus', 'coredns', 'bind9-dnsutils'] as const

/** Consul's clients against agent processes. The small size applies both failures at once. */
export const check: Check = {
  name: 'consul-clients',
  title: 'unmodified Consul clients follow registrations, failures and recoveries, and proxies fail no request',
  async run(size, report, signal) {
    const missing = PROGRAMS.find((program) => findPeer(program) === undefined)
    if (missing !== undefined) return report.skip(missingPeer(missing))
    await using cluster = await Cluster.create(signal)
    await cluster.start()
    await runScenario(cluster, size, report)
  },
}
