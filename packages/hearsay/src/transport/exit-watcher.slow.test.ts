import { describe, expect, it } from 'vitest'
import { type ClusterOptions, KEYS, type MapCluster, start } from '../../../../test/features/sharded-map/cluster.ts'
import { rejectingFirewall } from '../../../../test/support/rejecting-firewall.ts'

/** Starts members with a map. `failed` lists each verdict of each member. */
async function watched(size: number, network: ClusterOptions = {}): Promise<MapCluster & { failed: string[] }> {
  const cluster = await start(size, {}, 1, { latency: 0.5, ...network })
  const failed: string[] = []
  for (const { node } of cluster.members) node.on('fail', (member) => failed.push(member.name))
  return { ...cluster, failed }
}

describe.each([2, 4])('among %i members with a map', (size) => {
  it('an exit is noticed at once', async () => {
    const { net, members, failed } = await watched(size)
    await net.advance(500_000) // the idle connections have been replaced
    net.crash(members[1].node)
    await net.advance(100)
    expect(failed).toEqual(Array(size - 1).fill('n1'))
  })

  it.for(['alone', 'during a pause', 'with blocked TCP', 'as the path slows', 'in an outage'])(
    'a reset of all connections %s is no exit',
    async (when) => {
      const { net, members, failed } = await watched(size)
      const { node } = members[1]
      if (when === 'with blocked TCP') net.drop('tcp', undefined, [node])
      if (when === 'as the path slows') net.addLatency(60)
      net.resetConnections(node)
      if (when === 'in an outage') net.setTimeout(net.drop('udp'), 2000)
      if (when === 'in an outage') net.setTimeout(net.drop('tcp', [members[0].node]), 2000)
      if (when === 'during a pause') net.block(node, 3000)
      await net.advance(10_000)
      expect(failed).toEqual([])
    },
  )

  it('resets on a link that loses 30% are no exit', async () => {
    const { net, members, failed } = await watched(size)
    net.addLoss(0.3)
    for (let i = 0; i < 20; i++) {
      net.resetConnections(members[1].node)
      await net.advance(3000)
    }
    expect(failed).toEqual([])
  })

  it.for([
    ['TCP', 3000],
    ['TCP and UDP', 3000],
  ] as const)('a firewall that rejects %s for %i ms is no exit', async ([protocols, ms]) => {
    let isOn = false
    const { net, members, failed } = await watched(size, { plugins: [rejectingFirewall(() => isOn)] })
    isOn = true
    if (protocols !== 'TCP') net.drop('udp')
    const writes = Promise.all(KEYS.map((key) => members[0].map.set(key, 1)))
    await net.advance(ms)
    isOn = false
    net.heal()
    await net.settle(writes)
    await net.advance(10_000)
    expect(failed).toEqual([])
  })

  it('a leave that nobody has heard of is no exit', async () => {
    const { net, members, failed } = await watched(size)
    net.drop('udp')
    await net.settle(members[1].node.leave({ timeoutMs: 100 }))
    await net.advance(200)
    expect(failed).toEqual([])
  })
})

it('takes no idle connection that its acceptor closes for an exit, even behind a firewall that rejects', async () => {
  let rule = (_from: string, _to: string): boolean => false
  const { net, members, failed } = await watched(3, { plugins: [rejectingFirewall((from, to) => rule(from, to))] })
  const [{ node: a }, { node: b }] = members
  rule = (from, to) => from === a.address && to === b.address
  net.drop('udp', [a], [b])
  await net.advance(400_000)
  expect(failed).toEqual([])
})

it('reports at once the loss of keys whose holders have all exited on other hosts', async () => {
  const { net, members, all } = await watched(3)
  await all((key) => members[0].map.set(key, 1))
  for (const { node } of members.slice(1)) net.crash(node)
  await all((key) => members[0].map.set(key, 2, { timeoutMs: 2000 }))
  expect(members[0].warnings).toContain('ERR_KEYS_LOST')
})
