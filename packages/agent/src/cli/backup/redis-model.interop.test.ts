import { setTimeout as sleep } from 'node:timers/promises'
import fc from 'fast-check'
import type { ShardedMap } from 'hearsay/plugins'
import { SessionStore } from 'hearsay/express-session'
import type { Redis } from 'ioredis'
import { expect, it, onTestFinished, vi } from 'vitest'
import {
  cartsOf,
  HOUR_MS,
  saveSession,
  startCluster,
  startProxy,
  startRedis,
} from '../../../../../test/support/redis-migration.ts'
import { bySize } from '../../../../../test/support/size.ts'
import { requirePeer } from '../../../../../test/support/skips.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import type { Totals } from './import-target.ts'
import { type PassOptions, RedisCopier } from './redis-copier.ts'
import { followRedis } from './redis-follow.ts'
import { type ImportFlags, planImport } from './redis-import.ts'

const KEYS = ['a', 'b', 'c', 'd']
/** Keys that nobody changes. Without them, a few deletions would look like an emptied Redis. */
const BALLAST = ['x', 'y']
const WRITES = ['redisSet', 'redisDelete', 'appSet', 'appDelete', 'appRenew'] as const
const EVENTS = ['start', 'interrupt', 'kill', 'disconnect', 'runOnce', 'wait'] as const

/** The two sides of a migration, and what the rule allows the map to have in the end. */
interface Sides extends Record<(typeof WRITES)[number], (key: string, value: string) => Promise<unknown>> {
  read(): Promise<unknown[]>
  allowed(key: string): unknown[]
}

/** Any key can come and go on either side. */
class PlainKeys implements Sides {
  readonly #redis: Redis
  readonly #map: ShardedMap
  readonly #inRedis = new Map<string, string>()
  /** The application's last change. */
  readonly #changes = new Map<string, string | undefined>()

  constructor(redis: Redis, map: ShardedMap) {
    this.#redis = redis
    this.#map = map
  }

  redisSet(key: string, value: string): Promise<unknown> {
    this.#inRedis.set(key, value)
    return this.#redis.set(key, value)
  }

  redisDelete(key: string): Promise<unknown> {
    this.#inRedis.delete(key)
    return this.#redis.del(key)
  }

  appSet(key: string, value: string): Promise<unknown> {
    this.#changes.set(key, value)
    return this.#map.set(key, value)
  }

  appDelete(key: string): Promise<unknown> {
    this.#changes.set(key, undefined)
    return this.#map.delete(key)
  }

  appRenew(key: string): Promise<unknown> {
    return this.#map.get(key) // a read changes nothing
  }

  read(): Promise<unknown[]> {
    return this.#map.getMany(KEYS)
  }

  allowed(key: string): unknown[] {
    return [this.#changes.has(key) ? this.#changes.get(key) : this.#inRedis.get(key)]
  }
}

/** The old servers create the sessions, and no id is used again after its logout in Redis. */
class Sessions implements Sides {
  readonly #redis: Redis
  readonly #store: SessionStore
  readonly #inRedis = new Map<string, string | undefined>()
  readonly #changes = new Map<string, string | undefined>()

  constructor(redis: Redis, map: ShardedMap) {
    this.#redis = redis
    this.#store = new SessionStore(map)
  }

