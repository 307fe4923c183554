// These tests imitate the answers of etcd releases and settings that the interoperability tests do not run.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import { describe, expect, it, onTestFinished } from 'vitest'
import { put } from '../../../../../test/support/strong-store-contract.ts'
import { etcdStore } from '../../index.ts'

type Answer = readonly [status: number, ...lines: (object | string)[]]

const HEADER = { member_id: '2', revision: '9' }
const OK: Answer = [200, { header: HEADER, succeeded: true }]
const DENIED: Answer = [403, { code: 7, message: 'etcdserver: permission denied' }]
const MEMBERS = [1, 2].map((id) => ({ ID: String(id), peerURLs: [`http://etcd-${id}:2380`] }))
const BRIEF = { timeoutMs: 500 }

async function serve(answer: (path: string, body: unknown) => Answer): Promise<string> {
  const server = createServer((request, response) => {
    void json(request).then((body) => {
      const [status, ...lines] = answer(request.url?.slice('/v3/'.length) ?? '', body)
      const text = lines.map((line) => `${typeof line === 'string' ? line : JSON.stringify(line)}\n`)
      return response.writeHead(status).end(text.join(''))
    })
  }).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

function open(...endpoints: string[]): ReturnType<typeof etcdStore> {
  const store = etcdStore({ endpoints, prefix: '' })
  onTestFinished(() => store.close())
  return store
}

function oversized(bytes: number): { code: number; message: string } {
  return { code: 8, message: `grpc: received message larger than max (${bytes} vs. 4194304)` }
}

function event(key: string, revision: number): object {
  return { kv: { key: btoa(key), mod_revision: String(revision) } }
}

// regression: newer-etcd-reports-no-leader
describe('the status of an etcd that reserves its Status call for root', () => {
  it('names the member that serves a linearizable read', async () => {
    const answers: Record<string, Answer> = {
      'maintenance/status': DENIED,
      'cluster/member/list': [200, { header: HEADER, members: MEMBERS }],
    }
    const url = await serve((path) => answers[path] ?? OK)
    const store = open(url)
    expect(await store.status()).toEqual({ leader: 'etcd-2:2380', peers: ['etcd-1:2380', 'etcd-2:2380'] })
    answers['cluster/member/list'] = DENIED
    expect(await store.status()).toEqual({ leader: new URL(url).host, peers: [new URL(url).host] })
    answers['kv/range'] = [503, { code: 14, message: 'etcdserver: no leader' }]
    expect((await store.status()).leader).toBeUndefined()
  })

  it('fails if the user may not read either', async () => {
    await expect(open(await serve(() => DENIED)).status()).rejects.toThrow(/permission denied/)
  })
})

describe('a write that etcd has not applied', () => {
  // regression: etcd-with-a-config-file-is-unusable
  it('names the setting that turns the gateway on', async () => {
    const store = open(await serve(() => [404, '404 page not found']))
    await expect(store.transact({ operations: [put('key')] }, { timeoutMs: 3000 })).rejects.toMatchObject({
      code: 'ERR_UNAVAILABLE',
      message: expect.stringContaining('enable-grpc-gateway'),
    })
  })

  it.each<[number, object | string]>([
    [404, '404 page not found'],
    [400, 'Client sent an HTTP request to an HTTPS server.'],
    [421, 'etcd received your request, but the Host header was unrecognized.'],
    [400, { code: 9, message: 'etcdserver: rpc not supported for learner' }],
    [400, { code: 9, message: 'etcdserver: not capable' }],
  ])('goes to the next member after %i %j', async (status, body) => {
    const store = open(await serve(() => [status, body]), await serve(() => OK))
    expect(await store.transact({ operations: [put('key')] })).toMatchObject({ succeeded: true })
  })

  it('is too large if it exceeds a lowered --max-request-bytes', async () => {
    const message = 'grpc: received message larger than max (900000 vs. 600000)'
    const written = open(await serve(() => [429, { code: 8, message }])).transact({ operations: [put('key')] })
    await expect(written).rejects.toMatchObject({ code: 'ERR_TOO_LARGE' })
  })
})

describe("a response above the gateway's limit", () => {
  it('is too large, not an outage, if it exceeds the limit of a read too', async () => {
    const store = open(await serve(() => [429, oversized(200_000_000)]))
    await expect(store.read({ prefix: '' })).rejects.toMatchObject({ code: 'ERR_TOO_LARGE' })
  })

  it('leaves the outcome of a write unknown', async () => {
    const store = open(await serve(() => [429, oversized(200_000_000)]))
    const written = store.transact({ operations: [{ type: 'get', prefix: '' }, put('key')] }, BRIEF)
    await expect(written).rejects.toMatchObject({ code: 'ERR_OUTCOME_UNKNOWN' })
  })

  it('makes a watcher read again', async () => {
    const store = open(await serve((path) => (path === 'watch' ? [200, { error: oversized(5_000_000) }] : OK)))
    const changes = store.watch({ prefix: '' }, { afterRevision: 1, signal: AbortSignal.timeout(10_000) }).next()
    await expect(changes).rejects.toMatchObject({ code: 'ERR_COMPACTED' })
  })
})

it('resumes a watch after its last whole transaction, or its last progress notification', async () => {
  const starts: number[] = []
  const streams = [
    [{ header: HEADER, created: true }, { header: { revision: '4' } }],
    [{ header: HEADER, fragment: true, events: [event('a', 5), event('b', 6)] }],
    [
      { header: HEADER, fragment: true, events: [event('a', 5), event('b', 6)] },
      { header: HEADER, events: [event('c', 6)] },
    ],
  ]
  const url = await serve((path, body) => {
    if (path !== 'watch') return OK
    starts.push((body as { create_request: { start_revision: number } }).create_request.start_revision)
    return [200, ...(streams.shift() ?? []).map((result) => ({ result }))]
  })
  const batches: string[] = []
  for await (const changes of open(url).watch({ prefix: '' }, { afterRevision: 2 }))
    if (batches.push(changes.map(({ key }) => key).join()) === 2) break
  expect([batches, starts]).toEqual([
    ['a', 'b,c'],
    [2, 4, 5],
  ])
})
