import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { BentoCache, bentostore } from 'bentocache'
import { memoryDriver } from 'bentocache/drivers/memory'
import { Server } from 'socket.io'
import { endpointState, gossipsub, mailbox, relay, rumor } from '../../../packages/extras/src/index.ts'
import { withHearsayBus } from '../../../packages/hearsay/src/adapters/bentocache/index.ts'
import { HearsayPubSub } from '../../../packages/hearsay/src/adapters/graphql-subscriptions/index.ts'
import { grpcResolver } from '../../../packages/hearsay/src/adapters/grpc/index.ts'
import { createAdapter } from '../../../packages/hearsay/src/adapters/socket-io/index.ts'
import { YjsDocument } from '../../../packages/hearsay/src/adapters/yjs/index.ts'
import { createNode, GCounter, type HearsayNode } from '../../../packages/hearsay/src/index.ts'
import { forwardToOwner } from '../../../packages/hearsay/src/platform/http/index.ts'
import {
  cache,
  catalog,
  crdt,
  federation,
  payloads,
  ring,
  singleton,
  store,
} from '../../../packages/hearsay/src/plugins.ts'
import { waitUntil } from '../../support/wait-until.ts'

/** Records the context in which callbacks run. */
export interface Recorder {
  /** Runs an action in a new context. */
  within<T>(name: string, action: () => T): T
  /** Runs an action in a new context, and gives it a function that must only be called in that context. */
  register<T>(name: string, action: (record: () => void) => T): T
  /** Returns a function that must only be called in the given contexts. */
  spy(name: string, ...expected: (string | undefined)[]): () => void
  /** Resolves when these functions have been called. */
  called(...names: string[]): Promise<unknown>
}

type Node = HearsayNode<ReturnType<typeof pluginsOf>>

/** Two nodes, and a way to add another. */
export interface Cluster {
  readonly a: Node
  readonly b: Node
  start(name: string): Promise<Node>
}

type Plugins = readonly ReturnType<
  | typeof store
  | typeof crdt
  | typeof payloads
  | typeof ring
  | typeof singleton
  | typeof cache
  | typeof catalog
  | typeof endpointState
  | typeof rumor
  | typeof relay
  | typeof gossipsub
  | typeof mailbox
>[]

/** Returns every plugin that has callbacks. */
export function pluginsOf(recorder: Recorder): Plugins {
  const returning =
    <T>(record: () => void, value: T) =>
    (): T => (record(), value)
  return [
    ...[store(), crdt(), payloads(), ring(), singleton(), cache(), catalog(), endpointState(), mailbox()],
    recorder.register('options of rumor', (record) =>
      rumor({ weight: returning(record, 1), forward: returning(record, true) }),
    ),
    recorder.register('options of relay', (record) => relay({ validate: returning(record, true) })),
    recorder.register('options of gossipsub', (record) => gossipsub({ memberScore: returning(record, 0) })),
  ]
}

/**
 * Registers the callbacks of each feature on `a`, each in its own context. Then causes them, from both nodes, in the
 * context of another request, which therefore opens the connections and sets the timers.
 */
