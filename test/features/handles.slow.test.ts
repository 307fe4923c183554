import * as v from 'valibot'
import { describe, expect, expectTypeOf, it } from 'vitest'
import { gossipsub, mailbox } from '../../packages/extras/src/index.ts'
import {
  type CodecOption,
  GCounter,
  type Handle,
  type HearsayNode,
  type LeaveResult,
  type WaitOptions,
} from '../../packages/hearsay/src/index.ts'
import {
  cache,
  catalog,
  crdt,
  payloads,
  ring,
  shardedMap,
  singleton,
  store,
} from '../../packages/hearsay/src/plugins.ts'
import type { Plugin } from '../../packages/hearsay/src/plugin-api.ts'
import { virtualNetwork } from '../../packages/hearsay/src/testing/index.ts'

/** Lets a test raise a warning for any subject. */
const warner: Plugin<{ warnAbout(subject: string): void }> = {
  name: 'warner',
  setup: (context) => ({
    warnAbout: (subject) => context.warn({ code: 'ERR_PLUGIN_TEST', message: 'a test', subject }),
  }),
}
const PLUGINS = [
  store(),
  crdt(),
  payloads(),
  ring(),
  shardedMap(),
  cache(),
  singleton(),
  catalog(),
  mailbox(),
  gossipsub(),
  warner,
] as const

type Node = HearsayNode<typeof PLUGINS>
type Options = { readonly signal?: AbortSignal }

/** The interface that all handles share. */
interface AnyHandle extends AsyncDisposable {
  readonly name: string
  readonly isClosed: boolean
  ready(options?: WaitOptions): Promise<void>
  close(options?: WaitOptions): Promise<LeaveResult>
  on(event: 'warning' | 'close' | 'change', listener: (argument: never) => void): unknown
}

/** Why a convention cannot apply to a kind of handle. */
interface Exempt {
  readonly because: string
}

interface Kind {
  /** Opens the handle named "x". */
  open(node: Node, options?: Options): unknown
  readonly subject: string | Exempt | ((name: string) => string)
  readonly twice: 'new handle' | 'same handle' | 'ERR_BUSY' | Exempt
  readonly needsCluster: true | Exempt
  readonly close: true | Exempt
  /** Changes the handle's state. */
  readonly change: ((handle: never, node: Node) => unknown) | Exempt
  /** Sends a value from one node to another, whose codecs may differ. Calls `got` with each value that arrives. */
  readonly send: ((from: End, to: End, value: unknown, got: (value: unknown) => void) => Promise<unknown>) | Exempt
}

interface End {
  readonly node: Node
  readonly codec: 'json'
}

const MESSAGES = { because: 'it delivers messages, and has no state to read' }
const ONE_PER_NODE = { because: 'a node has exactly one, which is not opened by name' }
const NO_VALUES = { because: 'it carries no values of the application' }

