import type { Datacenter, FederationStats } from 'hearsay/plugins'
import type { MetricFamily } from '../metrics/family.ts'

/** The metrics of federation. Those by datacenter have values only on gateways. */
export const FEDERATION_FAMILIES: readonly MetricFamily[] = [
  byDatacenter('up', 'Whether the copy of a datacenter’s replicated services is current.', ({ state }) =>
    Number(state === 'current'),
  ),
  byDatacenter(
    'age_seconds',
    'Time since a datacenter last confirmed that copy.',
    ({ ageMs }) => ageMs && ageMs / 1000,
  ),
  byDatacenter('rtt_seconds', 'Round-trip time to a datacenter.', ({ rttMs }) => rttMs && rttMs / 1000),
  byDatacenter('gateways', 'Live gateways of a datacenter.', ({ gateways }) => gateways.length),
  unlabeled('gauge', 'copies', 'Copies of other datacenters’ services that are kept up to date.', 'copies'),
  unlabeled('gauge', 'pending_calls', 'Requests and long polls that wait for a gateway.', 'pending'),
  unlabeled('counter', 'gateway_failures_total', 'Times that a gateway stopped responding.', 'gatewayFailures'),
]

function byDatacenter(
  name: string,
  help: string,
  valueOf: (datacenter: Datacenter) => number | undefined,
): MetricFamily {
  const read: MetricFamily['read'] = ({ stats }) =>
    (stats.federation?.datacenters ?? []).flatMap((datacenter) => {
      const value = valueOf(datacenter)
      return value === undefined ? [] : [[{ datacenter: datacenter.name }, value]]
    })
  return { name: `hearsay_federation_${name}`, help, type: 'gauge', read }
}

function unlabeled(
  type: MetricFamily['type'],
  name: string,
  help: string,
  field: Exclude<keyof FederationStats, 'datacenters'>,
): MetricFamily {
  return { name: `hearsay_federation_${name}`, help, type, read: ({ stats }) => [[{}, stats.federation?.[field] ?? 0]] }
}
