import { counted } from '../measured.ts'
import { loadRegions } from '../regions.ts'
import { maxOf, minOf, quantile, type Study, type StudyClaim } from '../study.ts'
import { type LanParameter, runLan, runLargePool } from './lan.ts'
import { runWan, type WanParameter } from './wan.ts'

const UNSOURCED = 'An unsourced report claims'

const claims: readonly StudyClaim[] = [
  {
    id: 'all-changes-arrive',
    text: 'Every running load balancer learns of every new, failed or recovered instance, and stops using a failed datacenter',
    measure: 'missed-observations',
    provenance: 'guarantee',
    band: { max: 0 },
  },
  {
    id: 'changes-observed',
    text: 'Load balancers have observed changes',
    measure: 'observations',
    provenance: 'guarantee',
    band: { min: 20 },
  },
  unsourced('visible', 'that a service is visible in its whole cluster within 3 s', 'visible-max-s', 3),
  unsourced('service-removed', 'that a failed service is removed within 10 s', 'service-removed-max-s', 10),
  unsourced(
    'host-removed',
    'that a failed service is removed within 15 s. We take the median for machines that become unreachable',
    'host-removed-median-s',
    15,
  ),
  {
    ...unsourced(
      'pool-removed',
      'that a failed service is removed within 15 s. We take the longest time for an unreachable machine in the large cluster',
      'pool-removed-max-s',
      15,
    ),
    needs: 'simulation',
  },
  unsourced(
    'recovered',
    'that a machine that was wrongly removed is listed again within 30 s',
    'recovered-median-s',
    30,
  ),
  unsourced('global', 'that a change reaches all datacenters within 30 s', 'global-max-s', 30),
  unsourced('outage', 'that discovery still works in 30 s when 30 % of the clusters fail', 'failover-s', 30),
  unsourced(
    'remote-lookup',
    'that a lookup in another datacenter takes 200 ms. We time the lookup in the nearest one',
    'lookup-min-ms',
    200,
  ),
  {
    id: 'local-lookups',
    text: 'No local lookup fails while other datacenters are down',
    measure: 'local-lookup-failures',
    provenance: 'pilot',
    band: { max: 0 },
  },
  {
    id: 'traffic',
    text: 'A member sends less than 6 kB per second while a few services change',
    measure: 'traffic-bytes-per-s',
    provenance: 'pilot',
    band: { min: 50, max: 6000 },
    needs: 'simulation',
  },
]

function unsourced(id: string, text: string, measure: string, max: number): StudyClaim {
  return { id, text: `${UNSOURCED} ${text}`, measure, published: max, provenance: 'unsourced', band: { max } }
}

function count(value: number, min: number, max: number, description: string) {
  return { default: value, min, max, integer: true, description }
}

