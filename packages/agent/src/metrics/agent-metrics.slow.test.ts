import { afterEach, describe, expect, it } from 'vitest'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { type Agent, type AgentOptions, createAgent } from '../agent.ts'

const running: Agent[] = []

async function start(name: string, options: AgentOptions = {}): Promise<Agent> {
  const serf = { leavePropagateMs: 20 }
  const agent = await createAgent({ name, bind: '127.0.0.1:0', http: '127.0.0.1:0', serf, ...options })
  running.push(agent)
  return agent
}

afterEach(async () => {
  await Promise.all(running.splice(0).map((agent) => agent.close()))
})

async function scrape(address: string | undefined): Promise<Map<string, number>> {
  const response = await fetch(`http://${address}/metrics`)
  expect(response.headers.get('content-type')).toMatch(/^text\/plain; version=0\.0\.4/)
  const samples = (await response.text()).split('\n').filter((line) => line !== '' && !line.startsWith('#'))
  return new Map(
    samples.map((line) => [line.slice(0, line.lastIndexOf(' ')), Number(line.slice(line.lastIndexOf(' ')))]),
  )
}

describe('agent metrics', () => {
  it('report the node’s counters and members', async () => {
    const a = await start('a', { partition: { expected: 2 }, stores: { carts: {} } })
    const b = await start('b', { swim: { pushPullIntervalMs: 0 } }) // the first periodic one comes at a random time
    await b.node.join(a.node.address)
    await waitUntil('a sees b', () => a.node.members().length === 2)
    const samples = await scrape(a.httpAddress)
    expect(Object.fromEntries(samples)).toMatchObject({
      'hearsay_members{state="alive"}': 2,
      'hearsay_members{state="failed"}': 0,
      'hearsay_state_changes_total{from="none",to="alive"}': 1,
      hearsay_false_positives_total: 0,
      'hearsay_store_keys{store="carts"}': 0,
      hearsay_may_write: expect.any(Number) as number,
      process_start_time_seconds: expect.any(Number) as number,
    })
    expect(samples.get('hearsay_messages_received_total{type="swim_push_pull",transport="stream"}')).toBe(2) // a join reads first
    const theirs = await scrape(b.httpAddress)
    expect(theirs.get('hearsay_push_pull_duration_seconds_count{result="answered"}')).toBe(2)
    expect(theirs.get('hearsay_push_pull_duration_seconds_bucket{result="answered",le="+Inf"}')).toBe(2)
    await waitUntil('both agree', async () => {
      const [one, other] = await Promise.all([scrape(a.httpAddress), scrape(b.httpAddress)])
      return one.get('hearsay_view_digest') === other.get('hearsay_view_digest')
    })
  })

  it('name the services with critical instances, and an unreachable strong store', async () => {
    const services: NonNullable<AgentOptions['services']> = [
      { name: 'web', id: 'web-1', checks: [{ ttlMs: 3_600_000, status: 'passing' }] },
      { name: 'web', id: 'web-2', checks: [{ ttlMs: 3_600_000, status: 'critical' }] },
      { name: 'db', checks: [{ ttlMs: 3_600_000, status: 'passing' }] },
    ]
    const agent = await start('a', { services, strongStore: { embedded: 'missing' } })
    const finding = 'hearsay_finding{code="ERR_STRONG_STORE"}'
    await waitUntil('the store is reported', async () => (await scrape(agent.httpAddress)).get(finding) === 1)
    const samples = [...(await scrape(agent.httpAddress))].filter(([name]) => name.startsWith('hearsay_service_'))
    expect(samples).toEqual([['hearsay_service_critical_ratio{service="web"}', 0.5]])
  })

  it('measure propagation time once they are scraped', async () => {
    const a = await start('a')
    const b = await start('b')
    await b.node.join(a.node.address)
    await Promise.all([a, b].map(({ node }) => node.topic('any').ready()))
    await scrape(a.httpAddress) // subscribes a to beacons
    await scrape(b.httpAddress) // makes b publish a beacon
    await waitUntil('a beacon has arrived', async () => {
      return (await scrape(a.httpAddress)).get('hearsay_propagation_duration_seconds_count') === 1
    })
  })

  it('include compatibility names on request', async () => {
    const agent = await start('a', { metricsCompat: ['memberlist_client'], dialect: 'memberlist' })
    const samples = await scrape(agent.httpAddress)
    expect(samples.get('memberlist_client_cluster_members_count')).toBe(1)
    expect((await scrape((await start('b')).httpAddress)).has('memberlist_client_cluster_members_count')).toBe(false)
  })

  it('can be served on a separate port, together with only the health checks', async () => {
    const agent = await start('a', { monitor: '127.0.0.1:0', http: false })
    const statusOf = async (path: string): Promise<number> =>
      (await fetch(`http://${agent.monitorAddress}${path}`)).status
    expect(agent.info()).toMatchObject({ http: 'off', monitor: agent.monitorAddress })
    expect(await Promise.all(['/metrics', '/v1/hearsay/health/live', '/v1/hearsay/members'].map(statusOf))).toEqual([
      200, 200, 404,
    ])
    const samples = await scrape(agent.monitorAddress)
    const members = 'hearsay_http_request_duration_seconds_count{route="none",method="GET",code="404"}'
    expect(samples.get(members)).toBe(1)
  })
})
