import { setTimeout as sleep } from 'node:timers/promises'
import * as grpc114 from '@grpc/grpc-js'
import * as grpc113 from 'grpc-js-1.13'
import { describe, expect, it, onTestFinished } from 'vitest'
import { waitUntil } from '../../../../../test/support/wait-until.ts'
import { createNode } from '../../index.ts'
import { catalog } from '../../plugins.ts'
import { virtualNetwork } from '../../testing/index.ts'
import { grpcResolver } from './index.ts'
import type { GrpcModule } from './resolver.ts'

const toBytes = (text: string): Buffer => Buffer.from(text)
const METHOD = {
  path: '/test.Names/Get',
  requestStream: false,
  responseStream: false,
  requestSerialize: toBytes,
  requestDeserialize: String,
  responseSerialize: toBytes,
  responseDeserialize: String,
}
const PICK_FIRST = { 'grpc.service_config': JSON.stringify({ loadBalancingConfig: [{ pick_first: {} }] }) }
const FAST_RETRY = { 'grpc.initial_reconnect_backoff_ms': 50, 'grpc.max_reconnect_backoff_ms': 100 }
const POLICIES = [
  ['round_robin', {}],
  ['pick_first', PICK_FIRST],
] as const

describe.each([
  ['1.14', grpc114],
  ['1.13', grpc113 satisfies GrpcModule as unknown as typeof grpc114],
])('the resolver with grpc-js %s', (_, grpc) => {
  /** Starts a server that responds with its name. */
  async function serve(name: string, address = '127.0.0.1:0') {
    const server = new grpc.Server()
    server.addService(
      { get: METHOD },
      { get: (_call: unknown, reply: grpc114.sendUnaryData<string>) => reply(null, name) },
    )
    const port = await new Promise<number>((resolve, reject) =>
      server.bindAsync(address, grpc.ServerCredentials.createInsecure(), (error, bound) =>
        error === null ? resolve(bound) : reject(error),
      ),
    )
    const stop = (): void => server.forceShutdown()
    onTestFinished(stop)
    return { port, address: `127.0.0.1:${port}`, stop }
  }

  function connect(target = 'hearsay:///names', options: object = {}) {
    const client = new grpc.Client(target, grpc.credentials.createInsecure(), { ...FAST_RETRY, ...options })
    onTestFinished(() => client.close())
    /** Returns the server's name, or the error message. */
    const call = (waitForReady = false): Promise<string> =>
      new Promise((resolve) => {
        const metadata = new grpc.Metadata({ waitForReady })
        const deadline = Date.now() + 20_000
        client.makeUnaryRequest(METHOD.path, toBytes, String, 'name?', metadata, { deadline }, (error, name) =>
          resolve(name ?? String(error?.message)),
        )
      })
    const reaches = async (...names: string[]): Promise<void> => {
      let seen: string[] = []
      const isMet = async (): Promise<boolean> => {
        seen = [...new Set(await Promise.all(Array.from({ length: 6 }, () => call())))].sort()
        return String(seen) === String(names)
      }
      await waitUntil(`calls reach ${names.join()}`, isMet, { timeoutMs: 20_000, seen: () => seen })
    }
    return { call, reaches, channel: client.getChannel() }
  }

  /** Returns a virtual cluster whose members advertise real servers. `counts` has the resolver's activity. */
  async function cluster() {
    const counts = { requests: 0 }
    const registerResolver = (scheme: string, Resolver: new () => { updateResolution(): void }): void => {
      class Counting extends Resolver {
        override updateResolution(): void {
          if (++counts.requests < 10_000) super.updateResolution() // so that a busy loop ends
        }
      }
      grpc.experimental.registerResolver(scheme, Counting as never)
    }
    const net = virtualNetwork()
    const counting = { ...grpc, experimental: { registerResolver } }
    const node = await net.createNode({ name: 'client', plugins: [grpcResolver(counting)] })
    async function add(name: string, tags: Record<string, string> = {}, address?: string) {
      const server = await serve(name, address)
      const member = await net.createNode({ name, join: 'client', tags: { 'grpc.names': server.address, ...tags } })
      await net.until(() => node.member(name)?.status === 'alive')
      return { server, member }
    }
    return { net, node, add, counts }
  }

  it('balances over the members with matching tags, and follows tag changes, including its own', async () => {
    const { net, node, add } = await cluster()
    const tags = { role: 'a p&i' }
    const [a] = [await add('a', tags), await add('b', tags), await add('c', { role: 'batch' })]
    const { reaches } = connect('hearsay:///names?role=a%20p%26i')
    await reaches('a', 'b')
    a.member.setTags({})
    await net.advance(1000)
    await reaches('b')
    node.setTags({ ...tags, 'grpc.names': (await serve('self')).address })
    await reaches('b', 'self')
  })

  it('follows the registrations and the health of a service in the catalog', async () => {
    const net = virtualNetwork()
    await net.createNode({ name: 'client', plugins: [grpcResolver(grpc, { source: 'catalog' })] })
    const owner = await net.createNode({ join: 'client', plugins: [catalog()] })
    for (const id of ['a', 'b', 'c', 'd']) {
      const { port } = await serve(id)
      const tags = id === 'c' ? [] : ['v2']
      const meta = { zone: id === 'd' ? 'y' : 'x' }
      owner.catalog.register({ name: 'names', id, address: '127.0.0.1', port, tags, meta })
    }
    await net.advance(1000)
    const { reaches, call } = connect('hearsay:///names?tag=v2&zone=x')
    await reaches('a', 'b')
    owner.catalog.setStatus('a', 'critical')
    await net.advance(1000)
    await reaches('b')
    owner.catalog.deregister('b')
    await net.advance(1000)
    await waitUntil('calls fail', async () => (await call()).includes('none of the 3 instances of "names"'))
  })

  it('fails the calls that wait for the catalog when the node closes', async () => {
    const net = virtualNetwork()
    const node = await net.createNode({ join: '10.9.9.9:7946', plugins: [grpcResolver(grpc, { source: 'catalog' })] })
    const result = connect('hearsay:///names').call()
    await new Promise((resolve) => setImmediate(resolve))
    await net.settle(node.close())
    expect(await result).toContain('is closed')
  })

  it('keeps a suspect, and drops it once it has failed', async () => {
    const { net, node, add } = await cluster()
    const [a] = [await add('a'), await add('b')]
    net.pause(a.member)
    await net.until(() => node.member('a')?.status === 'suspect')
    const { reaches } = connect()
    await reaches('a', 'b')
    await net.until(() => node.member('a')?.status === 'failed')
    await reaches('b')
  })

  it('drops a leaving member while it is still running', async () => {
    const { net, node, add } = await cluster()
    const [a] = [await add('a'), await add('b')]
    const { reaches } = connect()
    await reaches('a', 'b')
    void a.member.leave()
    await net.until(() => node.member('a')?.status === 'leaving')
    await reaches('b')
    expect(a.member.isClosed).toBe(false)
  })

  it('takes a member back that turns out not to be leaving', async () => {
    const { net, node, add } = await cluster()
    for (const name of ['a', 'b']) await add(name)
    await net.advance(3000) // a removal that races with the member's join is not refuted
    const { reaches } = connect()
    await reaches('a', 'b')
    void node.remove('a', { force: true })
    await reaches('b')
    await net.advance(5000)
    await reaches('a', 'b')
  })

  it.each(POLICIES)('reports zero instances, and recovers unaided, with %s', async (_policy, options) => {
    const { net, add, counts } = await cluster()
    const { call, reaches } = connect(undefined, options)
    for (const name of ['a', 'b']) {
      for (let i = 0; i < 3; i++) {
        expect(await call()).toMatch(
          /^14 UNAVAILABLE: .*(no live member has the tag grpc\.names|No addresses resolved)/,
        )
        await sleep(120) // beyond grpc-js's backoff, after which it restores its previous state
      }
      const waiting = call(true)
      const { member, server } = await add(name)
      expect(await waiting).toBe(name)
      await reaches(name)
      await net.settle(member.leave())
      server.stop()
      await waitUntil('the connection has closed', async () => /no live member|No addresses/.test(await call()))
    }
    expect(counts.requests).toBeLessThan(500)
  })

  it.each(POLICIES)('does not spin while all servers refuse, and works after idling, with %s', async (_p, options) => {
    const { add, counts } = await cluster()
    const a = await add('a')
    const b = await add('b')
    for (const { server } of [a, b]) server.stop()
    const { call, reaches, channel } = connect(undefined, { ...options, 'grpc.client_idle_timeout_ms': 1000 })
    expect(await call()).toMatch(/^14 UNAVAILABLE/)
    await waitUntil('the channel is idle', () => channel.getConnectivityState(false) === grpc.connectivityState.IDLE)
    expect(counts.requests).toBeLessThan(500)
    await serve('a', a.server.address)
    await reaches('a')
  })

  it('skips a member with a malformed tag, with a warning', async () => {
    const { net, node, add } = await cluster()
    const warnings: string[] = []
    node.on('warning', ({ message }) => warnings.push(message))
    await add('a', { 'grpc.names': '70000' })
    await add('b')
    await connect().reaches('b')
    await net.until(() => warnings.length > 0)
    expect(warnings).toEqual(['a gets no calls: its tag grpc.names is "70000", but must be PORT or HOST:PORT'])
  })

  it('keeps the last addresses after the node has closed', async () => {
    const { net, node, add } = await cluster()
    await add('a')
    await net.settle(node.leave())
    await connect().reaches('a')
  })

  it('serves two real nodes in one process, from their first call on', async () => {
    const calls = ['one', 'two'].map(async (scheme) => {
      const tags = { 'grpc.names': String((await serve(scheme)).port) }
      const server = await createNode({ name: 'server', bind: '127.0.0.1:0', tags })
      const plugins = [grpcResolver(grpc, { scheme })]
      const client = await createNode({ name: 'client', bind: '127.0.0.1:0', join: server.address, plugins })
      onTestFinished(async () => void (await Promise.all([server.close(), client.close()])))
      return connect(`${scheme}:///names`).call()
    })
    expect(await Promise.all(calls)).toEqual(['one', 'two'])
  })

  it('rejects invalid arguments', () => {
    const options = [null, { scheme: 'dns' }, { scheme: 'a b' }, { port: 1 }]
    const calls = [() => grpcResolver({} as never), ...options.map((each) => () => grpcResolver(grpc, each as never))]
    for (const call of calls) expect(call).toThrow(expect.objectContaining({ code: 'ERR_BAD_OPTION' }))
  })
})
