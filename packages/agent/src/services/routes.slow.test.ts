import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { HearsayError } from 'hearsay'
import { afterAll, describe, expect, it, vi } from 'vitest'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { type Agent, type AgentOptions, createAgent } from '../index.ts'

const folder = mkdtempSync(join(tmpdir(), 'hearsay-service-routes-'))
const running: Agent[] = []
afterAll(async () => {
  await Promise.all(running.map((agent) => agent.close()))
  rmSync(folder, { recursive: true })
})

async function start(name: string, options: AgentOptions = {}): Promise<Agent> {
  const agent = await createAgent({ name, bind: '127.0.0.1:0', http: '127.0.0.1:0', ...options })
  running.push(agent)
  await agent.node.ready()
  return agent
}

/** Returns the status and the body of the response to a request such as `PUT agent/maintenance`. */
async function call(agent: Agent, request: string, body?: object, token = agent.token): Promise<string> {
  const [method = '', path] = request.split(' ')
  const init = { method, headers: { 'x-consul-token': token }, ...(body && { body: JSON.stringify(body) }) }
  const response = await fetch(`http://${agent.httpAddress}/v1/${path}`, init)
  return `${response.status} ${await response.text()}`.trim()
}

describe.concurrent('the routes of the agent’s services', () => {
  it('accept the requests of Go and Python clients', async () => {
    const agent = await start('a')
    const zeroes = { Tags: null, Weights: null, Connect: {}, Kind: '', Future: 1, Check: { TTL: '', Header: {} } }
    expect(
      await call(agent, 'PUT agent/service/register', { Name: 'go', Checks: [{ TTL: 1e10, Args: [] }], ...zeroes }),
    ).toBe('200')
    expect(await call(agent, 'PUT agent/service/register', { name: 'py', check: { ttl: '1m' } })).toBe('200')
    expect(await call(agent, 'GET agent/check/warn/service:py?note=slow')).toBe('200')
    expect(await call(agent, 'GET agent/health/service/name/py?format=text')).toBe('429 warning')
    expect(agent.services.checks().map(({ id }) => id)).toEqual(['service:go', 'service:py'])
  })

  it('refuse what the agent cannot do', async () => {
    const agent = await start('a')
    for (const more of [{ Connect: { SidecarService: {} } }, { Kind: 'mesh-gateway' }, { Check: { UDP: 'a:1' } }])
      expect(await call(agent, 'PUT agent/service/register', { Name: 'a', ...more })).toMatch(/^400 .*does not support/)
    expect(await call(agent, 'PUT agent/check/register', { Name: 'a', ScriptArgs: ['id'], Interval: '1s' })).toMatch(
      /^500 Scripts are disabled/,
    )
    expect([agent.services.list(), agent.services.checks()]).toEqual([[], []])
  })

  it('report a journal that cannot be written for as long as that lasts', async () => {
    const dataDir = mkdtempSync(join(folder, 'journal-'))
    const agent = await start('a', { dataDir })
    await agent.services.register({ name: 'saved' })
    rmSync(join(dataDir, '.services'))
    mkdirSync(join(dataDir, '.services'))
    await expect(agent.services.register({ name: 'web' })).rejects.toMatchObject({ code: 'ERR_OUTCOME_UNKNOWN' })
    expect(agent.node.findings()).toMatchObject([{ code: 'ERR_FILE' }])
    rmSync(join(dataDir, '.services'), { recursive: true })
    await waitUntil('the finding is gone', () => agent.node.findings().length === 0)
  })

  it('block on the content hash until the service changes', async () => {
    const agent = await start('a', { services: [{ name: 'web', port: 1 }] })
    const { ContentHash } = JSON.parse((await call(agent, 'GET agent/service/web')).slice(4))
    const blocked = call(agent, `GET agent/service/web?hash=${ContentHash}`)
    await agent.services.setMaintenance(true, { serviceId: 'web' })
    expect(await call(agent, `GET agent/service/web?hash=${ContentHash}&wait=100ms`)).toContain('"Port":1')
    await agent.services.register({ name: 'web', port: 2 })
    expect(await blocked).toContain('"Port":2')
  })

  it('keep a token from touching the services and checks of others', async () => {
    const secret = 'a'.repeat(30)
    const acl = { anonymous: [], tokens: { web: { secret, rules: ['service:web:write'] } } }
    const agent = await start('a', { acl, services: [{ name: 'db', checks: [{ ttlMs: 60_000 }] }] })
    const attempts: [string, object?][] = [
      ['PUT agent/service/register', { Name: 'other' }],
      ['PUT agent/service/register', { Name: 'web', ID: 'db' }],
      ['PUT agent/service/register', { Name: 'web', Check: { CheckID: 'service:db', TTL: '1s' } }],
      ['PUT agent/check/register', { Name: 'node', TTL: '1s' }],
      ['PUT agent/check/register', { Name: 'x', ServiceID: 'db', TTL: '1s' }],
      ['PUT agent/check/register', { Name: 'service:db', ServiceID: 'web', TTL: '1s' }],
      ['PUT agent/check/pass/service:db'],
      ['PUT agent/check/deregister/service:db'],
      ['PUT agent/service/deregister/db'],
      ['PUT agent/service/maintenance/db?enable=true'],
      ['PUT agent/maintenance?enable=true'],
      ['PUT catalog/register', { Node: 'rds', Address: '10.0.0.1' }],
      ['PUT catalog/deregister', { Node: 'rds' }],
      ['PUT agent/service/register', { Name: 'web', Check: { AliasService: 'db' } }],
      ['PUT agent/check/register', { Name: 'x', ServiceID: 'web', AliasNode: 'rds' }],
      ['GET agent/service/db'],
      ['GET agent/health/service/id/db'],
      ['GET agent/health/service/name/db'],
    ]
    expect(await call(agent, 'PUT agent/service/register', { Name: 'web' }, secret)).toBe('200')
    for (const [request, body] of attempts) expect(await call(agent, request, body, secret), request).toMatch(/^403/)
    for (const list of ['services', 'checks'])
      expect(await call(agent, `GET agent/${list}`, undefined, secret)).not.toContain('db')
  })

  it('keep a token from reading the checks of others through its own', async () => {
    const secret = 'a'.repeat(30)
    const acl = { tokens: { web: { secret, rules: ['service:web*:write', 'node:a:read'] } }, anonymous: [] }
    const agent = await start('a', { acl })
    const register = (Check: object): Promise<string> =>
      call(agent, 'PUT agent/service/register', { Name: 'web', Check }, secret)
    const output = (): string => agent.services.check('service:web')?.output ?? ''
    expect(await register({ AliasService: 'db' })).toMatch(/^403/)
    expect(await register({ AliasService: 'web-1' })).toBe('200')
    await agent.services.register({ name: 'db', id: 'web-1', checks: [{ name: 'SECRET', ttlMs: 60_000 }] })
    await waitUntil('the alias has a result', () => output() !== '')
    await new Promise((resolve) => setTimeout(resolve, 20)) // after the alias's timer
    expect(output()).toMatch(/could not be found/)
    await agent.services.register({ name: 'web-api', id: 'web-1' })
    await waitUntil('the alias follows a readable service', () => output() === 'No checks found.')
  })

  it('give the requests of HTTP checks none of the rights of loopback', async () => {
    const agent = await start('a')
    const http = `http://${agent.httpAddress}/v1/catalog/services`
    await agent.services.registerCheck({ name: 'spy', http, intervalMs: 100 })
    await waitUntil('the check has run', () => agent.services.check('spy')?.output !== '')
    expect(agent.services.check('spy')?.output).toContain('403')
  })
})