const KINDS: Readonly<Record<string, Kind>> = {
  node: {
    open: (node) => node,
    subject: { because: 'it emits all warnings' },
    twice: ONE_PER_NODE,
    needsCluster: true,
    close: { because: 'leave() is its graceful close, and close() stops it at once' },
    change: { because: 'it has an event for each kind of change in membership' },
    send: NO_VALUES,
  },
  catalog: {
    open: (node) => node.catalog,
    subject: 'catalog',
    twice: ONE_PER_NODE,
    needsCluster: true,
    close: { because: 'other plugins depend on it, so it closes with its node' },
    change: (_, node) => node.catalog.register({ name: 'web' }),
    send: { because: "its records have Consul's fixed fields" },
  },
  topic: {
    open: (node, options) => node.topic('x', options),
    subject: 'topic "x"',
    twice: 'new handle',
    needsCluster: true,
    close: true,
    change: MESSAGES,
    async send(from, to, value, got) {
      await to.node
        .topic('x', { codec: to.codec })
        .on('message', (message) => got(message.value))
        .ready()
      await from.node.topic('x', { codec: from.codec }).publish(value)
    },
  },
  store: {
    open: (node, options) => node.store('x', options),
    subject: 'store "x"',
    twice: 'same handle',
    needsCluster: true,
    close: true,
    change: (handle: Awaited<ReturnType<Node['store']>>) => handle.set('key', 'value'),
    async send(from, to, value, got) {
      const replica = await to.node.store('x', { codec: to.codec })
      replica.on('change', ({ entry }) => got(entry?.value))
      await (await from.node.store('x', { codec: from.codec })).set('key', value)
    },
  },
  crdt: {
    open: (node, options) => node.crdt('x', GCounter, options),
    subject: 'crdt "x"',
    twice: 'new handle',
    needsCluster: true,
    close: true,
    change: (handle: { readonly value: GCounter }) => handle.value.add(1),
    send: { because: 'replicas merge inside its values, so its type defines their encoding' },
  },
  ring: {
    open: (node, options) => node.ring('x', options),
    subject: 'ring "x"',
    twice: 'same handle',
    needsCluster: true,
    close: true,
    change: (handle: { setWeight(weight: number): void }) => handle.setWeight(2),
    async send(from, to, value, got) {
      to.node.ring('x', { codec: { request: to.codec }, handle: (_, request) => got(request) })
      await from.node.ring('x', { codec: { request: from.codec }, weight: 0 }).request('key', value)
    },
  },
  'sharded map': {
    open: (node, options) => node.shardedMap('x', options),
    subject: 'sharded map "x"',
    twice: 'same handle',
    needsCluster: true,
    close: true,
    change: { because: 'only the owner of a key sees it change' },
    async send(from, to, value, got) {
      const reader = to.node.shardedMap('x', { codec: to.codec })
      await from.node.shardedMap('x', { codec: from.codec }).set('key', value)
      await reader.get('key').then(got, () => {})
    },
  },
  cache: {
    open: (node, options) => node.cache('x', options),
    subject: 'cache "x"',
    twice: 'same handle',
    needsCluster: true,
    close: true,
    change: { because: 'its entries are local, and `invalidate` reports their removal' },
    async send(from, to, value, got) {
      const [loader, reader] = [from, to].map(({ node, codec }) => node.cache('x', { codec, coalesce: 'cluster' }))
      await Promise.all([loader?.ready(), reader?.ready(), net.sleep(3000)])
      const loading = loader?.wrap('key', () => net.sleep(1000).then(() => value))
      const reading = net.sleep(100).then(() => reader?.wrap('key', () => undefined).then(got))
      await Promise.all([loading, reading.catch(() => {})])
    },
  },
  singleton: {
    open: (node, options) => node.singleton('x', () => {}, options),
    subject: 'singleton "x"',
    twice: 'ERR_BUSY',
    needsCluster: true,
    close: true,
    change: () => {}, // it gains its first owner by itself
    send: NO_VALUES,
  },
  'request handler': {
    open: (node, options) => node.handle('x', () => {}, options),
    subject: 'request "x"',
    twice: 'ERR_BUSY',
    needsCluster: true,
    close: true,
    change: MESSAGES,
    async send(from, to, value, got) {
      to.node.handle('x', got, { codec: { request: to.codec, response: 'json' } })
      await from.node.request(to.node.name, 'x', value, { codec: { request: from.codec, response: 'json' } })
    },
  },
  gauge: {
    open: (node, options) => node.aggregate('x', options),
    subject: 'gauge "x"',
    twice: 'new handle',
    needsCluster: { because: 'its rounds also run on a node that is alone' },
    close: true,
    change: (handle: { set(value: number): void }) => handle.set(1),
    send: { because: 'its values are numbers' },
  },
  'shared payload': {
    open: (node, options) => node.share(Uint8Array.of(1), options),
    subject: (id) => `payload "${id}"`,
    twice: 'new handle',
    needsCluster: { because: 'it is complete when it is opened' },
    close: true,
    change: { because: 'it is immutable' },
    send: { because: 'it is a file, which need not fit in memory' },
  },
  'handler of payloads': {
    open: (node, options) => node.acceptPayloads(() => {}, options),
    subject: 'payload "acceptPayloads"',
    twice: 'ERR_BUSY',
    needsCluster: true,
    close: true,
    change: MESSAGES,
    send: NO_VALUES,
  },
  mailbox: {
    open: (node, options) => node.mailbox('x', options),
    subject: 'mailbox "x"',
    twice: 'ERR_BUSY',
    needsCluster: true,
    close: true,
    change: MESSAGES,
    async send(from, to, value, got) {
      const inbox = (await to.node.mailbox('x', { codec: to.codec })).receive('bob')
      void inbox.next().then((next) => next.done === true || got(next.value.value))
      await (await from.node.mailbox('x', { codec: from.codec })).send('bob', value)
    },
  },
  'gossipsub subscription': {
    open: (node, options) => node.gossipsub.subscribe('x', options),
    subject: 'gossipsub topic "x"',
    twice: 'ERR_BUSY',
    needsCluster: true,
    close: true,
    change: MESSAGES,
    async send(from, to, value, got) {
      to.node.gossipsub.subscribe('x', { codec: to.codec }).on('message', (message) => got(message.value))
      await from.node.gossipsub.publish('x', value, { codec: from.codec })
    },
  },
}

