import { createStorage, type Driver, prefixStorage, type Storage } from 'unstorage'
import memoryDriver from 'unstorage/drivers/memory'
import redisDriver from 'unstorage/drivers/redis'
import { hearsayDriver } from '../../packages/hearsay/src/adapters/unstorage/index.ts'
import { type MapRun, mapParity, type Sides } from './map-run.ts'
import type { Parity } from './parity.ts'

const HOUR_S = 3600
const LONG = 'k'.repeat(2000)
const KEYS = [
  'a',
  'b:c',
  'b/d/e',
  'bb',
  '[b]:*',
  '😀:a',
  'sha256:d',
  'b: sha256:d',
  `b:${LONG}`,
  `${LONG}:a`,
  'user:session:1',
]
const BASES = [undefined, 'b', 'b:d:', '[b]', '😀', LONG]
const VALUES = ['text', '', '12', 0, false, null, undefined, { at: new Date(0), list: [1, undefined] }, new Date(0)]
const RAW = ['text', '', Buffer.from([0, 255, 128]), Buffer.alloc(0)]

const LIMIT = 'A value of more than 1 MiB is refused, and the write fails.'
const LOGOUT = 'A session of Auth.js that has been removed is not written again, so a renewal cannot undo a sign-out.'

/** Runs the same calls on several storages that share one map, and one Redis. */
async function generate(run: MapRun): Promise<void> {
  const { redisUrl: url } = run
  const settings = run.pick([[{}], [{ base: 'app' }, { base: 'apps:', ttl: url ? 3 * HOUR_S : 0 }]])
  const values = url ? VALUES : [...VALUES, 'Great 😀'.slice(0, 7)]
  const raw = url ? RAW : [...RAW, { at: new Date(0) }, 7]
  const mounted = (driver: Driver): Storage => prefixStorage(createStorage().mount('data', driver), 'data')
  const all = settings.map((options): Sides<Storage> => {
    const open = run.pick([mounted, (driver: Driver) => createStorage({ driver })])
    const evict = run.pick([true, false])
    return {
      ours: run.maps.map((map) => open(hearsayDriver(map, { ...options, evict }))),
      original: open(url ? redisDriver({ ...options, url }) : memoryDriver()),
    }
  })
  try {
    for (let step = 0; step < 250; step++) {
      const sides = run.pick(all)
      const key = run.pick(KEYS)
      const keys = [key, run.pick(KEYS.filter((other) => other !== key))]
      const value = run.pick<unknown>(values) as string
      const bytes = run.pick<unknown>(raw)
      const base = run.pick(BASES)
      const depth = run.pick([{}, {}, { maxDepth: 1 }, { maxDepth: 2 }])
      const ttl = url ? run.pick([undefined, undefined, 0, 2 * HOUR_S, `${5 * HOUR_S}`]) : undefined
      // In memory, getItem() returns raw bytes as they are. With Redis and hearsay, it returns them as text.
      const text = (item: unknown): unknown =>
        Buffer.isBuffer(item) && !url ? `base64:${item.toString('base64')}` : item
      const calls: Record<string, (storage: Storage) => Promise<unknown>> = {
        setItem: (storage) => storage.setItem(key, value, { ttl }),
        setItemRaw: (storage) => storage.setItemRaw(key, bytes, { ttl }),
        setItems: (storage) =>
          storage.setItems(
            keys.map((one) => ({ key: one, value })),
            { ttl },
          ),
        setMeta: (storage) => storage.setMeta(key, { mtime: new Date(step) }),
        hasItem: (storage) => storage.hasItem(key),
        getItem: (storage) => storage.getItem(key).then(text),
        getItemRaw: (storage) => storage.getItemRaw(key),
        getItems: async (storage) => (await storage.getItems(keys)).map((item) => [item.key, text(item.value)]),
        getMeta: async (storage) => storage.getMeta(key),
        getKeys: async (storage) => (await storage.getKeys(base, depth)).sort(),
        removeItem: (storage) => storage.removeItem(key, { removeMeta: step % 2 === 0 }),
        clear: (storage) => storage.clear(step % 2 === 0 ? undefined : base),
      }
      const name = run.pick([...Object.keys(calls), 'setItem', 'setItem', 'setItemRaw', 'getItem', 'getKeys'])
      const about = `${keys.map((one) => one.slice(0, 9)).join()}, base ${base?.slice(0, 9)}, TTL ${ttl}`
      await run.compare(`storage ${all.indexOf(sides)}: ${name} ${about}`, sides, calls[name] as never)
      if (step % 50 === 49) await run.wait(run.pick([1, 2, 4]))
    }
  } finally {
    await Promise.all(all.map(({ original }) => original.dispose()))
  }
}

const IN_MEMORY = [
  'The option "ttl" applies, and dispose() deletes nothing, as with Redis.',
  'Raw bytes and text that starts with "base64:" stand for each other, as with Redis.',
  'A raw object is read back as a copy of plain data.',
  LOGOUT,
  LIMIT,
]
const IN_REDIS = [
  'A TTL may have a fraction, a raw value may be any object, and half an emoji is kept. Redis fails, or changes them.',
  'Without a base, getKeys() and clear() leave out the entries of Keyv, the session store and the rate limiters.',
  LOGOUT,
  LIMIT,
]

export const parities: Parity[] = [
  mapParity({ name: 'unstorage 1 against its memory driver', needsRedis: false, differences: IN_MEMORY }, generate),
  mapParity({ name: 'unstorage 1 against its Redis driver', needsRedis: true, differences: IN_REDIS }, generate),
]
