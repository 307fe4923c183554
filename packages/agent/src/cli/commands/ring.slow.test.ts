import { BUILT_IN } from '../../../../hearsay/src/features/rpc/index.ts'
import { createNode, type HearsayNode } from 'hearsay'
import { type Ring, ring, shardedMap } from 'hearsay/plugins'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { runCli } from '../../../../../test/support/run-cli.ts'
import type { ProgramResult } from '../../../../../test/support/run-program.ts'
import { waitUntil } from '../../../../../test/support/wait-until.ts'
import { type Agent, createAgent, type RingOwnersResponse, type RingResponse } from '../../index.ts'

const MEMBERS = [
  { name: 'a', zone: 'east', weight: 1 },
  { name: 'b', zone: 'east', weight: 1 },
  { name: 'c', zone: 'west', weight: 2 },
  { name: 'd', zone: 'west', weight: 0 },
]
const nodes: Pick<HearsayNode, 'close'>[] = []
const carts: Ring[] = []
let agent: Agent

beforeAll(async () => {
  agent = await createAgent({ name: 'agent', bind: '127.0.0.1:0', http: '127.0.0.1:0' })
  for (const { name, zone, weight } of MEMBERS) {
    const node = await createNode({ name, zone, bind: '127.0.0.1:0', join: agent.node.address, plugins: [ring()] })
    nodes.push(node)
    carts.push(node.ring('carts', { weight, handle: () => name }))
    if (name === 'd') node.ring('empty', { weight: 0 })
  }
  await waitUntil('all know the owners', () => carts.every((one) => one.members().length === 3))
})

afterAll(async () => {
  await Promise.all([agent, ...nodes].map((one) => one.close()))
})

function run(args: readonly string[], isTerminal = false): Promise<ProgramResult> {
  return runCli(['ring', ...args, '--http', agent.httpAddress ?? ''], { isTerminal })
}

describe('hearsay ring', () => {
  it('lists the rings', async () => {
    expect(await run([])).toMatchObject({ code: 0, stdout: 'carts\t3\t4\t0\t0\t0\nempty\t0\t1\t0\t0\t0\n', stderr: '' })
  })

  it('names the same owner and replicas as the members, also for a moved key', async () => {
    const [local] = carts as [Ring]
    await local.move('moved', local.owner('moved').name === 'a' ? 'b' : 'a')
    await waitUntil('the key has moved', () => local.members().some(({ movedShards }) => movedShards > 0))
    for (const key of ['moved', 'a&b=ü/?', '', '1', '2', '3', '4', '5']) {
      const { owners } = JSON.parse((await run(['carts', '--key', key, '--json'])).stdout) as RingOwnersResponse
      expect(owners).toMatchObject(local.owners(key, 3).map(({ name, zone }) => ({ name, zone })))
    }
    expect((await run(['carts', '--key', '1', '--count', '2'])).stdout).toMatch(/^.\t\w+\towner\n.\t\w+\treplica\n$/)
  })

  it('shows shares, balance and load', async () => {
    const [local] = carts as [Ring]
    const load = setInterval(() => void local.request('hot'), 10)
    const results = [await run(['carts', '--json']), await run(['carts'], true)]
    clearInterval(load)
    const { members, maxOverMean } = JSON.parse(results[0]?.stdout ?? '') as RingResponse
    expect(members).toMatchObject(MEMBERS.map((one) => ({ ...one, share: expect.closeTo(one.weight / 4, 2) })))
    expect(members.filter((one) => one.requestsPerSecond !== 0)).toMatchObject([{ name: local.owner('hot').name }])
    expect(maxOverMean).toBeCloseTo(1, 1)
    expect(results[1]?.stdout).toMatch(
      /^a +east +1 +2[45]\.\d% █{10} .*^c +west +2 +\d\d\.\d% █{20} .*^max\/mean: 1\.0/ms,
    )
  })

  it('reports an unknown ring, an empty ring and invalid arguments', async () => {
    expect(await run(['cart'])).toMatchObject({
      code: 3,
      stderr: expect.stringContaining('the rings are: carts, empty'),
    })
    expect((await run(['empty', '--key', 'a'])).code).toBe(3)
    for (const invalid of [
      ['--key', 'a'],
      ['carts', '--count', '2'],
      ['carts', '--key', 'a', '--count', '0'],
    ])
      expect((await run(invalid)).code).toBe(2)
  })

  it('shows a handoff that is in progress', async () => {
    const options = { bind: '127.0.0.1:0', join: agent.node.address, plugins: [ring()] }
    const from = await createNode({ name: 'from', ...options })
    const to = await createNode({ name: 'to', ...options })
    nodes.push(from, to)
    const jobs = from.ring('jobs', { state: new Map([['job', 1]]) })
    await jobs.acquire('job')
    to.ring('jobs', { state: new Map() })
    jobs.setWeight(0)
    await waitUntil('the held key is listed', async () => (await run([])).stdout.includes('jobs\t1\t2\t1\t'))
  })

  it('shows the backups of a sharded map, and reads and deletes its keys', async () => {
    const open = async (name: string) => {
      const node = await createNode({ name, bind: '127.0.0.1:0', join: agent.node.address, plugins: [shardedMap()] })
      nodes.push(node)
      const map = node.shardedMap('users')
      await map.ready()
      return map
    }
    const map = await open('m1')
    await map.set('asha', { roles: new Set(['admin']) })
    expect((await run([])).stdout).toContain('map:users\t1\t1\t0\t1\t1\n')
    await open('m2')
    expect((await run([])).stdout).toContain('map:users\t2\t2\t0\t1\t0\n')
    const asha = ['map:users', '--key', 'asha']
    expect((await run(asha)).stdout).toMatch(/^m\d\t\towner\nm\d\t\tbackup\n$/)
    expect(await run([...asha, '--get'])).toMatchObject({ code: 0, stdout: '{"roles":["admin"]}\n' })
    expect((await run([...asha, '--delete'])).code).toBe(0)
    expect(await map.get('asha')).toBeUndefined()
    for (const flag of ['--get', '--delete']) expect((await run([...asha, flag])).code).toBe(3)
    expect((await run(['carts', '--key', 'a', '--get'])).code).toBe(2)
  })

  it('exits with 4 and names a member that gives no valid answer', async () => {
    const node = await createNode({ name: 'odd', bind: '127.0.0.1:0', join: agent.node.address })
    nodes.push(node)
    node.handle('hearsay.ring.describe', () => 'nonsense', { [BUILT_IN]: true } as object)
    await waitUntil('the agent knows the member', () => agent.node.member('odd') !== undefined)
    const expected = { code: 4, stdout: expect.stringContaining('carts'), stderr: expect.stringContaining('from: odd') }
    expect(await run([])).toMatchObject(expected)
  })
})
