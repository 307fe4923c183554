import { expect, it, vi } from 'vitest'
import { KvAgent } from '../../../../test/support/kv-agents.ts'
import { ContactMonitor } from './contact.ts'

const WEB = { Name: 'web', Port: 80, Check: { TTL: '5m', Status: 'passing' } }

// regression: fabio-gets-no-routes
it('answers ?consistent from its own catalog without a strong store, unless it is partitioned', async () => {
  const a = await KvAgent.start('a')
  await a.call('PUT agent/service/register', WEB)
  for (const path of ['health/state/any', 'catalog/service/web']) {
    const { status, text, headers } = await a.call(`GET ${path}?consistent=`)
    expect([status, headers.get('x-consul-effective-consistency')]).toEqual([200, 'stale'])
    expect(text).toContain('"ServiceName":"web"')
  }
  expect((await a.call('GET catalog/nodes?consistent&stale')).status).toBe(400)
  using _ = vi
    .spyOn(ContactMonitor.prototype, 'contact', 'get')
    .mockReturnValue({ isConnected: false, lastContactMs: 0 })
  const refusal = { status: 500, text: expect.stringMatching(/^No cluster leader/) }
  expect(await a.call('GET health/state/any?consistent')).toMatchObject(refusal)
  expect((await a.call('GET health/state/any')).status).toBe(200)
})

it('refuses peers, namespaces, partitions, sameness groups and segments', async () => {
  const a = await KvAgent.start('a')
  await a.call('PUT agent/service/register', WEB)
  for (const query of ['peer=b', 'peer=default', 'ns=b', 'ns=&ns=b', 'partition=b', 'sameness-group=b', 'sg=b'])
    for (const request of ['GET health/service/web', 'PUT kv/key', 'PUT agent/service/deregister/web'])
      expect(await a.call(`${request}?${query}`), query).toMatchObject({
        status: 400,
        text: expect.stringContaining("hearsay does not implement Consul's"),
      })
  expect((await a.call('GET agent/members?segment=b')).status).toBe(400)
  for (const header of ['x-consul-namespace', 'x-consul-partition']) {
    const url = `http://${a.agent.httpAddress}/v1/health/service/web`
    const status = async (value: string): Promise<number> => (await fetch(url, { headers: { [header]: value } })).status
    expect([await status('b'), await status('default')]).toEqual([400, 200])
  }
  for (const query of ['peer=&ns=&partition=&sameness-group=', 'ns=default&partition=Default', 'ns=*', 'segment=_all'])
    expect(await a.text(`GET health/service/web?${query}`), query).toContain('"Service":"web"')
  expect(await a.text('GET kv/?keys')).toBe('[]')
})

it('refuses them in a body too, instead of changing the default namespace', async () => {
  const a = await KvAgent.start('a', { strongStore: { embedded: 'a' } })
  const node = { Node: 'db', Address: '10.0.0.1' }
  const requests = (scope: object): [string, object][] => [
    ['agent/service/register', { ...WEB, ...scope }],
    ['agent/check/register', { Name: 'disk', TTL: '5m', ...scope }],
    ['catalog/register', { ...node, ...scope }],
    ['catalog/register', { ...node, Service: { Service: 'sql', ...scope } }],
    ['catalog/register', { ...node, Check: { Name: 'disk', ...scope } }],
    ['catalog/deregister', { ...node, ...scope }],
    ['session/create', scope],
    ['txn', [{ KV: { Verb: 'set', Key: 'key', ...scope } }]],
  ]
  for (const scope of [{ Namespace: 'b' }, { Partition: 'b' }, { PeerName: 'b' }])
    for (const [path, body] of requests(scope)) expect((await a.call(`PUT ${path}`, body)).status, path).toBe(400)
  for (const [path, body] of requests({ Namespace: 'default', Partition: '', PeerName: '' }))
    expect((await a.call(`PUT ${path}`, body)).status, path).toBe(200)
  const ports = await a.call('PUT agent/service/register', { Name: 'api', Ports: [{ Name: 'http', Port: 80 }] })
  expect(ports).toMatchObject({ status: 400, text: expect.stringContaining('"Ports"') })
})

it('reads ?datacenter as ?dc', async () => {
  const a = await KvAgent.start('a')
  for (const request of ['GET catalog/nodes', 'PUT kv/key'])
    expect(await a.text(`${request}?datacenter=dc9`)).toMatch(/^No path to datacenter/)
  expect((await a.call('GET catalog/nodes?datacenter=dc1')).status).toBe(200)
})

it('filters members', async () => {
  const a = await KvAgent.start('a', { tags: { rack: '1' } })
  const list = async (filter: string): Promise<unknown> =>
    JSON.parse(await a.text(`GET agent/members?filter=${encodeURIComponent(filter)}`))
  expect(await list('Tags.rack == "1"')).toMatchObject([{ Name: 'a' }])
  expect(await list('Tags.rack == "2"')).toEqual([])
})
