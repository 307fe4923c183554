/**
 * `npm run bench -- isolation [ROW…]`: what the users of a healthy server notice while the other server is sick.
 *
 * Two servers run the Express service of "Sessions and rate limits". Each has two workers, a data directory and its own loopback
 * address. Only the healthy server gets requests: five visitors per second log in, view eight pages and log out. A request
 * fails if it gets an error, the wrong user, or no answer within 10 seconds. Each row starts new servers.
 *
 * The rival is the same service on one Redis, which stays healthy. All processes share this machine's processors, so
 * Redis's figures show how much of a delay is due to that. The map treats the two addresses as different hosts when it
 * places backups. Unlike between real hosts, though, a closed port on loopback proves to it that a member has exited.
 *
 * It needs Linux, and takes about four minutes. The row `full-disk` needs the right to mount, and `slow-disk` needs g++.
 */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { freePort } from '../../test/support/free-ports.ts'
import { onExit } from '../../test/support/on-exit.ts'
import { PeerServer } from '../../test/support/peer-server.ts'
import { inProject } from '../../test/support/project.ts'
import { ForkedProcess } from '../support/forked-process.ts'
import { prepareRedis } from '../support/redis.ts'
import { select } from '../support/select.ts'
import type { Command, Incident, Result } from './service-process.ts'

const SCRIPT = fileURLToPath(new URL('service-process.js', import.meta.url))
const PORT_COUNT = 16
const VISIT = ['login', ...Array<string>(8).fill('read'), 'logout']
/** The time between two visitors, and between two requests of a visitor. */
const PAUSE_MS = 200
const TIMEOUT_MS = 10_000
/** How long visitors arrive in a row. They arrive until the sickness ends, within these limits. */
const ROW_MS = { min: 4000, max: 10_000 }
const DISK_BYTES = 16 * 1024 * 1024
/** Runs a worker without its warnings, and without a core dump. */
const QUIET = ['sh', '-c', 'ulimit -c 0; exec env "$@" 2>/dev/null', 'sh']

type Worker = ForkedProcess<Command | Incident, Result>

interface Row {
  readonly name: string
  readonly title: string
  /** Prepares the sick server's folder. Returns the reason to skip the row, if there is one. */
  prepare?(folder: string): string | undefined
  /** Returns the sick server's environment variables. */
  env?(folder: string): string[]
  sicken(server: Server): Promise<unknown>
}

/** The workers of one host. */
class Server implements AsyncDisposable {
  readonly workers: Worker[] = []
  readonly folder: string
  readonly #command: Command
  readonly #env: readonly string[]
  isClosed = false

  constructor(folder: string, command: Omit<Command, 'dataDir'>, env: readonly string[] = []) {
    this.folder = folder
    this.#command = { ...command, dataDir: mkdtempSync(join(folder, 'data-')) }
    this.#env = env
  }