const Order = v.object({
  id: v.number(),
  at: v.pipe(
    v.string(),
    v.transform((text) => new Date(text)),
  ),
})
const ORDER = { id: 7, at: new Date(0) }
const code = (value: string): object => ({ code: value })

let net = virtualNetwork()

async function pair(): Promise<[Node, Node]> {
  net = virtualNetwork({ seed: 1 })
  return (await net.createCluster(2, () => ({ plugins: PLUGINS }))) as [Node, Node]
}

/** Returns a node whose only seed is unreachable. */
async function cutOff(): Promise<Node> {
  const [seed, other] = await pair()
  net.crash(other)
  net.block(seed, 30_000)
  return net.createNode({ plugins: PLUGINS, join: seed.address })
}

describe.each(Object.entries(KINDS))('the conventions of a %s', (_, kind) => {
  const open = async (node: Node, options?: Options): Promise<AnyHandle> =>
    (await net.settle((async () => kind.open(node, options))())) as AnyHandle
  const count = (handle: AnyHandle, event: 'warning' | 'close' | 'change'): unknown[] => {
    const seen: unknown[] = []
    handle.on(event, (argument) => seen.push(argument))
    return seen
  }
  const { subject, twice, change, send } = kind

  it('becomes ready, and rejects invalid options and an aborted signal', async () => {
    const handle = await open((await pair())[0])
    await net.settle(handle.ready(), 200_000)
    await expect(handle.ready({ timeoutMs: -1 })).rejects.toMatchObject({ code: 'ERR_BAD_OPTION', option: 'timeoutMs' })
    await expect(handle.ready({ timeout: 1 } as WaitOptions)).rejects.toThrow('did you mean "timeoutMs"')
    await expect(handle.ready({ signal: AbortSignal.abort() })).rejects.toMatchObject(code('ERR_ABORTED'))
  })

  it('emits close once when its node closes, and is never ready again', async () => {
    const [node] = await pair()
    const handle = await open(node)
    const closes = count(handle, 'close')
    await net.settle(node.close())
    await net.settle(net.sleep(1))
    expect(closes).toHaveLength(1)
    await expect(handle.ready()).rejects.toMatchObject(code('ERR_CLOSED'))
  })

  if (kind.needsCluster === true)
    it('says what is missing, until the node has joined or has closed', async () => {
      const node = await cutOff()
      const handle = await open(node)
      await expect(net.settle(handle.ready({ timeoutMs: 1000 }))).rejects.toMatchObject({
        code: 'ERR_TIMEOUT',
        message: expect.stringMatching(/was not ready within 1000 ms: .*join/) as string,
      })
      const pending = handle.ready({ timeoutMs: Infinity }).catch((error: unknown) => error)
      await net.settle(node.close())
      expect(await pending).toMatchObject(code('ERR_CLOSED'))
    })

  if (typeof twice === 'string')
    it(`opens twice with ${twice}, and again after close()`, async () => {
      const [node] = await pair()
      await expect(open(node, { sginal: 1 } as Options)).rejects.toMatchObject({
        code: 'ERR_BAD_OPTION',
        option: 'sginal',
      })
      await expect(open(node, { signal: AbortSignal.abort() })).rejects.toMatchObject(code('ERR_ABORTED'))
      const first = await open(node)
      const second = await open(node).catch((error: unknown) => error)
      if (twice === 'same handle')
        await expect(open(node, { signal: new AbortController().signal })).rejects.toMatchObject(code('ERR_BUSY'))
      await net.settle(first.close())
      if (twice === 'same handle') expect(second).toBe(first)
      else expect(second).toMatchObject(twice === 'ERR_BUSY' ? code(twice) : { isClosed: false })
      expect((await open(node)).isClosed).toBe(false)
    })

  if (kind.close === true) {
    it('closes once, with a report', async () => {
      const handle = await open((await pair())[0])
      const closes = count(handle, 'close')
      await expect(handle.close({ timeoutMs: -1 })).rejects.toMatchObject(code('ERR_BAD_OPTION'))
      expect(handle.isClosed).toBe(false)
      const [report, again] = await net.settle(Promise.all([handle.close({ timeoutMs: Infinity }), handle.close()]))
      expect([report, closes.length, handle.isClosed]).toEqual([{ unconfirmed: [] }, 1, true])
      expect(again).toBe(report)
      await expect(handle.ready()).rejects.toMatchObject(code('ERR_CLOSED'))
    })

    it('closes at the end of an await using block, and with its signal', async () => {
      const [node] = await pair()
      const first = await open(node)
      const use = async (): Promise<void> => {
        await using scoped = first
        void scoped
      }
      await net.settle(use())
      const controller = new AbortController()
      const second = await open(node, { signal: controller.signal })
      controller.abort()
      expect([first.isClosed, second.isClosed]).toEqual([true, true])
    })
  }

  if (typeof subject !== 'object')
    it('emits the warnings that concern it, and no others', async () => {
      const [node] = await pair()
      const handle = await open(node)
      const warnings = count(handle, 'warning')
      const own = typeof subject === 'string' ? subject : subject(handle.name)
      node.warnAbout('topic "other"')
      node.warnAbout(own)
      await net.settle(net.sleep(1))
      expect(warnings).toEqual([{ code: 'ERR_PLUGIN_TEST', message: 'a test', subject: own }])
    })

  if (typeof change === 'function')
    it('emits change when its state changes', async () => {
      const [node] = await pair()
      const handle = await open(node)
      const changes = count(handle, 'change')
      await net.settle(Promise.resolve(change(handle as never, node)))
      await net.settle(net.sleep(70_000), 71_000)
      expect(changes.length).toBeGreaterThan(0)
    })

  if (typeof send === 'function') {
    const exchange = async (sender: CodecOption, receiver: CodecOption, value: unknown): Promise<object> => {
      const [a, b] = await pair()
      const received: unknown[] = []
      const [from, to] = [
        { node: a, codec: sender },
        { node: b, codec: receiver },
      ] as [End, End]
      const sending = send(from, to, value, (got) => void (got === undefined || received.push(got)))
      const error = await net.settle(sending).then(
        () => undefined,
        (thrown: unknown) => thrown,
      )
      await net.settle(net.sleep(5000))
      return { received, error }
    }
    const custom = { encode: String, decode: (bytes: Uint8Array) => BigInt(new TextDecoder().decode(bytes)) }

    it.each<[string, CodecOption, unknown]>([
      ['bytes', 'bytes', Uint8Array.of(1, 2)],
      ['text', 'text', 'hello'],
      ['json', 'json', { id: 7 }],
      ['structured', 'structured', new Map([[1, new Date(0)]])],
      ['a custom codec', custom, 7n],
      ['a schema', Order, ORDER],
    ])('carries values with %s', async (_name, codec, value) => {
      expect(await exchange(codec, codec, value)).toEqual({ received: [value], error: undefined })
    })

    it('neither sends nor delivers a value that its schema rejects', async () => {
      const invalid = { ...ORDER, id: 'seven' }
      const error = { code: 'ERR_BAD_OPTION', message: expect.stringContaining('schema: id: ') as string }
      expect(await exchange(Order, 'json', invalid)).toMatchObject({ received: [], error })
      expect(await exchange('json', Order, invalid)).toMatchObject({ received: [] })
    })

    it('sends the output of its schema, and refuses one that would change a value each time', async () => {
      const stripped = await exchange(v.object({ id: v.number() }), 'json', { id: 7, password: 'secret' })
      expect(stripped).toEqual({ received: [{ id: 7 }], error: undefined })
      const cents = v.pipe(
        v.number(),
        v.transform((amount) => 100 * amount),
      )
      expect(await exchange(cents, cents, 5)).toMatchObject({ received: [], error: { option: 'codec' } })
    })

    it('delivers no promise from a codec', async () => {
      const codec = { encode: String, decode: () => Promise.reject(new Error('late')) }
      expect(await exchange('text', codec, 'a')).toMatchObject({ received: [] })
    })

    it('refuses an asynchronous schema', async () => {
      const schema = v.pipeAsync(
        v.number(),
        v.checkAsync(async () => true),
      )
      expect(await exchange('json', schema, 1)).toMatchObject({ error: { code: 'ERR_BAD_OPTION', option: 'codec' } })
    })
  }
})