describe.concurrent('external nodes', () => {
  const rds = (service: string): object => ({ Node: 'rds', Address: 'db.example.com', Service: { Service: service } })
  const listed = ({ node }: Agent): string =>
    node.catalog.view
      .instancesOn('rds')
      .map(({ id }) => id)
      .join()

  it('outlive their agent, reach later members, and can be removed through any agent', async () => {
    const a = await start('a')
    const b = await start('b', { join: a.node.address })
    await waitUntil('a knows b', () => a.node.members().length === 2)
    expect(a.node.stores()).toEqual([])
    expect(await call(a, 'PUT catalog/deregister', { Node: 'rds' })).toBe('200 true')
    expect(b.node.stores()).toEqual([])
    expect(await call(a, 'PUT catalog/register', rds('pg'))).toBe('200 true')
    await a.close()
    const c = await start('c', { join: b.node.address })
    await waitUntil('c lists the node', () => listed(c) === 'pg')
    await Promise.all([call(b, 'PUT catalog/register', rds('x')), call(c, 'PUT catalog/register', rds('y'))])
    await waitUntil('both services are listed', () => [b, c].every((agent) => listed(agent) === 'pg,x,y'))
    expect(await call(c, 'PUT catalog/deregister', { Node: 'rds' })).toBe('200 true')
    await waitUntil('the node is gone', () => [b, c].every(({ node }) => node.catalog.view.node('rds') === undefined))
  })

  it('are listed by a new agent as soon as its catalog is ready', async () => {
    const a = await start('a')
    await call(a, 'PUT catalog/register', rds('pg'))
    const b = await start('b', { join: a.node.address })
    await b.node.catalog.ready()
    expect(listed(b)).toBe('pg')
  })

  it('keep the catalog of a new agent from being ready until its store can be opened', async () => {
    const a = await start('a')
    await call(a, 'PUT catalog/register', rds('pg'))
    const b = await createAgent({ name: 'b', bind: '127.0.0.1:0', http: '127.0.0.1:0', join: '127.0.0.1:1' })
    running.push(b)
    const open = vi.spyOn(b.node, 'store').mockRejectedValue(new HearsayError('ERR_DISK_FULL', 'the disk is full'))
    await b.node.join(a.node.address)
    await waitUntil('b warns', () => b.status().warnings.some(({ message }) => message.includes('at startup')))
    expect(await call(b, 'GET catalog/service/pg')).toMatch(/^503 .*the external nodes have not arrived/)
    open.mockRestore()
    await b.node.catalog.ready()
    expect(listed(b)).toBe('pg')
  })

  it('survive a restart, and are left unchanged by an invalid request', async () => {
    const first = await start('a', { dataDir: folder })
    await call(first, 'PUT catalog/register', rds('pg'))
    expect(await call(first, 'PUT catalog/register', { ...rds('x'), Check: { Name: 'c', Status: 'fine' } })).toMatch(
      /^400/,
    )
    expect(await call(first, 'PUT catalog/register', { Node: 'a', Address: '10.0.0.1' })).toMatch(/^400 .*is a member/)
    expect(listed(first)).toBe('pg')
    await first.close()
    expect(listed(await start('a', { dataDir: folder }))).toBe('pg')
  })
})

describe.concurrent('a seed with a data directory and no seeds of its own', () => {
  it.each([
    [true, 1],
    [false, 0],
  ])('after leave({ restart: %s }), first lists %i instances of the others', async (restart, count) => {
    const dataDir = mkdtempSync(join(folder, 'seed-'))
    const a = await start('a', { dataDir })
    await start('b', { join: a.node.address, services: [{ name: 'web' }] })
    await waitUntil('a lists the service', () => a.node.catalog.view.instances('web').length > 0)
    await a.leave({ restart })
    expect(await (await start('a', { dataDir })).node.catalog.discover('web')).toHaveLength(count)
  })
})