  /** Starts a worker in the given place, and returns its HTTP port. */
  async start(index: number, crashes = false): Promise<number> {
    if (this.isClosed) throw new Error('the server is closed')
    const worker = (this.workers[index] = new ForkedProcess(SCRIPT, [], undefined, [...QUIET, ...this.#env]))
    return (await worker.request({ ...this.#command, crashes })).port
  }

  /** Resolves when the incident is over, or has ended the worker. */
  async suffer(index: number, incident: Incident): Promise<void> {
    await this.workers[index]?.request(incident).catch(() => {})
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.isClosed = true
    await Promise.all(this.workers.map((worker) => worker.kill()))
  }
}

/** The visitors of the healthy server. */
class Traffic {
  readonly #ports: readonly number[]
  #visitors = 0
  #requests = 0
  #failed = 0
  #slowestMs = 0
  #slowestWriteMs = 0
  /** Set it to let the visitors finish only their current requests. */
  isOver = false

  constructor(ports: readonly number[]) {
    this.#ports = ports
  }

  get cells(): string[] {
    return [`${this.#failed} of ${this.#requests}`, ...[this.#slowestMs, this.#slowestWriteMs].map(formatMs)]
  }

  /** Sends one visitor's requests to the workers in turn. The visitor goes away after a failure. */
  async visit(pauseMs: number): Promise<void> {
    const user = `u${this.#visitors++}`
    let cookie = ''
    for (const action of VISIT) {
      if (action !== 'login') await sleep(pauseMs)
      if (this.isOver) return
      const url = `http://127.0.0.1:${this.#ports[this.#requests++ % this.#ports.length]}/${action}?user=${user}`
      const startedAt = performance.now()
      const response = await fetch(url, { headers: { cookie }, signal: AbortSignal.timeout(TIMEOUT_MS) }).catch(
        () => {},
      )
      const isCorrect = (await response?.text().catch(() => {})) === user
      const elapsedMs = performance.now() - startedAt
      cookie ||= response?.headers.get('set-cookie')?.split(';')[0] ?? ''
      this.#slowestMs = Math.max(this.#slowestMs, elapsedMs)
      if (action !== 'read') this.#slowestWriteMs = Math.max(this.#slowestWriteMs, elapsedMs)
      if (!isCorrect) return void this.#failed++
    }
  }
}

const ROWS: readonly Row[] = [
  { name: 'control', title: 'Is healthy', sicken: async () => {} },
  {
    name: 'kill',
    title: 'Loses a worker to `kill -9`, three times',
    async sicken(server) {
      for (const index of [0, 1, 0]) {
        await server.workers[index]?.kill()
        await server.start(index)
      }
    },
  },
  ...[2, 4].map((count) => ({
    name: `crash-${count}`,
    title: `Crashes at start-up, with ${count} workers`,
    sicken: (server: Server) => Promise.all(Array.from({ length: count }, (_, index) => crashLoop(server, index))),
  })),
  {
    name: 'full-disk',
    title: 'Has a full disk',
    prepare: (folder) => tryTo('mount', '-t', 'tmpfs', '-o', `size=${DISK_BYTES}`, 'tmpfs', folder),
    async sicken({ folder }) {
      spawnSync('dd', ['if=/dev/zero', `of=${folder}/filler`, `bs=${DISK_BYTES}`, 'count=1'])
      await sleep(ROW_MS.max) // writes succeed until the database has used up its free pages
    },
  },
  {
    name: 'slow-disk',
    title: 'Needs 500 ms to flush its disk',
    prepare: (folder) =>
      tryTo('g++', '-shared', '-fPIC', '-o', `${folder}/slow.so`, inProject('bench/support/slow-disk.cpp')),
    env: (folder) => [`LD_PRELOAD=${folder}/slow.so`, `SLOW_DISK_FLAG=${folder}/slow`],
    sicken: async ({ folder }) => writeFileSync(`${folder}/slow`, ''),
  },
  {
    name: 'scrypt',
    title: 'Hashes 100 passwords in each worker',
    sicken: (server) => Promise.all([0, 1].map((index) => server.suffer(index, 'hash'))),
  },
  {
    name: 'memory',
    title: 'Has a worker that runs out of memory',
    env: () => ['NODE_OPTIONS=--max-old-space-size=128'],
    sicken: (server) => server.suffer(0, 'leak').then(() => server.start(0)),
  },
  { name: 'block', title: 'Has a worker that blocks for 10 s', sicken: (server) => server.suffer(0, 'block') },
]

const rows = select(ROWS, ({ name }) => name, process.argv.slice(2))
const root = mkdtempSync(join(tmpdir(), 'hearsay-isolation-'))
const folders: string[] = []
process.once('SIGINT', () => process.exit(130))
onExit(() => {
  spawnSync('umount', ['--lazy', ...folders]) // only that of `full-disk` is mounted
  rmSync(root, { recursive: true, force: true, maxRetries: 3 })
})

prepareRedis()
console.log('| The other server | Failed | Slowest | Slowest write | Redis: failed | Slowest | Slowest write |')
console.log('|---|--:|--:|--:|--:|--:|--:|')
for (const row of rows) {
  const cells: string[] = []
  for (const system of ['exact-on-disk', 'redis'] as const) cells.push(...(await measure(row, system)))
  console.log(`| ${[row.title, ...cells].join(' | ')} |`)
}

/** Returns a system's three cells of a row. */
async function measure(row: Row, system: Command['system']): Promise<string[]> {
  const folder = mkdtempSync(join(root, 'sick-'))
  folders.push(folder)
  const obstacle = row.prepare?.(folder)
  if (obstacle !== undefined) return [`skipped: ${obstacle}`, '', '']
  await using redis = system === 'redis' ? await PeerServer.start('redis-server') : undefined
  const port = await freePort()
  // The ports differ, because a node's default name consists of the machine's name and the port.
  const addresses = [`127.0.0.2:${port}`, `127.0.0.3:${port + PORT_COUNT}`] as const
  const commandFor = (bind: string): Omit<Command, 'dataDir'> => ({
    system,
    address: redis?.address,
    network: { bind, advertise: bind, portCount: PORT_COUNT, join: bind === addresses[0] ? [] : addresses[0] },
  })
  await using healthy = new Server(root, commandFor(addresses[0]))
  await using sick = new Server(folder, commandFor(addresses[1]), row.env?.(folder))
  const started = Promise.all([healthy, sick].flatMap((server) => [server.start(0), server.start(1)]))
  const ports = (await Promise.race([started, sleep(2 * TIMEOUT_MS, undefined, { ref: false })]))?.slice(0, 2)
  if (ports === undefined) return ['did not start', '', '']
  await new Traffic(ports).visit(0) // a warm-up

  const traffic = new Traffic(ports)
  const visits: Promise<void>[] = []
  const arrivals = setInterval(() => visits.push(traffic.visit(PAUSE_MS)), PAUSE_MS)
  await sleep(3 * PAUSE_MS) // so that some visitors already have a session
  await Promise.race([Promise.all([row.sicken(sick), sleep(ROW_MS.min)]), sleep(ROW_MS.max, undefined, { ref: false })])
  clearInterval(arrivals)
  traffic.isOver = true
  await Promise.all(visits)
  return traffic.cells
}

/** Replaces a worker with a release that crashes, and starts that again one second after each crash. */
async function crashLoop(server: Server, index: number): Promise<void> {
  for (await server.suffer(index, 'stop'); !server.isClosed; await sleep(1000))
    await server.start(index, true).catch(() => {})
}

/** Runs a program, and returns a description of its failure. */
function tryTo(program: string, ...args: string[]): string | undefined {
  return spawnSync(program, args).status === 0 ? undefined : `\`${program}\` failed`
}

function formatMs(ms: number): string {
  return ms < 1000 ? `${Math.round(ms)} ms` : `${(ms / 1000).toFixed(1)} s`
}