  async redisSet(id: string, cart: string): Promise<void> {
    if (this.#isLoggedOutInRedis(id)) return
    this.#inRedis.set(id, cart)
    await saveSession(this.#redis, id, cart)
  }

  async redisDelete(id: string): Promise<void> {
    if ((await this.#redis.del(`sess:${id}`)) === 1) this.#inRedis.set(id, undefined)
  }

  async appSet(id: string, cart: string): Promise<void> {
    const session = await this.#store.get(id)
    if (session === null) return
    await this.#store.set(id, Object.assign(session, { cart }))
    this.#changes.set(id, cart)
  }

  async appDelete(id: string): Promise<void> {
    if ((await this.#store.get(id)) === null) return
    await this.#store.destroy(id)
    this.#changes.set(id, undefined)
  }

  async appRenew(id: string): Promise<void> {
    const session = await this.#store.get(id)
    if (session !== null)
      await this.#store.touch(
        id,
        Object.assign(session, { cookie: { originalMaxAge: 2 * HOUR_MS, maxAge: 2 * HOUR_MS } }),
      )
  }

  read(): Promise<unknown[]> {
    return cartsOf(this.#store, KEYS)
  }

  allowed(id: string): unknown[] {
    return [this.#changes.has(id) && !this.#isLoggedOutInRedis(id) ? this.#changes.get(id) : this.#inRedis.get(id)]
  }

  #isLoggedOutInRedis(id: string): boolean {
    return this.#inRedis.has(id) && this.#inRedis.get(id) === undefined
  }
}

/** Stops wherever it is, as a killed process does. */
class KillableCopier extends RedisCopier {
  readonly killer = new AbortController()

  override async copyChanges(options?: PassOptions): Promise<Totals> {
    this.killer.signal.throwIfAborted()
    return super.copyChanges({ ...options, signal: this.killer.signal })
  }
}

/** Starts an import with `--follow`. Its first pass can fail, as the command's does. */
async function startImport(name: string, flags: ImportFlags) {
  const copier = new KillableCopier(await planImport(name, { ...flags, follow: true }))
  const interrupt = new AbortController()
  const hasSucceeded = copier
    .copyAll()
    .then(() => followRedis(copier, interrupt.signal, 2))
    .then(
      () => true,
      (error: CliError) => (/interrupted|cannot read Redis/.test(error.message) ? false : Promise.reject(error)),
    )
    .finally(() => copier[Symbol.dispose]())
  const stop = (how: 'interrupt' | 'kill'): Promise<boolean> => {
    const controller = how === 'kill' ? copier.killer : interrupt
    controller.abort(new CliError(EXIT.interrupted, 'interrupted'))
    return hasSucceeded
  }
  return { stop, hasSucceeded }
}

const steps = fc.array(
  fc.record({
    action: fc.oneof(
      { weight: 3, arbitrary: fc.constantFrom(...WRITES) },
      { weight: 2, arbitrary: fc.constantFrom(...EVENTS) },
    ),
    key: fc.constantFrom(...KEYS),
    delayMs: fc.nat(40),
  }),
  { minLength: 10, maxLength: 40, size: 'max' },
)

it.for([
  ['text', PlainKeys],
  ['connect-redis', Sessions],
] as const)(
  'ends with the keys of Redis, apart from what the application has changed, for %s',
  { timeout: 900_000 },
  async ([as, Sides], context) => {
    requirePeer('redis-server', context)
    const [{ redis, server }, { agent, nodes }] = await Promise.all([startRedis(), startCluster()])
    const proxy = await startProxy(server)
    const stderr = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
    onTestFinished(() => stderr.mockRestore())
    await redis.call('acl', 'setuser', 'untracked', 'on', '>secret', '~*', '+@all', '-client')
    let runs = 0
    const property = fc.asyncProperty(steps, fc.boolean(), async (script, isTracked) => {
      const name = `m${++runs}`
      const maps = nodes.map((node) => node.shardedMap(name))
      await Promise.all([redis.flushall(), ...maps.map((map) => map.ready())])
      const sides: Sides = new Sides(redis, maps[0] as ShardedMap)
      const from = isTracked ? proxy.url : proxy.url.replace('//', '//untracked:secret@')
      const flags = { from, as, http: agent.httpAddress as string }
      for (const key of [...BALLAST, ...KEYS.slice(1)]) await sides.redisSet(key, 'first')
      let running: Awaited<ReturnType<typeof startImport>> | undefined
      const stop = async (how: 'interrupt' | 'kill'): Promise<void> => {
        await running?.stop(how)
        running = undefined
      }
      const runOnce = async (): Promise<void> => {
        using copier = new RedisCopier(await planImport(name, flags))
        await copier.copyAll()
      }
      const wrongKeys = async () =>
        (await sides.read())
          .map((found, i) => ({ key: KEYS[i], found, allowed: sides.allowed(KEYS[i] as string) }))
          .filter(({ found, allowed }) => !allowed.includes(found))
      try {
        await runOnce()
        for (const [i, { action, key, delayMs }] of script.entries()) {
          if (action === 'start') running ??= await startImport(name, flags)
          else if (action === 'interrupt' || action === 'kill') await stop(action)
          else if (action === 'disconnect') proxy.switchTo(server)
          else if (action === 'runOnce') await stop('kill').then(runOnce)
          else if (action !== 'wait') await sides[action](key, `value ${i}`)
          if (action === 'wait' || action === 'start') await sleep(delayMs)
        }
        // An import that is still following must get there without its last pass.
        if ((await Promise.race([running?.hasSucceeded, sleep(200, 'follows')])) === 'follows')
          await expect.poll(wrongKeys, { timeout: 20_000 }).toEqual([])
        await stop('kill').then(runOnce)
        expect(await wrongKeys()).toEqual([])
      } finally {
        await stop('kill')
        await Promise.all(maps.map((map) => map.close()))
      }
    })
    await fc.assert(property, { numRuns: bySize(30, 300), endOnFailure: true })
  },
)
