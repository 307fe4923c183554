import { afterEach, describe, expect, it, vi } from 'vitest'
import { ShardTable } from '../../../packages/hearsay/src/features/sharded-map/protocol/shard-table.ts'
import { Primary } from '../../../packages/hearsay/src/features/sharded-map/protocol/primary.ts'
import { HandoffSender } from '../../../packages/hearsay/src/features/ring/handoff-sender.ts'
import { KeyQueue } from '../../../packages/hearsay/src/features/ring/key-queue.ts'
import { KEYS as MAP_KEYS, start } from '../../features/sharded-map/cluster.ts'
import { CounterRing, keysOf } from '../../support/counter-ring.ts'

const KEYS = keysOf(12)

/** Sends two requests for each key at once, and then adds members while the first member holds every key. */
async function run(cluster: CounterRing): Promise<void> {
  const first = await cluster.add('a')
  await cluster.increment(first, [...KEYS, ...KEYS])
  const holds = await cluster.net.settle(Promise.all(KEYS.map((key) => first.ring.acquire(key))))
  await cluster.start('b')
  await cluster.net.advance(1000)
  await cluster.net.settle(Promise.all(holds.map(async (hold) => hold?.release())))
  const last = await cluster.add('c')
  expect(await cluster.increment(last, KEYS)).toEqual(KEYS.map(() => 3))
}

/** Increments every key of a map, while two members join the first. */
async function runMap(checkInvariants = false): Promise<void> {
  const { net, members, add, all } = await start(1, {}, 1, { checkInvariants })
  const increment = async (): Promise<number[]> => all(async (key) => (await members[0].map.increment(key)).value)
  for (let count = 0; count < 2; count++) {
    await increment()
    await net.settle((await add()).map.ready())
  }
  expect(await increment()).toEqual(MAP_KEYS.map(() => 3))
}

function violation(rule: string): object {
  return { code: 'ERR_INVARIANT', message: expect.stringContaining(rule) }
}

afterEach(() => void vi.restoreAllMocks())

describe('the invariants of rings and maps', () => {
  it('hold without a bug', () => run(new CounterRing({ checkInvariants: true })))

  it('hold without a bug, in a map', () => runMap(true))

  it('stop a node before it runs a second handler on a key', async () => {
    const enter = Reflect.get(KeyQueue.prototype, 'enter')
    vi.spyOn(KeyQueue.prototype, 'enter').mockImplementation(function (this: KeyQueue<unknown>, ...args) {
      return this.holderOf(args[0]) === undefined ? enter.apply(this, args) : true // it does not wait for its turn
    })
    const cluster = new CounterRing()
    const handle = vi.fn(() => new Promise(() => {}))
    const owner = await cluster.add('a', { handle })
    const caller = await cluster.add('b', { weight: 0 })
    for (let count = 0; count < 2; count++) caller.ring.request('key').catch(() => {})
    await expect(cluster.net.advance(1000)).rejects.toMatchObject(violation('a key has one operation at a time'))
    expect([handle.mock.calls.length, owner.warnings, owner.node.isClosed]).toEqual([1, ['ERR_INVARIANT'], true])
  })

  it('stop an owner that would drop its shard', async () => {
    vi.spyOn(Primary.prototype, 'demote').mockImplementation(() => {}) // it still takes itself for the owner
    await expect(runMap()).rejects.toMatchObject(violation('an owner never drops its shard'))
  })

  it('find work that a handoff overlooks, if the expensive ones are on', async () => {
    const cluster = new CounterRing({ checkInvariants: true })
    const { ring } = await cluster.add('a')
    await cluster.net.settle(Promise.all(KEYS.map((key) => ring.acquire(key))))
    vi.spyOn(HandoffSender.prototype, 'scan').mockImplementation(function* () {}) // it sees no state to hand over
    await expect(cluster.add('b')).rejects.toMatchObject(violation("work on another member's key is reported"))
  })

  it('find the bytes of a dropped copy that are still counted, if the expensive ones are on', async () => {
    const drop = Reflect.get(ShardTable.prototype, 'drop')
    vi.spyOn(ShardTable.prototype, 'drop').mockImplementation(function (this: ShardTable, shard) {
      const { bytes } = this
      drop.call(this, shard)
      this.bytes = bytes
    })
    await runMap()
    await expect(runMap(true)).rejects.toMatchObject(violation('the totals of the copies equal the sums'))
  })
})
