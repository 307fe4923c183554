import type { Keyv } from 'keyv'
import { KeyvStore } from '../../packages/hearsay/src/adapters/keyv/index.ts'
import { HOUR } from '../simulation/whole-node/plan.ts'
import type { MapRun, Sides } from './map-run.ts'

/** One major version of Keyv. */
export interface KeyvHost {
  readonly Keyv: new (options: object) => Keyv
  /** Undefined for a comparison with a `Map`. */
  readonly RedisStore: (new (url: string) => object) | undefined
  /** The options of each `Keyv`. They all share one map, and one Redis. */
  readonly settings: readonly object[]
}

type Call = (keyv: Keyv) => Promise<unknown>

const KEYS = ['a', 'b:c', '😀', 'sha256:d', 'k'.repeat(2000)]
const VALUES = [
  'text',
  '',
  0,
  false,
  null,
  'Great 😀'.slice(0, 7),
  Buffer.from('bytes'),
  { at: new Date(0), list: [1, undefined] },
  { toJSON: () => 'entity' },
]

async function list(keyv: Keyv): Promise<unknown> {
  const entries = new Map<string, unknown>()
  for await (const [key, value] of keyv.iterator?.(undefined) ?? []) entries.set(key as string, value)
  return entries
}

/** Runs the same calls on each `Keyv` of a host, with a `KeyvStore` and with the original store. */
export async function generateKeyv(run: MapRun, { Keyv: Host, RedisStore, settings }: KeyvHost): Promise<void> {
  const all = settings.map(
    (options): Sides<Keyv> => ({
      ours: run.maps.map(
        (map) => new Host({ ...options, store: new KeyvStore(map, { evict: run.pick([true, false]) }) }),
      ),
      original: new Host({ ...options, store: RedisStore ? new RedisStore(run.redisUrl) : new Map() }),
    }),
  )
  try {
    for (let step = 0; step < 250; step++) {
      const sides = run.pick(all)
      const key = run.pick(KEYS)
      const keys = [key, run.pick(KEYS.filter((other) => other !== key))]
      const value = run.pick<unknown>(VALUES)
      const ttl = run.pick([undefined, undefined, 0, 2 * HOUR, 5 * HOUR])
      const hasBatches = 'setMany' in sides.original
      const set: Call = (keyv) => keyv.set(key, value, ttl)
      const calls: Record<string, Call> = {
        set,
        setMany: hasBatches
          ? async (keyv) => void (await keyv.setMany(keys.map((one) => ({ key: one, value, ttl: ttl as number }))))
          : set,
        get: (keyv) => keyv.get(key),
        getMany: (keyv) => keyv.get(keys),
        has: (keyv) => keyv.get(key).then(() => keyv.has(key)), // a Map keeps an expired key until it is read
        hasMany: (keyv) => (hasBatches ? keyv.hasMany(keys) : keyv.get(keys)),
        delete: (keyv) => keyv.get(key).then(() => keyv.delete(key)),
        async deleteMany(keyv) {
          const found = (await keyv.get(keys)).filter((one) => one !== undefined).length
          const result = await keyv.delete(keys)
          return RedisStore && found === 1 && !Array.isArray(result) ? undefined : result
        },
        list,
        clear: (keyv) => keyv.clear(),
      }
      const name = run.pick([...Object.keys(calls), 'set', 'set', 'set', 'setMany', 'get'])
      const operation = `Keyv ${all.indexOf(sides)}: ${name} ${keys.map((one) => one.slice(0, 9)).join()}, TTL ${ttl}`
      await run.compare(operation, sides, calls[name] as Call)
      if (step % 50 === 49) await run.wait(run.pick([1, 2, 4]))
    }
  } finally {
    await Promise.all(all.map(({ original }) => original.disconnect()))
  }
}