describe('a request handler', () => {
  it('infers its types from its codecs, and validates a request that is absent', async () => {
    const [a, b] = await pair()
    const codec = { request: Order, response: 'text' } as const
    b.handle('describe', ({ id, at }) => `${id} at ${at.getTime()}`, { codec })
    const response = await net.settle(a.request(b.name, 'describe', ORDER, { codec }))
    expectTypeOf(response).toEqualTypeOf<string>()
    expect(response).toBe('7 at 0')
    await expect(net.settle(a.request(b.name, 'describe'))).rejects.toMatchObject(code('ERR_UNDECODABLE'))
  })

  it('waits for its running requests when it closes, and reports those that do not finish', async () => {
    const [a, b] = await pair()
    const handles = [2000, 60_000].map((ms) => b.handle(`sleep ${ms}`, () => net.sleep(ms)))
    for (const { name } of handles) a.request(b.name, name).catch(() => {})
    await net.settle(net.sleep(100))
    expect(await net.settle(Promise.all(handles.map((handle) => handle.close())))).toMatchObject([
      { unconfirmed: [] },
      { unconfirmed: [{ kind: 'request', name: 'sleep 60000', reason: 'timeout' }] },
    ])
  })
})

describe('a handle that closes while its node leaves', () => {
  /** Returns a ring whose keys the other node refuses for 15 seconds. */
  async function stuckRing(options: Options): Promise<{ a: Node; handle: Handle; taken: Map<string, unknown> }> {
    const [a, b] = await pair()
    const own = new Map<string, unknown>()
    const taken = new Map<string, unknown>()
    const handle = a.ring('x', { ...options, state: own, handle: (key) => void own.set(key, 1) })
    await net.settle(handle.request('key'))
    const backAt = net.now + 15_000
    const state = {
      keys: () => taken.keys(),
      get: (key: string) => taken.get(key),
      delete: (key: string) => taken.delete(key),
      set: (key: string, value: unknown) =>
        net.now < backAt ? Promise.reject(new Error('down')) : taken.set(key, value),
    }
    b.ring('x', { state })
    await net.advance(500)
    return { a, handle, taken }
  }

  it('gets the time of the leave', async () => {
    const controller = new AbortController()
    const { a, taken } = await stuckRing({ signal: controller.signal })
    controller.abort()
    expect([await net.settle(a.leave({ timeoutMs: 60_000 })), taken.size]).toEqual([{ unconfirmed: [] }, 1])
  })

  it('is in the report of the leave, once, if its own time is shorter', async () => {
    const { a, handle } = await stuckRing({})
    const reports = await net.settle(Promise.all([a.leave(), handle.close({ timeoutMs: 200 })]))
    expect(reports).toMatchObject([0, 1].map(() => ({ unconfirmed: [{ kind: 'ring', name: 'x' }] })))
  })

  it('reports the same as the leave, if the time of the leave is shorter', async () => {
    const [a] = await pair()
    const handle = a.singleton('x', () => new Promise(() => {}))
    await net.until(() => handle.isRunning)
    const reports = await net.settle(Promise.all([handle.close({ timeoutMs: 30_000 }), a.leave({ timeoutMs: 200 })]))
    expect(reports).toMatchObject([0, 1].map(() => ({ unconfirmed: [{ kind: 'singleton', name: 'x' }] })))
  })

  it('keeps its own timeout, even if the leave has begun to close it', async () => {
    const [a, b] = await pair()
    const [handle] = [a.crdt('x', GCounter), b.crdt('x', GCounter)]
    await net.advance(2000)
    net.partition([a], [b])
    handle.value.add(1)
    void a.leave()
    await net.advance(10)
    expect(await net.settle(handle.close({ timeoutMs: 200 }), 1000)).toMatchObject({ unconfirmed: [{ kind: 'crdt' }] })
  })
})

