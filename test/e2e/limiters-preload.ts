/** Makes the tests that `@fastify/rate-limit` has for its Redis store run on a sharded map. */
import { createRequire } from 'node:module'
import { after } from 'node:test'
import { createNode } from 'hearsay'
import { type CountCallback, createStore, type FastifyStore } from 'hearsay/fastify-rate-limit'
import { type ShardedMap, shardedMap } from 'hearsay/plugins'

const require = createRequire(import.meta.url)
const node = await createNode({ bind: '127.0.0.1:0', plugins: [shardedMap()] })
let maps = 0

class Client {
  readonly map: ShardedMap = node.shardedMap(`limits-${maps++}`)
  readonly flushall = (): Promise<void> => this.map.clear()
  readonly quit = (): Promise<unknown> => this.map.close()
}

function Store(continueExceeding: boolean, exponentialBackoff: boolean, { map }: Client, prefix?: string): object {
  return withRedisErrors(new (createStore(map, { prefix }))({ continueExceeding, exponentialBackoff }))
}

/** The tests compare the text of an error with that of ioredis. */
function withRedisErrors(store: FastifyStore): FastifyStore {
  const translate =
    (callback: CountCallback): CountCallback =>
    (error, result) =>
      callback(Reflect.get(error ?? {}, 'code') === 'ERR_CLOSED' ? new Error('Connection is closed.') : error, result)
  return {
    incr: (key, callback, ...limit) => store.incr(key, translate(callback), ...limit),
    read: (key, callback) => store.read(key, translate(callback)),
    decr: (key, callback) => store.decr(key, translate(callback)),
    child: (options) => withRedisErrors(store.child(options)),
  }
}

for (const [name, exports] of Object.entries({ ioredis: Client, '@fastify/rate-limit/store/RedisStore.js': Store }))
  require.cache[require.resolve(name)] = { exports, loaded: true } as never
after(() => node.close())
