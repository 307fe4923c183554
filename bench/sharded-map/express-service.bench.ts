/**
 * `npm run bench -- express-service [--processes N]… [--rate PER_SECOND]… [--delay MS] [--rounds N]
 * [--warm-up REQUESTS] [SYSTEM…]`: whole requests of an Express service with a rate limit and a session. They go to the processes
 * in turn, and one in ten changes its session. The rival is one unencrypted Redis with connect-redis and rate-limit-redis, and
 * its CPU counts too. `--delay` adds a one-way delay between the servers, and to Redis. It takes about 15 minutes.
 *
 * The compiler needs about 100,000 requests to finish. Each system is therefore measured twice: early, and after the warm-up.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { Agent, get } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { quantile } from '../../packages/lab/src/experiments/measure.ts'
import { PeerServer } from '../../test/support/peer-server.ts'
import { HOSTS } from '../support/delayed-link.ts'
import { runIn } from '../support/environment.ts'
import { ForkedProcess } from '../support/forked-process.ts'
import { cpuSeconds } from '../support/process-cost.ts'
import { select } from '../support/select.ts'
import { summarize } from '../support/statistics.ts'
import { integers } from '../topics/brokers/compare.ts'
import type { Command, Result, System } from './service-process.ts'

const SCRIPT = fileURLToPath(new URL('service-process.js', import.meta.url))
/** These are compared with `redis`. */
const SYSTEMS: readonly System[] = [
  'exact',
  'never-waits',
  'exact-on-disk',
  'never-waits-on-disk',
  'redis-disable-touch',
]
/** The number of requests before the early measurement. */
const EARLY_REQUESTS = 5000
const WARM_UP_TURNS = 60
const USERS = 500
const ROUND_SECONDS = 3
const FIGURES = ['CPU per request', 'median latency', 'p99 latency'] as const
const agent = new Agent({ keepAlive: true })

class Service {
  readonly #processes: (ForkedProcess<Command, Result> | PeerServer)[] = []
  readonly #ports: number[] = []
  readonly #cookies: string[] = []
  #requests = 0

  async start(system: System, count: number, folder: string): Promise<this> {
    const bind = [
      '--bind',
      '127.0.0.1',
      ...(HOSTS.local === '127.0.0.1' ? [] : [HOSTS.local]),
      '--protected-mode',
      'no',
    ]
    const redis = system.startsWith('redis') ? await PeerServer.start('redis-server', bind) : undefined
    let address = redis?.address.replace('127.0.0.1', HOSTS.remote)
    if (redis !== undefined) this.#processes.push(redis)
    for (let i = 0; i < count; i++) {
      const child = new ForkedProcess<Command, Result>(SCRIPT)
      this.#processes.push(child)
      const dataDir = system.endsWith('on-disk') ? mkdtempSync(join(folder, 'data-')) : undefined
      const started = await child.request({ system, address, dataDir })
      address = started.address
      this.#ports.push(started.port)
    }
    for (let user = 0; user < USERS; user++) await this.#request(user, 'login')
    return this
  }

