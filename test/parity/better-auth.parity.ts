import { redisStorage } from '@better-auth/redis-storage'
import { hearsayStorage } from '../../packages/hearsay/src/adapters/better-auth/index.ts'
import { type MapRun, mapParity, type Sides } from './map-run.ts'
import type { Parity } from './parity.ts'

type Storage = ReturnType<typeof redisStorage>

const HOUR_S = 3600
const KEYS = ['token', 'active-sessions-1', 'verification:a|b%7C', '|', '😀', 'a sha256:d', 'k'.repeat(2000)]
const COUNTS = ['10.0.0.7|/sign-in/email', '::1|/get-session', 'attempts']
const VALUES = ['text', '', '12', '{"session":{"token":"other"}}', '[{"token":"token"}]']

/** Better Auth publishes no storage in memory, so this one follows the docs of its interface `SecondaryStorage`. */
function inMemory(): Storage {
  const entries = new Map<string, { readonly value: string; readonly endsAt: number }>()
  const find = (key: string) => ((entries.get(key)?.endsAt ?? 0) > Date.now() ? entries.get(key) : undefined)
  return {
    get: async (key) => find(key)?.value ?? null,
    async getAndDelete(key) {
      const entry = find(key)
      entries.delete(key)
      return entry?.value ?? null
    },
    async increment(key, ttl) {
      const { value = '0', endsAt = Date.now() + 1000 * ttl } = find(key) ?? {}
      entries.set(key, { value: String(Number(value) + 1), endsAt })
      return Number(value) + 1
    },
    set: async (key, value, ttl = 0) =>
      void entries.set(key, { value, endsAt: ttl > 0 ? Date.now() + 1000 * ttl : Infinity }),
    delete: async (key) => void entries.delete(key),
    listKeys: async () => [...entries.keys()].filter(find),
    clear: async () => entries.clear(),
  }
}

async function generate(run: MapRun): Promise<void> {
  const all = [{}, { keyPrefix: 'auth[2]:' }].map(
    (options): Sides<Storage> => ({
      ours: run.maps.map((map) => hearsayStorage(map, options)),
      original: run.redis ? redisStorage({ client: run.redis, ...options }) : inMemory(),
    }),
  )
  for (let step = 0; step < 300; step++) {
    const sides = run.pick(all)
    const key = run.pick(KEYS)
    const count = run.pick(COUNTS)
    const value = run.pick(VALUES)
    const ttl = run.pick([undefined, 0, -1, 2 * HOUR_S, 5 * HOUR_S])
    const window = run.pick([2 * HOUR_S, 5 * HOUR_S])
    const calls: Record<string, (storage: Storage) => Promise<unknown>> = {
      set: async (storage) => storage.set(key, value, ttl),
      get: async (storage) => storage.get(key),
      getAndDelete: async (storage) => storage.getAndDelete(key),
      takeTwice: async (storage) => Promise.all([storage.getAndDelete(key), storage.getAndDelete(key)]),
      delete: async (storage) => storage.delete(key),
      increment: async (storage) => storage.increment(count, window),
      reset: async (storage) => storage.delete(count),
      listKeys: async (storage) => (await storage.listKeys()).sort(),
    }
    const name = run.pick([...Object.keys(calls), 'set', 'set', 'set', 'get', 'increment', 'increment'])
    const about = `${key.slice(0, 20)} or ${count}, TTL ${ttl} or ${window}`
    await run.compare(`storage ${all.indexOf(sides)}: ${name} ${about}`, sides, calls[name] as never)
    if (step % 50 !== 49) continue
    await run.wait(run.pick([1, 2, 4]))
    await run.compare(`get ${count}`, sides, async (storage) => storage.get(count))
    if (run.pick([true, false, false])) await run.compare('clear', sides, (storage) => storage.clear())
  }
}

const DIFFERENCES = [
  'A session that has been deleted is not written again, so a renewal cannot undo a sign-out.',
  'A TTL may have a fraction. With Redis, the call fails.',
  'increment() of a value from set() fails, and get() of a count can be 100 ms behind. Better Auth does neither.',
  'A full map evicts the lowest counts, so that sign-ins go on. A full Redis fails every request.',
  'listKeys() leaves out a count whose key has over 1,024 bytes.',
  'A value of more than 1 MiB is refused, and the write fails.',
]

export const parities: Parity[] = [
  mapParity({ name: 'better-auth 1 against a Map', needsRedis: false, differences: [] }, generate),
  mapParity({ name: 'better-auth 1 against its Redis storage', needsRedis: true, differences: DIFFERENCES }, generate),
]
