import type { NodeWarning } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import type { ReplicatedValue } from '../../index.ts'
import { BoundedCounter } from './protocol/types/bounded-counter.ts'
import type { Crdt } from './protocol/types/crdt.ts'
import type { EscrowLedger } from './protocol/types/escrow-ledger.ts'
import type { Escrow } from './protocol/types/escrow.ts'
import { GCounter } from './protocol/types/g-counter.ts'
import { Stock } from './protocol/types/stock.ts'
import { type DataNetwork, dataNetwork, type DataNode } from '../../../../../test/support/data-node.ts'

type Shop = ReplicatedValue<BoundedCounter>
type Trio<T> = [T, T, T]
type EscrowType = Crdt<EscrowLedger, Escrow>

interface Sale {
  readonly net: DataNetwork
  readonly nodes: Trio<DataNode>
  readonly shops: Trio<Shop>
  readonly warnings: NodeWarning[]
}

/** Returns three nodes, of which the first has added 1000 units. */
async function openShops(type: EscrowType): Promise<Sale> {
  const net = dataNetwork()
  const nodes = (await net.createCluster(3)) as Trio<DataNode>
  const warnings: NodeWarning[] = []
  for (const node of nodes) node.on('warning', (warning) => warnings.push(warning))
  const shops = nodes.map((node) => node.crdt('tickets', type)) as Trio<Shop>
  shops[0].value.add(1000)
  await net.advance(3000)
  return { net, nodes, shops, warnings }
}

function reclaimAll({ value }: Shop): number {
  return value.reclaim(value.stranded.map(({ replica }) => replica))
}

describe.each<EscrowType>([BoundedCounter, Stock])('take() of a $kind', (type) => {
  it('says whether to retry', async () => {
    const { net, nodes, shops } = await openShops(type)
    expect(shops[1].value.take(1000)).toMatchObject({ granted: false, reason: 'pending' })
    expect(shops[1].value.take(1001)).toMatchObject({ granted: false, reason: 'sold-out' })
    const fresh = (await net.createNode({ join: nodes[0].address })).crdt('tickets', type)
    expect(fresh.value.take()).toMatchObject({ granted: false, reason: 'pending' })
  })

  it('waits for the first sync and for rights, until all are sold', async () => {
    const { net, nodes, shops } = await openShops(type)
    const fresh = (await net.createNode({ join: nodes[0].address })).crdt('tickets', type)
    expect(await net.settle(fresh.take())).toEqual({ granted: true })
    expect(await net.settle(shops[0].take(400))).toEqual({ granted: true })
    expect(await net.settle(shops[1].take(599))).toEqual({ granted: true })
    expect(await net.settle(shops[2].take())).toMatchObject({ granted: false, reason: 'sold-out' })
  })

  it.each([
    [600, 1, 1],
    [7, 60, 142],
  ])('serves nodes that compete for %d units at a time', async (amount, calls, granted) => {
    const { net, shops } = await openShops(type)
    const takes = shops.flatMap((shop) => Array.from({ length: calls }, () => shop.take(amount)))
    const results = await net.settle(Promise.all(takes))
    expect(results.filter((result) => result.granted)).toHaveLength(granted)
  })

  it('takes nothing after a timeout, an abort or a close', async () => {
    const { net, nodes, shops } = await openShops(type)
    const heal = net.partition([nodes[0]], nodes.slice(1))
    const controller = new AbortController()
    const takes = Promise.allSettled([
      shops[1].take(5, { timeoutMs: 500 }),
      shops[1].take(5, { signal: controller.signal }),
      shops[0].take(5, { signal: AbortSignal.abort() }),
      shops[2].take(5),
    ])
    controller.abort()
    void shops[2].close()
    const codes = ['ERR_TIMEOUT', 'ERR_ABORTED', 'ERR_ABORTED', 'ERR_CLOSED']
    expect(await net.settle(takes)).toMatchObject(codes.map((code) => ({ reason: { code } })))
    heal()
    await net.advance(5000)
    expect(shops[1].value.value).toBe(1000)
  })
})

describe('take()', () => {
  it('reports a reserve as pending, also while it is being inherited', async () => {
    const { net, nodes, shops } = await openShops(Stock)
    expect(shops[0].value.take(400)).toEqual({ granted: false, reason: 'pending', available: 250, holders: [] })
    net.crash(nodes[0])
    expect(await net.settle(shops[1].take(500, { timeoutMs: 60_000 }), 60_000)).toEqual({ granted: true })
  })

  it('is refused for other types', async () => {
    const node = await dataNetwork().createNode()
    const likes = node.crdt('likes', GCounter) as unknown as Shop
    await expect(likes.take()).rejects.toMatchObject({ code: 'ERR_UNSUPPORTED' })
  })
})

