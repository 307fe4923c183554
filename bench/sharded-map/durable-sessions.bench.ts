/**
 * `npm run bench -- durable-sessions [latency] [start] [watch] [--rounds N] [--sessions N]`: the cost of a data directory.
 *
 * - `latency`: one read or save of a session at a time, on three servers with and without data directories. The rival is
 *   connect-redis with an unencrypted primary and replica, both with `appendfsync always` and without rewrites of the
 *   log. It runs with `WAIT 1` after each save, which is hearsay's guarantee, and without, which is connect-redis's.
 * - `start`: from spawning a killed server with `--sessions` sessions until it serves one. The rival starts Redis from a
 *   freshly rewritten log, and then the application.
 * - `watch`: from saving a file under `node --watch` until the new process serves a session. Redis keeps running.
 *
 * The data is in the temporary folder. If that is in memory, set `TMPDIR` to a folder on a disk.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { createClient } from 'redis'
import { APPLICATION, call, saveEntry, untilAnswer, writeEntry } from '../../test/interop/single-server/client.ts'
import { TestProcess } from '../../test/support/child-process.ts'
import { freePort } from '../../test/support/free-ports.ts'
import { PeerServer } from '../../test/support/peer-server.ts'
import { waitUntil } from '../../test/support/wait-until.ts'
import { ForkedProcess } from '../support/forked-process.ts'
import { prepareRedis } from '../support/redis.ts'
import { select } from '../support/select.ts'
import { summarize } from '../support/statistics.ts'
import { integers } from '../topics/brokers/compare.ts'
import type { Command, Result } from './session-process.ts'

const SCRIPT = fileURLToPath(new URL('session-process.js', import.meta.url))
const CALLS = 1000
const WARM_UP_ROUNDS = 3
const TARGETS = { saveRatio: 2, startMs: 2000, watchExtraMs: 300 }

type Member = ForkedProcess<Command, Result>
/** The milliseconds that each system took in each round. */
type Rounds = readonly (readonly number[])[]

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { rounds: { type: 'string', default: '7' }, sessions: { type: 'string', default: '100000' } },
})
const [rounds = 0, sessions = 0] = integers('rounds or sessions', [values.rounds, values.sessions], 1, 1e6)
const root = mkdtempSync(join(tmpdir(), 'hearsay-sessions-'))
const newFolder = (): string => mkdtempSync(join(root, 'data-'))
const median = (numbers: readonly number[]): number => summarize(numbers).median
const verdict = (isMet: boolean, target: string): string => `${isMet ? 'meets' : 'MISSES'} the target of ${target}`

prepareRedis()
try {
  for (const part of select([latency, start, watch], ({ name }) => name, positionals)) await part()
} finally {
  rmSync(root, { recursive: true, force: true })
}

async function latency(): Promise<void> {
  await using primary = await startRedis(newFolder(), '--repl-diskless-sync-delay', '0')
  await using replica = await startRedis(newFolder(), '--replicaof', ...primary.address.split(':'))
  await untilInfo(primary, /state=online/)
  await untilInfo(replica, /master_link_status:up/, /aof_enabled:1/, /aof_rewrite_in_progress:0/)
  const systems: Record<string, (seed: string | undefined) => Command> = {
    'with data directories': (address) => ({ type: 'hearsay', address, dataDir: newFolder() }),
    'in memory': (address) => ({ type: 'hearsay', address, dataDir: undefined }),
    'Redis with WAIT 1': () => ({ type: 'redis', address: primary.address, waitsForReplica: true }),
    'Redis without WAIT': () => ({ type: 'redis', address: primary.address, waitsForReplica: false }),
  }
  const clusters: Member[][] = []
  for (const commandFor of Object.values(systems)) {
    const members = Array.from({ length: 3 }, (): Member => new ForkedProcess(SCRIPT))
    let seed: string | undefined
    for (const member of members) seed = (await member.request(commandFor(seed))).address
    clusters.push(members)
  }
  for (const type of ['save', 'read'] as const) {
    const measure = (members: readonly Member[]) => async (): Promise<number> => {
      const all: number[] = []
      for (const member of members) all.push(...((await member.request({ type, count: CALLS })).latenciesMs ?? []))
      return median(all)
    }
    const results = await takeTurns(clusters.map(measure), WARM_UP_ROUNDS)
    print(`median latency of a ${type}`, Object.keys(systems), results)
    const ratio = median(results.map(([durable = 0, memory = 0]) => durable / memory))
    if (type === 'save') console.log(`  ${verdict(ratio <= TARGETS.saveRatio, `${TARGETS.saveRatio} × in memory`)}`)
  }
  await Promise.all(clusters.flat().map((member) => member.kill()))
}

