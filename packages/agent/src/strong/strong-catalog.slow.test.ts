import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, type TestContext } from 'vitest'
import { freePort } from '../../../../test/support/free-ports.ts'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { type Agent, type AgentOptions, createAgent } from '../index.ts'

/** Agents with an embedded store on `store`. */
async function createCluster(onTestFinished: TestContext['onTestFinished']) {
  const dataDir = mkdtempSync(join(tmpdir(), 'hearsay-strong-'))
  const agents: Agent[] = []
  onTestFinished(async () => {
    await Promise.all(agents.map((agent) => agent.close()))
    rmSync(dataDir, { recursive: true, force: true })
  })
  const add = async (name: string, options: AgentOptions = {}): Promise<Agent> => {
    const seeds = agents.filter(({ node }) => !node.isClosed).map(({ node }) => node.address)
    const common = { bind: '127.0.0.1:0', http: '127.0.0.1:0', insecureHttp: true, tokenDir: dataDir, join: seeds }
    const agent = await createAgent({ name, ...common, strongStore: { embedded: 'store' }, ...options })
    agents.push(agent)
    await agent.node.ready()
    return agent
  }
  const server = await add('store', { dataDir, bind: `127.0.0.1:${await freePort()}` })
  return { add, dataDir, server, a: await add('a'), b: await add('b') }
}

function call(agent: Agent, path: string, body?: object): Promise<Response> {
  const init = body === undefined ? {} : { method: 'PUT', body: JSON.stringify(body) }
  return fetch(`http://${agent.httpAddress}/v1/${path}`, init)
}

/** Returns the instances of `web` that a consistent read lists, as `node/id:status`. */
async function listed(agent: Agent, query = ''): Promise<string[]> {
  type Entry = { Node: { Node: string }; Service: { ID: string }; Checks: { Status: string }[] }
  const response = await call(agent, `health/service/web?consistent${query}`)
  expect(response.headers.get('x-consul-effective-consistency')).toBe('consistent')
  return ((await response.json()) as Entry[]).map(({ Node, Service, Checks }) => {
    const isCritical = Checks.some(({ Status }) => Status === 'critical')
    return `${Node.Node}/${Service.ID}:${isCritical ? 'critical' : 'passing'}`
  })
}

/** Ends an agent's lease now, instead of waiting for it to expire. */
async function expire(through: Agent, name: string): Promise<void> {
  const { entries } = (await through.strongStore?.read({ key: `presence/${name}` })) ?? {}
  await through.strongStore?.revokeLease(entries?.[0]?.lease ?? '')
}

const lists = (agent: Agent, expected: string[]) =>
  waitUntil(`the catalog is ${expected.join(', ')}`, async () => String(await listed(agent)) === String(expected), {
    timeoutMs: 30_000,
    everyMs: 100,
    seen: () => listed(agent),
  })

