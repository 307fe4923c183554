import { afterEach, expect, it, vi } from 'vitest'
import { KEYS, start } from '../../../../../test/features/sharded-map/cluster.ts'
import { runDisks } from '../../../../../test/features/sharded-map/disks.ts'
import { ScriptedCluster } from '../../../../../test/features/sharded-map/scripted-cluster.ts'
import { Link } from './protocol/link.ts'

afterEach(() => void vi.restoreAllMocks())

it('starts no map from an empty disk while a member is about to enter it', () => {
  const cluster = new ScriptedCluster()
  const run = (...lines: string[]) => lines.flatMap((line) => cluster.run(line))
  run('disks', 'members full', 'tick 1')
  expect(run('set full x 1')).toContain('full: commits x=1')
  run('crash full', 'entering empty', 'members empty', 'tick 5')
  expect(run('set empty x 2')).toEqual(['empty: does not serve x'])
  run('entering', 'members empty full', 'settle', 'tick 1', 'settle')
  expect(run('get empty x', 'get full x')).toEqual(['empty: x=1', 'full: x=1'])
})

it('does not retry a write after a pause in which its result may have been forgotten', async () => {
  const { net, members, all } = await start(3, {}, 1, { latency: 10 })
  const [client, other] = members
  const errors = KEYS.map((key) =>
    client.map.increment(key).then(
      () => undefined,
      (error: Error) => error.cause,
    ),
  )
  await net.advance(5)
  net.pause(client.node)
  await net.advance(11 * 60_000)
  net.resume(client.node)
  expect((await net.settle(Promise.all(errors))).map(String)).toContain('Error: this process was paused for too long')
  expect(await all((key) => other.map.get(key))).not.toContain(2)
})

it('reports no loss when all members stop with an empty map', async () => {
  const { net, members } = await start(3)
  const onLoss = vi.fn()
  for (const { map } of members) map.on('loss', onLoss)
  const results = await net.settle(Promise.all(members.map(({ node }) => node.leave())))
  expect([onLoss.mock.calls, results.flatMap(({ unconfirmed }) => unconfirmed)]).toEqual([[], []])
})

it('lets the last voter with the partition option report that it leaves behind a partition', async () => {
  const { net, members, add } = await start(0)
  for (let i = 0; i < 2; i++) await add({}, { partition: { expected: 2 } })
  const [{ node: last }, { node: other }] = members
  await net.until(() => last.partition?.view.quorumStatus === 'majority', 60_000, 100)
  net.partition([last], [other])
  await net.advance(30_000)
  last.partition?.forgetMissing()
  await net.until(() => last.partition?.view.quorumStatus === 'majority', 60_000, 100)
  expect((await net.settle(last.leave())).unconfirmed).toContainEqual(expect.objectContaining({ kind: 'vote' }))
})

it('loses no write while a member with a failed disk keeps a spare copy', async () => {
  const sendUnstored = vi.spyOn(Link.prototype, 'sendUnstored')
  for (let seed = 1; seed <= 30 && sendUnstored.mock.calls.length === 0; seed++) {
    const [{ failure }] = await runDisks(seed, { backups: 1, requireQuorum: true, hasDisks: true }, 'hosts')
    expect(failure, `seed ${seed}`).toBeUndefined()
  }
  expect(sendUnstored).toHaveBeenCalled()
})
