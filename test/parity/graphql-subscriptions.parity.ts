import { EventEmitter } from 'node:events'
import { buildSchema, parse, subscribe } from 'graphql'
import * as version3 from 'graphql-subscriptions'
import * as version1 from 'graphql-subscriptions-1'
import * as version2 from 'graphql-subscriptions-2'
import { HearsayPubSub } from 'hearsay/graphql-subscriptions'
import { virtualNetwork } from 'hearsay/testing'
import { chooser } from './choose.ts'
import type { Parity, Step } from './parity.ts'

/** What the majors of graphql-subscriptions have in common. */
interface Library {
  readonly PubSub: new (options: { eventEmitter: EventEmitter }) => unknown
  withFilter(source: () => never, filter: (payload?: Payload) => boolean): () => unknown
}

interface Engine {
  publish(trigger: unknown, payload: Payload): Promise<void>
  subscribe(trigger: unknown, onMessage: (payload: Payload) => void): Promise<number>
  unsubscribe(id: number): void
  asyncIterator(triggers: unknown): never
  asyncIterableIterator(triggers: unknown): never
}

interface Payload {
  readonly serial: number
  readonly post: unknown
}

class Id {
  toJSON(): string {
    return 'id-1'
  }
  toString(): string {
    return 'id-1'
  }
}

class Post {
  readonly id = new Id()
  readonly at = new Date(5)
  readonly replies = [{ id: 2, parent: this }]
  get text(): string {
    return `Posted at ${this.at.getTime()}`
  }
}

const SCHEMA = buildSchema(`scalar Any
  type Post { id: ID, text: String, at: Any, replies: [Post], parent: Post }
  type Query { unused: Int }
  type Subscription { post: Post }`)
const DOCUMENT = parse('subscription { post { id text at replies { id parent { text } } } }')
const TRIGGERS = ['a', 'b', '', '7', 7, 'id-1', new Id(), '__proto__', 'é/*'.repeat(200)]
const POSTS: Record<string, () => unknown> = {
  plain: () => ({ id: 1, text: 'Hello', at: new Date(7), replies: new Set([{ id: 2 }]) }),
  entity: () => new Post(),
  'with an id': () => ({ id: new Id(), at: 5n }),
  'with a method': () => ({ id: 3, save() {}, [Symbol('state')]: 'new' }),
  'without a prototype': () => Object.assign(Object.create(null), { id: 4 }),
  'with a sparse list': () => ({ replies: Object.assign([], { 1: { id: 5 } }) }),
  'with an error': () => ({ id: 6, text: new Error('denied') }),
  empty: () => null,
}
const OPERATIONS = ['publish', 'publish', 'publish', 'listen', 'iterate', 'filter', 'stop'] as const

/** The subscribers of one side. Each operation names the server that runs it. */
class Side {
  readonly #servers: readonly Engine[]
  readonly #stops: (() => unknown)[] = []
  readonly #received: unknown[][] = []

  constructor(servers: readonly unknown[]) {
    this.#servers = servers as Engine[]
  }

  server(index: number): Engine {
    return this.#servers[index % this.#servers.length] as Engine
  }

  async listen(server: number, trigger: unknown): Promise<void> {
    const received: unknown[] = []
    this.#received.push(received)
    const id = await this.server(server).subscribe(trigger, ({ serial }) => received.push(serial))
    this.#stops.push(() => this.server(server).unsubscribe(id))
  }

  async iterate(source: () => unknown): Promise<void> {
    const received: unknown[] = []
    this.#received.push(received)
    const results = (await subscribe({
      schema: SCHEMA,
      document: DOCUMENT,
      rootValue: { post: source },
    })) as AsyncGenerator<{ data?: unknown; errors?: Error[] }>
    this.#stops.push(() => results.return(undefined))
    void (async () => {
      for await (const { data, errors } of results) received.push([data, errors?.map(({ message }) => message)])
      received.push('done')
    })()
  }

  async stopOldest(): Promise<void> {
    await this.#stops.shift()?.()
  }

  take(): unknown[][] {
    return this.#received.map((received) => received.splice(0))
  }
}

async function run(library: Library, method: 'asyncIterator' | 'asyncIterableIterator', seed: number): Promise<Step[]> {
  const choose = chooser(seed)
  const net = virtualNetwork({ seed })
  const nodes = await net.createCluster(2)
  const ours = new Side(nodes.map((node) => new HearsayPubSub(node)))
  const original = new Side([new library.PubSub({ eventEmitter: new EventEmitter().setMaxListeners(0) })])
  const steps: Step[] = []
  for (let serial = 0; serial < 80; serial++) {
    const operation = choose(OPERATIONS)
    const server = choose([0, 1])
    const trigger = choose(TRIGGERS)
    const triggers = String(trigger) === 'a' ? 'a' : ['a', trigger]
    const [kind, post] = choose(Object.entries(POSTS))
    for (const side of [ours, original]) {
      const source = (): never => side.server(server)[method](triggers)
      if (operation === 'publish') void side.server(server).publish(trigger, { serial, post: post() })
      else if (operation === 'listen') await side.listen(server, trigger)
      else if (operation === 'iterate') await side.iterate(source)
      else if (operation === 'filter')
        await side.iterate(library.withFilter(source, (one) => one?.serial !== serial + 2))
      else await side.stopOldest()
    }
    await net.advance(50)
    steps.push({
      operation: `${operation} "${String(trigger).slice(0, 9)}" on server ${server}, ${kind}`,
      ours: ours.take(),
      original: original.take(),
    })
  }
  await net.settle(Promise.all(nodes.map((node) => node.close())))
  return steps
}

const differences = [
  'Subscribers get a copy, because they can be in another process. As with Redis, toJSON() replaces its object, and functions and promises are left out.',
  'Delivery is asynchronous, as with Redis.',
  'An iterator that is far behind throws, where PubSub would use up the heap.',
  'A trigger that is undefined, null, a symbol or a plain object is refused, because unrelated events would share it.',
  'An iterator that names a trigger twice gets each event once.',
  'An unknown id in unsubscribe() is ignored, where PubSub throws a TypeError.',
]

export const parities: Parity[] = [version1, version2, version3].map((library, i) => ({
  name: `graphql-subscriptions ${i + 1} against its PubSub`,
  needsRedis: false,
  differences,
  run: (seed) => run(library, library === version3 ? 'asyncIterableIterator' : 'asyncIterator', seed),
}))