describe.concurrent('the catalog with a strong store', () => {
  it('shows every acknowledged change to a consistent read on another agent', async ({ onTestFinished }) => {
    const { server, a, b } = await createCluster(onTestFinished)
    for (let round = 0; round < 10; round++) {
      await call(a, 'agent/service/register', { Name: 'web', Check: { TTL: '1h' } })
      expect(await listed(b)).toEqual(['a/web:critical'])
      await call(a, 'agent/check/pass/service:web', {})
      expect(await listed(b)).toEqual(['a/web:passing'])
      await call(a, 'agent/service/deregister/web', {})
      expect(await listed(b)).toEqual([])
    }
    const index = (await call(b, 'health/service/web?consistent')).headers.get('x-consul-index')
    const blocked = listed(b, `&index=${index}`)
    await a.services.register({ name: 'web' })
    expect(await blocked).toEqual(['a/web:passing'])
    await a.leave()
    expect(await listed(b)).toEqual([])
    expect(await (await call(b, 'status/leader')).json()).toBe(server.node.address)
    expect(await (await call(b, 'status/peers')).json()).toEqual([server.node.address])
  })

  it('does not answer from a copy whose watch is late', async ({ onTestFinished }) => {
    const { a, b } = await createCluster(onTestFinished)
    const store = b.strongStore as NonNullable<Agent['strongStore']>
    const watch = store.watch.bind(store)
    store.watch = async function* (range, options) {
      for await (const changes of watch(range, options))
        yield await new Promise<typeof changes>((resolve) => setTimeout(resolve, 100, changes))
    }
    await listed(b)
    await a.services.register({ name: 'web' })
    expect(await listed(b)).toEqual(['a/web:passing'])
  })

  it('copies more entries than one transaction holds, and concurrent changes of an external node', async ({
    onTestFinished,
  }) => {
    const { add, a, b } = await createCluster(onTestFinished)
    const meta = (i: number) =>
      Object.fromEntries(Array.from({ length: i < 50 ? 50 : 0 }, (_, at) => [`k${at}`, 'v'.repeat(500)]))
    const services = Array.from({ length: 200 }, (_, i) => ({ name: 'many', id: `many-${i}`, meta: meta(i) }))
    const c = await add('c', { services })
    // on a busy machine, the copy takes longer than one registration waits for it
    const isConfirmed = () =>
      c.services.register({ name: 'other' }).then(
        () => true,
        () => false,
      )
    await waitUntil('the strong store has all entries', isConfirmed, { timeoutMs: 40_000 })
    expect(await (await call(b, 'catalog/service/many?consistent')).json()).toHaveLength(200)
    const register = (agent: Agent, ID: string) =>
      call(agent, 'catalog/register', { Node: 'db', Address: '10.0.0.7', Service: { Service: 'web', ID } })
    await Promise.all([register(a, 'one'), register(b, 'two')])
    expect(await listed(a)).toEqual(['db/one:passing', 'db/two:passing'])
    await call(a, 'catalog/deregister', { Node: 'db' })
    expect(await listed(b)).toEqual([])
  })

  it('lists a dead agent as critical until gossip forgets it', async ({ onTestFinished }) => {
    const { a, b } = await createCluster(onTestFinished)
    await a.services.register({ name: 'web' })
    await a.close()
    await expire(b, 'a')
    await lists(b, ['a/web:critical'])
    await b.node.remove('a', { force: true })
    await lists(b, [])
  })

  it('keeps instances through a restart for the grace period, and restores lost keys', async ({ onTestFinished }) => {
    const { add, a, b } = await createCluster(onTestFinished)
    await a.services.register({ name: 'web', id: 'old' })
    await a.leave({ restart: true })
    expect(await listed(b)).toEqual(['a/old:passing'])
    const restarted = await add('a', { restartGraceMs: 2000 })
    await restarted.services.register({ name: 'web', id: 'new' })
    expect(await listed(b)).toEqual(['a/new:passing', 'a/old:passing'])
    await lists(b, ['a/new:passing'])
    await b.strongStore?.transact({ operations: [{ type: 'delete', prefix: '' }] })
    expect(await listed(b)).toEqual([])
    await lists(b, ['a/new:passing'])
  })

  it('restores the external nodes when the store has lost its data', async ({ onTestFinished }) => {
    const { a, b } = await createCluster(onTestFinished)
    await call(a, 'catalog/register', { Node: 'rds', Address: '10.0.0.1', Service: { Service: 'web' } })
    await b.strongStore?.transact({ operations: [{ type: 'delete', prefix: '' }] })
    await lists(b, ['rds/web:passing'])
  })

  it('says that a change is unconfirmed while the store is down, and catches up', async ({ onTestFinished }) => {
    const { add, dataDir, server, a, b } = await createCluster(onTestFinished)
    await listed(b)
    await server.close()
    const [write, read, leader] = await Promise.all([
      call(a, 'agent/service/register', { Name: 'web' }),
      call(b, 'health/service/web?consistent'),
      call(b, 'status/leader'),
    ])
    expect([write.status, await write.text()]).toEqual([503, expect.stringContaining('the change is in effect')])
    expect([read.status, await leader.json()]).toEqual([503, ''])
    expect(await (await call(b, 'health/service/web')).json()).toHaveLength(1)
    const isReported = (): boolean => a.node.findings().some(({ code }) => code === 'ERR_STRONG_STORE')
    await waitUntil('the outage is a finding', isReported, { timeoutMs: 20_000 })
    await add('store', { dataDir, bind: server.node.address })
    await lists(b, ['a/web:passing'])
    await waitUntil('the finding is gone', () => !isReported())
  })
})