/** A study of service discovery, both within one datacenter and across many. */
export const study: Study<LanParameter | WanParameter> = {
  name: 'consul',
  aliases: ['hashicorp'],
  title: 'Service discovery with LAN and WAN pools',
  question:
    'Is a new service visible within 3 s, a failed one removed within 15 s, and a change known in other datacenters within 30 s?',
  seconds: 12,
  parameters: {
    nodes: count(60, 3, 5000, 'The members of the large datacenter'),
    services: count(2, 1, 100, 'The service instances on each of its members'),
    changes: count(3, 1, 20, 'The instances that are registered and then fail, on at most a third of the members'),
    checkIntervalMs: count(2000, 50, 30_000, 'The interval of health checks, in milliseconds'),
    probeIntervalMs: count(1000, 100, 2000, 'The interval of SWIM’s probes in that datacenter, in milliseconds'),
    poolNodes: count(1000, 3, 20_000, 'The members of a pool that runs only SWIM, in virtual time'),
    datacenters: count(12, 3, 200, 'The federated datacenters'),
    gateways: count(2, 1, 5, 'The gateways of each federated datacenter'),
    datacenterServices: count(50, 0, 2000, 'Further services in each federated datacenter'),
    failedShare: { default: 0.3, min: 0, max: 0.9, description: 'The share of the datacenters that lose power' },
    expireAfterMs: count(300_000, 2000, 3_600_000, 'How long a remote copy is used without contact, in milliseconds'),
    loss: { default: 0.01, min: 0, max: 0.05, description: 'The probability that a packet is lost' },
  },
  sizes: {
    small: { nodes: 8, changes: 2, poolNodes: 30, datacenters: 4, gateways: 1, datacenterServices: 2 },
    real: {
      nodes: 6,
      changes: 1,
      checkIntervalMs: 200,
      probeIntervalMs: 300,
      datacenters: 4,
      gateways: 1,
      expireAfterMs: 4000,
    },
    full: { nodes: 200, services: 10, changes: 10, datacenters: 100, gateways: 1, datacenterServices: 500 },
  },
  claims,
  memoryBytes: ({ nodes, services, poolNodes, datacenters, gateways, datacenterServices }) =>
    100e6 +
    Math.max(
      nodes * nodes * (8000 + 1500 * services),
      poolNodes * (30_000 + 16 * poolNodes),
      datacenters * (datacenters * gateways * 55_000 + datacenterServices * (gateways + 1) * 2000),
    ),

  async run(context) {
    const { nodes, poolNodes, datacenters, loss, checkIntervalMs } = context.parameters
    const regions = loadRegions(context.data, datacenters)
    const regionOf = new Map(regions.names.map((region) => [region.replace('.', '-'), region]))
    const regionLatencyMs = (from: string, to: string): number =>
      regions.latencyMs(regionOf.get(from) ?? '', regionOf.get(to) ?? '')

    context.progress(0, `starting ${nodes} members`)
    const lan = await context.withNetwork({ loss }, (net) => runLan(context, net))
    const pool = context.isReal ? undefined : await runLargePool(context)
    context.progress(0.5, `federating ${datacenters} datacenters`)
    const wan = await context.withNetwork({ loss, regionLatencyMs }, (net) =>
      runWan(context, net, [...regionOf.keys()]),
    )

    const visible = maxOf(lan.visible)
    const serviceRemoved = maxOf(lan.serviceRemoved)
    const hostRemoved = quantile(lan.hostRemoved, 0.5)
    const global = maxOf([wan.replicated, wan.onDemand, wan.duringOutage])
    const bars = [
      ['Visible', visible.value, 3],
      ['Service removed', serviceRemoved.value, 10],
      ['Host removed', Math.max(...lan.hostRemoved), 15],
      ...(pool ? [[`Host of ${poolNodes}`, Math.max(...pool), 15] as const] : []),
      ['All datacenters', global.value, 30],
      ['Failover', wan.failover, 30],
    ] as const
    const range = (seconds: number[]): string =>
      `${Math.min(...seconds).toFixed(1)} to ${Math.max(...seconds).toFixed(1)} s`
    const removed = Math.max(serviceRemoved.value, ...lan.hostRemoved, ...(pool ?? []))
    const goals = [visible.value <= 3, removed <= 15, global.value <= 30]
    const reached = goals.filter(Boolean).length
    const answer =
      reached === goals.length ? 'Yes, all three goals are met.' : `No, the run meets ${reached} of the three goals.`
    const local = wan.localFailures === 0 ? 'never failed' : `failed ${counted(wan.localFailures, 'time')}`
    return {
      summary: [
        `${answer} A new instance was visible to all ${nodes} members within ${(1000 * visible.value).toFixed(0)} ms, a failed one was removed within ${removed.toFixed(1)} s, and a change reached all ${datacenters} datacenters within ${global.value.toFixed(2)} s.`,
        `A new instance does not wait for gossip rounds. Each member forwards the news at once to several others, and a hop within a datacenter takes about a millisecond. The baseline reached ${lan.sketch.seen} of the ${nodes} members, including the sender, and ${lan.sketch.stale} of them still listed the instance after its machine had become unreachable.`,
        `A removal must wait until the failure is detected. An instance counts as failed after three failed health checks, which run every ${checkIntervalMs / 1000} s. Its removal took ${range(lan.serviceRemoved)}. If a whole machine stops answering, the other members must notice its silence. That took ${range(lan.hostRemoved)}${pool ? `, and ${range(pool)} in a large cluster of ${poolNodes} members` : ''}.`,
        `Finally, we cut the power of ${counted(wan.failed, 'datacenter')}, on which ${counted(wan.affected, 'client')} in other datacenters depended. Those clients kept choosing dead instances for up to ${wan.failover.toFixed(1)} s. Meanwhile, lookups of a service in a client’s own datacenter ${local}.`,
      ],
      measurements: {
        observations: lan.observations.seen + wan.observations.seen,
        'missed-observations': lan.observations.missed + wan.observations.missed,
        'sketch-missed-observations': lan.sketch.missed,
        'sketch-stale-listings': lan.sketch.stale,
        'visible-max-s': visible,
        'service-removed-max-s': serviceRemoved,
        'host-removed-median-s': hostRemoved,
        'host-removed-max-s': maxOf(lan.hostRemoved),
        'recovered-median-s': quantile(lan.recovered, 0.5),
        'replicated-s': wan.replicated,
        'on-demand-s': wan.onDemand,
        'during-outage-s': wan.duringOutage,
        'global-max-s': global,
        'lookup-min-ms': minOf(wan.lookups),
        'lookup-max-ms': maxOf(wan.lookups),
        'affected-clients': wan.affected,
        'failover-s': wan.failover,
        'local-lookup-failures': wan.localFailures,
        ...(pool && {
          'pool-removed-median-s': quantile(pool, 0.5),
          'pool-removed-max-s': maxOf(pool),
          'traffic-bytes-per-s': lan.bytesPerSecond,
        }),
      },
      figures: [
        {
          title: 'Time until the last observer has seen a change',
          xLabel: 'Change',
          yLabel: 'Seconds',
          series: [
            { label: 'hearsay, slowest', points: bars.map(([x, value]) => ({ x, value })) },
            { label: 'Unsourced claim', points: bars.map(([x, , value]) => ({ x, value })) },
          ],
        },
      ],
    }
  },
}