export const CALLBACKS: Readonly<Record<string, (cluster: Cluster, recorder: Recorder) => Promise<unknown>>> = {
  async requests({ a, b }, r) {
    const onAbort = r.spy('signal of a request', undefined)
    r.register('handler', (record) =>
      a.handle('work', async (_, { signal }) => {
        signal.addEventListener('abort', onAbort)
        record()
        await waitUntil('the caller has aborted', () => signal.aborted)
        record()
      }),
    )
    for (const caller of [a, b])
      await caller.request('a', 'work', '', { signal: AbortSignal.timeout(300) }).catch(() => {})
    await r.called('handler', 'signal of a request')
  },

  async topics({ a, b }, r) {
    const topic = r.register('validate', (record) => a.topic('orders', { validate: () => (record(), 'accept') }))
    r.register('message', (record) => topic.on('message', record))
    r.register('message, once', (record) => topic.once('message', record))
    r.register('close of a handle', (record) => topic.on('close', record))
    r.register('gap', (record) => a.topic('notes', { codec: 'json' }).on('gap', record))
    r.register('broadcast', (record) => a.on('broadcast', record))
    const loop = r.register('iterator', async (record) => {
      for await (const _ of topic) record()
    })
    const decode = r.spy('codec', undefined)
    a.topic('notes', { codec: { encode: String, decode } }).on('message', () => {})
    for (const node of [a, b]) {
      for (const name of ['notes', 'orders']) await node.topic(name).publish('not JSON')
      await node.broadcast('x')
    }
    await r.called('validate')
    await Promise.all([topic.close(), loop])
  },

  async 'user events and queries'({ a, b }, r) {
    r.register('event', (record) => a.on('event', record))
    r.register('query', (record) => a.on('query', record))
    r.register('update', (record) => a.on('update', record))
    for (const node of [a, b]) {
      node.setTags({ role: 'web' })
      node.sendEvent('deploy')
      await node.query('load', '', { timeoutMs: 300 }).summary
    }
  },

  async stores({ a, b }, r) {
    const open = (node: Node) =>
      r.register('conflicts', (record) =>
        node.store('stock', { conflicts: { '': ([first]) => (record(), first as Uint8Array) } }),
      )
    const stores = await Promise.all([open(a), open(b)])
    r.register('change of a store', (record) => stores[0].on('change', record))
    await Promise.all(stores.map((one) => one.ready()))
    await Promise.all(stores.map((one, i) => one.set('key', `${i}`)))
    await waitUntil('the stores agree', () => stores[0].get('key')?.text === stores[1].get('key')?.text)
    await r.register('progress of a backup', (record) => stores[0].backup(() => {}, { onProgress: record }))
    await r.called('conflicts', 'change of a store')
  },

  async crdts({ a, b }, r) {
    r.register('change of a crdt', (record) => a.crdt('likes', GCounter).on('change', record))
    for (const node of [a, b]) node.crdt('likes', GCounter).value.add(1)
    await waitUntil('both updates have arrived', () => a.crdt('likes', GCounter).value.value === 2)
  },

  async rings({ a, b }, r) {
    const open = (node: Node) =>
      r.register('ring', (record) => {
        const map = new Map<string, unknown>()
        const state = {
          keys: () => (record(), map.keys()),
          get: (key: string) => (record(), map.get(key)),
          set: (key: string, value: unknown) => (record(), map.set(key, value)),
          delete: (key: string) => (record(), map.delete(key)),
        }
        return node.ring('carts', { state, handle: (key) => void (record(), map.set(key, 1)) })
      })
    const rings = [open(a), open(b)] as const
    r.register('change of a ring', (record) => rings[0].on('change', record))
    await Promise.all(rings.map((one) => one.ready()))
    for (let key = 0; key < 20; key++) await rings[0].request(`${key}`, 1)
    await rings[0].close()
  },

  async singletons({ a }, r) {
    const onAbort = r.spy('signal of a task', undefined, 'task')
    const task = r.register('task', (record) =>
      a.singleton('cron', ({ signal }) => (record(), signal.addEventListener('abort', onAbort))),
    )
    r.register('start of a singleton', (record) => task.on('start', record))
    await r.called('task')
    await task.close()
  },

  async caches({ a, b }, r) {
    const open = (node: Node) => node.cache('users', { coalesce: 'cluster' })
    const caches = [open(a), open(b)] as const
    r.register('invalidate', (record) => caches[0].on('invalidate', record))
    await Promise.all(caches.map((one) => one.ready()))
    for (const [i, one] of caches.entries())
      for (const key of 'abcd') await r.register('loader', (record) => one.wrap(key + i, () => (record(), 1)))
    for (const one of caches) await one.invalidate('a0')
    const onAbort = r.spy('signal of a loader', undefined)
    const hanging = r.register('hanging loader', (record) =>
      caches[0].wrap('slow', ({ signal }) => new Promise(() => (record(), signal.addEventListener('abort', onAbort)))),
    )
    await r.called('hanging loader')
    await Promise.all([caches[0].close(), hanging.catch(() => {})])
  },

  async gauges({ a }, r) {
    const gauge = a.aggregate('load')
    r.register('source of a gauge', (record) => gauge.set(() => (record(), 1)))
    r.register('change of a gauge', (record) => gauge.on('change', record))
    await r.called('source of a gauge', 'change of a gauge')
  },

  async catalog({ a }, r) {
    r.register('change of the catalog', (record) => a.catalog.on('change', record))
    r.register('subscriber of the catalog', (record) => a.catalog.view.subscribe(record))
    a.catalog.register({ name: 'web' })
    await r.called('change of the catalog')
  },

  async extras({ a, b }, r) {
    r.register('rumor', (record) => a.rumor.on('message', record))
    r.register('relayed item', (record) => a.relay.on('item', record))
    r.register('endpoint state', (record) => a.endpointState.on('change', record))
    const subscription = r.register('validate of gossipsub', (record) =>
      a.gossipsub.subscribe('blocks', { validate: () => (record(), 'accept') }),
    )
    r.register('message of gossipsub', (record) => subscription.on('message', record))
    for (const node of [a, b]) {
      node.endpointState.set('load', '1')
      await Promise.all([
        node.rumor.publish(node.name),
        node.relay.publish(node.name),
        node.gossipsub.publish('blocks', node.name),
      ])
    }
    await r.called('rumor', 'options of rumor', 'options of relay', 'endpoint state', 'validate of gossipsub')
  },

  async graphql({ a, b }, r) {
    const local = new HearsayPubSub(a)
    const remote = new HearsayPubSub(b)
    for (const name of ['first subscriber', 'second subscriber'])
      await r.register(name, (record) => local.subscribe('posted', record))
    for (const pubsub of [local, remote]) await pubsub.publish('posted', 1)
    await r.called('first subscriber', 'second subscriber')
  },

  async 'socket.io'({ a, b }, r) {
    const servers = [a, b].map((node) => new Server(createServer(), { adapter: createAdapter(node) })) as [
      Server,
      Server,
    ]
    const onEvent = r.spy('serverSideEmit', undefined)
    servers[0].on('hello', (ack: () => void) => (onEvent(), ack()))
    await waitUntil('the servers know each other', async () => (await servers[1].sockets.adapter.serverCount()) === 2)
    r.register('acknowledgment', (record) => servers[1].serverSideEmit('hello', record))
    await r.called('serverSideEmit', 'acknowledgment')
    for (const server of servers) await server.sockets.adapter.close()
  },

  async 'conflicts in a ring'({ a, b }, r) {
    const open = (node: Node, weight: number) =>
      r.register('merge', (record) =>
        node.ring('stock', { weight, state: new Map([['key', weight]]), merge: (own) => (record(), own) }),
      )
    await Promise.all([open(a, 1).ready(), open(b, 0).ready()])
    await r.called('merge')
  },

  async restores({ a }, r) {
    const chunks: Uint8Array[] = []
    const source = await a.store('source')
    await Promise.all([source.set('key', '1'), source.ready()])
    await r.register('writer of a backup', (record) => source.backup((chunk) => (record(), chunks.push(chunk.slice()))))
    await source.delete('key')
    await r.register('restore', (record) =>
      source.restore(() => (record(), chunks), { onProgress: record, onChange: record }),
    )
  },

  async mailboxes({ a, b }, r) {
    const [inbox, outbox] = await Promise.all([a.mailbox('chat'), b.mailbox('chat')])
    const received = r.register('mailbox', (record) => inbox.receive('bob').next().then(record))
    await Promise.all([outbox.send('bob', 'hello'), received])
  },

  async 'forwarded HTTP'({ a }, r) {
    const pages = a.ring('pages')
    const key = r.spy('key of a request', 'its request')
    const next = r.spy('next', 'its request')
    const onError = r.spy('onError', 'its request')
    const forward = forwardToOwner(pages, { key: ({ url }) => (key(), url === '/' ? url : 'x'.repeat(2000)), onError })
    const server = createServer((request, response) =>
      r.within('its request', () => forward(request, response, () => (next(), response.end()))),
    )
    await Promise.all([once(server.listen(0, '127.0.0.1'), 'listening'), pages.ready()])
    // the error comes first, because only the first response in a second makes Node.js set a timer for its date
    for (const path of ['/invalid', '/'])
      await (await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`)).text()
    server.close().closeAllConnections()
  },

  async yjs({ a, b }, r) {
    const [observed, ...editors] = [a, a, b].map((node) => node.crdt('notes', YjsDocument).value.doc.getText())
    observed?.observe(r.spy('observer of Yjs', undefined))
    for (const text of editors) text.insert(0, 'x')
    await waitUntil('both edits have arrived', () => observed?.length === 2)
  },

  async bentocache({ a, b }, r) {
    const [reader, writer] = [a, b].map((node) => {
      const main = withHearsayBus(node, bentostore().useL1Layer(memoryDriver()))
      return new BentoCache({ default: 'main', stores: { main } })
    })
    reader?.on('bus:message:received', r.spy('bus of bentocache', undefined))
    await reader?.get({ key: 'k' }) // it connects on first use
    await writer?.delete({ key: 'k' })
    await r.called('bus of bentocache')
    for (const one of [reader, writer]) await one?.disconnectAll()
  },

  async 'federation, partitions and gRPC'(_, r) {
    const bind = '127.0.0.1:0'
    const onAddresses = r.spy('listener of grpc-js', undefined)
    const resolvers: (new (...args: unknown[]) => { updateResolution(): void })[] = []
    const experimental = { registerResolver: (_scheme: string, resolver: never) => void resolvers.push(resolver) }
    const grpc = { Metadata: Object, status: { UNAVAILABLE: 14 }, experimental }
    const gateway = async (datacenter: string, seeds: string[]) => {
      const wan = await createNode({ name: `gateway.${datacenter}`, bind, join: seeds })
      const plugins = [
        catalog({ datacenter }),
        federation({ wan }),
        grpcResolver(grpc),
        grpcResolver(grpc, { scheme: 'c', source: 'catalog' }),
      ] as const
      const node = await r.register('policy', (record) =>
        createNode({ bind, plugins, partition: { expected: 1, policy: () => (record(), true) } }),
      )
      return { wan, node }
    }
    const london = await gateway('london', [])
    const paris = await gateway('paris', [london.wan.address])
    try {
      for (const Resolver of resolvers) new Resolver({ path: 'orders' }, onAddresses, {}).updateResolution()
      r.register('handler of a federation', (record) => london.node.federation.handle('work', record))
      for (const { node } of [london, paris])
        await waitUntil('london answers', () =>
          node.federation.request('london', 'work').then(
            () => node.partition?.mayWrite === true,
            () => false,
          ),
        )
      await r.called('listener of grpc-js', 'policy')
    } finally {
      await Promise.all([london, paris].flatMap(({ node, wan }) => [node.close(), wan.close()]))
    }
  },

  async 'payloads and members that come and go'({ a, ...cluster }, r) {
    const folder = mkdtempSync(join(tmpdir(), 'hearsay-context-'))
    for (const event of ['join', 'leave'] as const) r.register(event, (record) => a.on(event, record))
    r.register('acceptPayloads', (record) =>
      a.acceptPayloads(({ id }) => a.fetch(id, join(folder, id), { onProgress: record })),
    )
    const c = await cluster.start('c')
    r.register('close of a node', (record) => c.on('close', record))
    await c.ready()
    await r.register('progress of a payload', (record) => c.share(Uint8Array.of(1), { onProgress: record }))
    await r.within('the request that ends c', () => c.leave())
    await r.called('join', 'leave', 'acceptPayloads')
    rmSync(folder, { recursive: true })
  },
}
