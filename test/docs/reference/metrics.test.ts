import { virtualNetwork } from 'hearsay/testing'
import { describe, expect, it } from 'vitest'
import { AgentMetrics } from '../../../packages/agent/src/metrics/agent-metrics.ts'
import { code, expectPage, table } from './page.ts'

/** The metrics that have each set of labels. A definition reveals its labels only once it has values. */
const LABELS: Readonly<Record<string, RegExp>> = {
  cache: /^hearsay_cache_/,
  code: /_finding$/,
  datacenter: /_federation_(?:up|age_seconds|rtt_seconds|gateways)$/,
  'from, to': /_state_changes_/,
  'member, via': /_relayed_connections$/,
  pool: /_key_usage_/,
  queue: /_in_broadcast_queue$/,
  reason: /_(?:messages_unsent|packets_dropped|dns_dropped)_/,
  result: /_(?:quarantines|probe_duration|push_pull_duration)_/,
  ring: /^hearsay_ring_/,
  'route, method, code': /_http_request_/,
  sender: /_storm_sender_/,
  service: /^hearsay_service_/,
  singleton: /^hearsay_singleton_/,
  state: /^hearsay_members$/,
  store: /^hearsay_store_/,
  'transport, code': /_dns_responses_/,
  type: /_storm_type_/,
  'type, transport': /^hearsay_messages_(?:sent|received)_/,
  version: /_build_info$/,
}

const labelsOf = (name: string): string => Object.entries(LABELS).find(([, names]) => names.test(name))?.[0] ?? ''

describe('the metrics reference', () => {
  it('matches the definitions', async () => {
    const dns = { responses: { udp: { NOERROR: 1 } }, dropped: { malformed: 1 } }
    const metrics = new AgentMetrics(await virtualNetwork().createNode(), dns as never, ['memberlist_client'])
    const names = metrics.all.map(({ name }) => name)
    expect(new Set(names).size).toBe(names.length)
    for (const [name, labels] of metrics.series()) expect(Object.keys(labels).join(', '), name).toBe(labelsOf(name))

    const rows = metrics.all.map(({ name, type, help }) => [code(name), type, labelsOf(name), help])
    const own = names.indexOf('hearsay_log_dropped_lines_total')
    const compatible = names.findIndex((name) => name.startsWith('memberlist_'))
    const header = ['Metric', 'Type', 'Labels', 'Description']
    await expectPage('metrics', 'the metric definitions', {
      node: () => table(header, rows.slice(0, own)),
      agent: () => table(header, rows.slice(own, compatible)),
      memberlist: () => table(header, rows.slice(compatible)),
    })
  })
})