async function start(): Promise<void> {
  const dataDir = newFolder()
  const redisFolder = newFolder()
  const port = await freePort()
  /** Runs the application until `action` ends. */
  const serve = async <T>(redis: PeerServer | undefined, action: () => Promise<T>): Promise<T> => {
    const server = spawnApplication([APPLICATION], port, redis ?? dataDir)
    return action().finally(() => server.kill())
  }
  const ourCookie = await serve(undefined, () => populate(port, sessions))
  await using first = await startRedis(redisFolder)
  const theirCookie = await serve(first, () => populate(port, sessions))
  const client = await createClient({ url: `redis://${first.address}` }).connect()
  await client.bgRewriteAof().finally(() => client.destroy())
  await untilInfo(first, /aof_rewrites:1/, /aof_rewrite_in_progress:0/)
  await first.kill()
  const measure = (isRedis: boolean) => async (): Promise<number> => {
    const startedAt = performance.now()
    await using redis = isRedis ? await startRedis(redisFolder) : undefined
    if (redis !== undefined) await untilInfo(redis, /^loading:0/m)
    return await serve(redis, async () => {
      const cookie = isRedis ? theirCookie : ourCookie
      if (!isRedis) await untilAnswer(port, 'GET /readyz', undefined, { everyMs: 10 })
      await untilAnswer(port, 'GET /user', ({ user }) => user !== undefined, { cookie, everyMs: 10 })
      const elapsedMs = performance.now() - startedAt
      const { kept } = await call(port, `GET /bulk/${sessions}`)
      if (kept !== sessions) throw new Error(`only ${kept} sessions have survived`)
      return elapsedMs
    })
  }
  const results = await takeTurns([measure(false), measure(true)])
  print(`start with ${sessions} sessions`, ['hearsay', 'Redis'], results)
  console.log(`  ${verdict(median(results.map(([ours = 0]) => ours)) <= TARGETS.startMs, `${TARGETS.startMs} ms`)}`)
}

async function watch(): Promise<void> {
  await using redis = await startRedis(newFolder())
  const watchers: TestProcess[] = []
  const prepare = async (storage: PeerServer | string): Promise<() => Promise<number>> => {
    const port = await freePort()
    const entry = writeEntry(newFolder())
    watchers.push(spawnApplication(['--watch', entry], port, storage))
    const cookie = await populate(port, 100)
    return async () => {
      const elapsedMs = await saveEntry(entry, port, cookie)
      if ((await call(port, 'GET /user', cookie)).user === undefined) throw new Error('the session is lost')
      return elapsedMs
    }
  }
  try {
    const results = await takeTurns([await prepare(newFolder()), await prepare(redis)], 1)
    print('restart under node --watch', ['hearsay', 'Redis'], results)
    const extraMs = median(results.map(([ours = 0, theirs = 0]) => ours - theirs))
    const { watchExtraMs } = TARGETS
    console.log(
      `  the difference of ${extraMs.toFixed(0)} ms ${verdict(extraMs <= watchExtraMs, `${watchExtraMs} ms`)}`,
    )
  } finally {
    for (const watcher of watchers) watcher.signal('SIGTERM') // SIGKILL would leave the application running
    await Promise.all(watchers.map(({ closed }) => closed))
  }
}

function startRedis(folder: string, ...args: string[]): Promise<PeerServer> {
  const durable = ['--appendonly', 'yes', '--appendfsync', 'always', '--auto-aof-rewrite-percentage', '0']
  return PeerServer.start('redis-server', ['--dir', folder, ...durable, ...args])
}

/** Waits until the output of `INFO` matches all patterns. */
async function untilInfo({ address }: PeerServer, ...patterns: RegExp[]): Promise<void> {
  const client = await createClient({ url: `redis://${address}` }).connect()
  const matches = (info: string): boolean => patterns.every((pattern) => pattern.test(info))
  await waitUntil(`Redis reports ${patterns.join(' ')}`, () => client.info().then(matches), { everyMs: 5 })
  client.destroy()
}

/** @param storage - Redis, or a data directory. */
function spawnApplication(args: readonly string[], port: number, storage: PeerServer | string): TestProcess {
  const env = typeof storage === 'string' ? { HEARSAY_DATA_DIR: storage } : { REDIS_URL: `redis://${storage.address}` }
  return new TestProcess(process.execPath, args, { LISTEN: `${port}`, ...env })
}

/** Saves sessions, and returns the cookie of one more. */
async function populate(port: number, count: number): Promise<string> {
  const { cookie } = await untilAnswer(port, 'POST /login/asha')
  await call(port, `POST /bulk/${count}`)
  return cookie
}

async function takeTurns(systems: readonly (() => Promise<number>)[], warmUpRounds = 0): Promise<Rounds> {
  const results: number[][] = []
  for (let round = 0; round < warmUpRounds + rounds; round++) {
    const row: number[] = []
    for (const measure of systems) row.push(await measure())
    results.push(row)
  }
  return results.slice(warmUpRounds)
}

/** Prints each system's median, and the first system's time as a multiple of each other one's. */
function print(title: string, names: readonly string[], results: Rounds): void {
  console.log(title)
  for (const [i, name] of names.entries()) {
    const ms = median(results.map((row) => row[i] ?? 0))
    const ratio = median(results.map((row) => (row[0] ?? 0) / (row[i] ?? 0)))
    console.log(`  ${name}: ${Number(ms.toPrecision(3))} ms${i === 0 ? '' : ` (${names[0]}: ${ratio.toFixed(2)} ×)`}`)
  }
}