describe('every handle', () => {
  it('is a Handle', async () => {
    const [a] = await pair()
    const handles: Handle[] = [
      a.topic('x'),
      a.crdt('x', GCounter),
      a.ring('x'),
      a.cache('x'),
      a.singleton('x', () => {}),
    ]
    handles.push(await net.settle(a.store('x')), await net.settle(a.mailbox('x')), a.aggregate('x'))
    expect(handles.map(({ name }) => name).join('')).toBe('xxxxxxxx')
  })
})

describe('a topic', () => {
  it('rejects its paused publishes when it closes, but not those of another handle', async () => {
    const [a, b] = await pair()
    b.topic('x', { overflow: 'block', limit: 1 }).messages()
    const closing = a.topic('x')
    const staying = a.topic('x')
    await net.settle(closing.publish('fills the buffer'))
    await net.advance(1000)
    const results = Promise.allSettled([closing.publish('a'), staying.publish('b')])
    await net.settle(closing.close())
    expect(await net.settle(results)).toMatchObject([{ reason: code('ERR_CLOSED') }, { status: 'fulfilled' }])
  })
})

describe('a cache', () => {
  it('validates a loaded value that it does not share', async () => {
    const prices = (await pair())[0].cache('x', { codec: v.number() })
    await expect(net.settle(prices.wrap('key', () => 'free' as never))).rejects.toMatchObject(code('ERR_BAD_OPTION'))
  })
})