describe('stranded rights', () => {
  it.each<EscrowType>([BoundedCounter, Stock])('of a $kind are reported after a full restart', async (type) => {
    const net = dataNetwork()
    const warnings: NodeWarning[] = []
    const open = (node: DataNode): Promise<Shop> => {
      node.on('warning', (warning) => warnings.push(warning))
      return net.settle(node.crdt('tickets', type, { durable: 'tickets' }))
    }
    const first = await net.createNode()
    const before = await open(first)
    before.value.add(70)
    const { unconfirmed } = await net.settle(first.leave())
    expect(unconfirmed).toMatchObject([{ isOnDisk: true, message: expect.stringContaining('reclaim()') }])
    const node = await net.restart(first)
    const shop = await open(node)
    expect(await net.settle(shop.take())).toMatchObject({ granted: false, reason: 'stranded' })
    await net.advance(180_000)
    const code = 'ERR_RIGHTS_STRANDED'
    const message = expect.stringMatching(/^70 units of value "tickets".*reclaim\(\)/)
    expect(warnings.filter((warning) => warning.code === code)).toMatchObject([{ message }])
    expect(node.findings()).toMatchObject([{ code, advice: expect.stringContaining('reclaim()') }])
    expect(() => shop.value.reclaim(['a'])).toThrow('the argument replicas[0] of reclaim() is "a"')
    expect([reclaimAll(shop), node.findings()]).toEqual([70, []])
  })

  it('are not reported for a graceful leave or for a replica without rights, whose account is still removed', async () => {
    const { net, nodes, shops, warnings } = await openShops(BoundedCounter)
    net.crash(nodes[2])
    await net.settle(nodes[0].leave())
    await net.advance(60_000)
    expect([shops[1].value.stranded, nodes[1].findings()]).toEqual([[], []])
    expect(warnings.map(({ code }) => code)).not.toContain('ERR_RIGHTS_STRANDED')
    expect(shops[1].value.knownReplicas()).toContain(shops[2].replica)
    reclaimAll(shops[1])
    expect(shops[1].value.knownReplicas()).toEqual([shops[1].replica])
  })

  it('include the units that were sent to a crashed replica', async () => {
    const { net, nodes, shops } = await openShops(BoundedCounter)
    net.crash(nodes[1])
    shops[0].value.transfer(shops[1].replica, 30)
    await net.until(() => shops[0].value.stranded.length > 0, 60_000, 100)
    expect(shops[0].value.stranded).toEqual([{ replica: shops[1].replica, rights: 30 }])
    reclaimAll(shops[0])
    expect(shops[0].value.take(1000)).toEqual({ granted: true })
  })

  it('include a reserve whose witnesses have crashed', async () => {
    const { net, nodes, shops } = await openShops(Stock)
    for (const node of nodes.slice(1)) net.crash(node)
    const result = await net.settle(shops[0].take(1000, { timeoutMs: 60_000 }), 60_000)
    expect(result).toMatchObject({ granted: false, reason: 'stranded' })
    expect(shops[0].value.stranded.map(({ rights }) => rights)).toEqual([375, 375])
    reclaimAll(shops[0])
    expect(await net.settle(shops[0].take(1000))).toEqual({ granted: true })
  })

  it('are not reclaimed from a replica that seems to hold none, unless the call names all of them', async () => {
    const { net, nodes, shops } = await openShops(BoundedCounter)
    const heal = net.partition(nodes.slice(0, 2), [nodes[2]])
    await net.advance(60_000)
    shops[0].value.transfer(shops[1].replica, 30)
    shops[2].value.reclaim([])
    heal()
    await net.until(() => shops[2].value.stranded.length === 0, 120_000, 100)
    expect(shops[1].value.take(30)).toEqual({ granted: true })
  })
})

it('sells the last units although all replicas keep asking for them in turn', async () => {
  const net = dataNetwork()
  const stocks = (await net.createCluster(5)).map((node) => node.crdt('tickets', Stock).value)
  await net.advance(3000)
  stocks[4]?.add(4)
  await net.advance(1000)
  for (const stock of stocks) {
    net.setInterval(() => stock.take(10).granted || stock.take(1), 250)
    await net.advance(50)
  }
  await net.advance(10_000)
  expect(stocks.map(({ value }) => value)).toEqual([0, 0, 0, 0, 0])
})