  /** Sends requests as fast as the service answers them, until it has had `count` in all. */
  async warmUp(count: number): Promise<void> {
    const work = async (): Promise<void> => {
      while (this.#requests < count) await this.#randomRequest()
    }
    await Promise.all(Array.from({ length: 8 }, work))
  }

  /** Returns the {@link FIGURES} in milliseconds, for requests that arrive at random times. */
  async measure(rate: number): Promise<number[]> {
    const cpu = (): number => this.#processes.reduce((sum, { pid }) => sum + 1000 * cpuSeconds(pid), 0)
    const before = cpu()
    const requests: Promise<number>[] = []
    for (let dueAt = performance.now(); requests.length < rate * ROUND_SECONDS; ) {
      dueAt -= (1000 * Math.log(1 - Math.random())) / rate
      const waitMs = dueAt - performance.now()
      if (waitMs > 0) await sleep(waitMs)
      const startedAt = performance.now()
      requests.push(this.#randomRequest().then(() => performance.now() - startedAt))
    }
    const latencies = await Promise.all(requests)
    return [(cpu() - before) / latencies.length, ...[0.5, 0.99].map((share) => quantile(latencies, share, 'upper'))]
  }

  async stop(): Promise<void> {
    await Promise.all(this.#processes.map((one) => one.kill()))
  }

  #randomRequest(): Promise<void> {
    return this.#request(Math.floor(Math.random() * USERS), Math.random() < 0.1 ? 'write' : 'read')
  }

  #request(user: number, action: string): Promise<void> {
    const port = this.#ports[this.#requests++ % this.#ports.length]
    const options = { host: '127.0.0.1', port, agent, path: `/${action}?user=u${user}` }
    return new Promise((resolve, reject) => {
      get({ ...options, headers: { cookie: this.#cookies[user] ?? '' } }, (response) => {
        this.#cookies[user] ??= response.headers['set-cookie']?.[0]?.split(';')[0] ?? ''
        text(response).then(
          (body) => (body === `u${user}` ? resolve() : reject(new Error(`u${user} got "${body}"`))),
          reject,
        )
      }).on('error', reject)
    })
  }
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    processes: { type: 'string', multiple: true, default: ['3'] },
    rate: { type: 'string', multiple: true, default: ['100', '500'] },
    delay: { type: 'string', default: '0' },
    rounds: { type: 'string', default: '5' },
    'warm-up': { type: 'string', default: '120000' },
  },
})
const [rounds = 0, warmUp = 0] = integers('rounds or warm-up', [values.rounds, values['warm-up']], 1, 1e7)
const rates = integers('rate', values.rate, 1, 100_000)
const systems: readonly System[] = ['redis', ...select(SYSTEMS, String, positionals)]
const median = (numbers: readonly number[]): number => summarize(numbers).median

await runIn(values, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'hearsay-service-'))
  try {
    for (const count of integers('processes', values.processes, 1, 64)) {
      const services: Service[] = []
      for (const system of systems) services.push(await new Service().start(system, count, folder))
      if (warmUp > EARLY_REQUESTS)
        await compare(services, count, EARLY_REQUESTS, rates.slice(0, 1), Math.min(3, rounds))
      await compare(services, count, warmUp, rates, rounds)
      await Promise.all(services.map((service) => service.stop()))
    }
  } finally {
    agent.destroy()
    rmSync(folder, { recursive: true, force: true })
  }
})

/**
 * Prints each system's figures, and in parentheses their ratios to those of the first. A figure is the first system's
 * median times that ratio. Separate medians can come from rounds in which the machine had different speeds.
 */
async function compare(
  services: readonly Service[],
  count: number,
  after: number,
  at: number[],
  times: number,
): Promise<void> {
  // The systems take turns, because V8 discards optimized code in a process that stays idle. That would favor the last system.
  for (let turn = 1; turn <= WARM_UP_TURNS; turn++) {
    if (turn % 10 === 0) console.error(`  … warm-up, turn ${turn} of ${WARM_UP_TURNS}`)
    for (const service of services) await service.warmUp((after * turn) / WARM_UP_TURNS)
  }
  const byRate = new Map(at.map((rate) => [rate, [] as number[][][]]))
  for (let round = 0; round < times; round++) {
    for (const [rate, results] of byRate) {
      const row: number[][] = []
      for (const service of services) row.push(await service.measure(rate))
      results.push(row)
    }
  }
  for (const [rate, results] of byRate) {
    console.log(`${count} processes, ${rate} requests/s, after ${after} requests`)
    for (const [i, system] of systems.entries()) {
      const cells = FIGURES.map((title, figure) => {
        const of = (row: number[][], index: number): number => row[index]?.[figure] ?? 0
        const ratio = median(results.map((row) => of(row, i) / of(row, 0)))
        return `${title} ${(ratio * median(results.map((row) => of(row, 0)))).toFixed(2)} ms (${ratio.toFixed(2)})`
      })
      console.log(`  ${system.padEnd(20)} ${cells.join(', ')}`)
    }
  }
}
