/**
 * `npm run bench -- express-service [--processes N]… [--rate PER_SECOND]… [--rounds N] [--warm-up REQUESTS]`: whole requests
 * of an Express service with a rate limit and a session. They go to the processes in turn, and one in ten changes its
 * session. The rival is one unencrypted Redis with connect-redis and rate-limit-redis, and its CPU counts too.
 */
import { Agent, get } from 'node:http'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { quantile } from '../../packages/lab/src/experiments/measure.ts'
import { PeerServer } from '../../test/support/peer-server.ts'
import { ForkedProcess } from '../support/forked-process.ts'
import { cpuSeconds } from '../support/process-cost.ts'
import { prepareRedis } from '../support/redis.ts'
import { summarize } from '../support/statistics.ts'
import { integers } from '../topics/brokers/compare.ts'
import type { Command, Result, System } from './service-process.ts'

const SCRIPT = fileURLToPath(new URL('service-process.js', import.meta.url))
const SYSTEMS: readonly System[] = ['hearsay', 'redis', 'redis-disable-touch']
const USERS = 500
const ROUND_SECONDS = 3
const FIGURES = ['CPU per request', 'median latency', 'p99 latency'] as const
const agent = new Agent({ keepAlive: true })

class Service {
  readonly #processes: (ForkedProcess<Command, Result> | PeerServer)[] = []
  readonly #ports: number[] = []
  readonly #cookies: string[] = []
  #requests = 0

  async start(system: System, count: number, warmUp: number): Promise<this> {
    const redis = system === 'hearsay' ? undefined : await PeerServer.start('redis-server')
    let address = redis?.address
    if (redis !== undefined) this.#processes.push(redis)
    for (let i = 0; i < count; i++) {
      const child = new ForkedProcess<Command, Result>(SCRIPT)
      this.#processes.push(child)
      const started = await child.request({ system, address })
      address = started.address
      this.#ports.push(started.port)
    }
    for (let user = 0; user < USERS; user++) await this.#request(user, 'login')
    const work = async (): Promise<void> => {
      while (this.#requests < warmUp) await this.#randomRequest()
    }
    await Promise.all(Array.from({ length: 8 }, work))
    return this
  }

  /** Returns the {@link FIGURES} in milliseconds, for requests that arrive at random times. */
  async measure(rate: number): Promise<number[]> {
    const cpu = (): number => this.#processes.reduce((sum, { pid }) => sum + 1000 * cpuSeconds(pid), 0)
    const before = cpu()
    const requests: Promise<number>[] = []
    for (let dueAt = performance.now(); requests.length < rate * ROUND_SECONDS; ) {
      dueAt -= (1000 * Math.log(1 - Math.random())) / rate
      if (dueAt > performance.now()) await sleep(dueAt - performance.now())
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

const { values } = parseArgs({
  options: {
    processes: { type: 'string', multiple: true, default: ['3'] },
    rate: { type: 'string', multiple: true, default: ['100', '250'] },
    rounds: { type: 'string', default: '5' },
    'warm-up': { type: 'string', default: '16000' },
  },
})
const [rounds = 0, warmUp = 0] = integers('rounds or warm-up', [values.rounds, values['warm-up']], 1, 1e7)
const median = (numbers: readonly number[]): string => summarize(numbers).median.toFixed(2)

prepareRedis()
for (const count of integers('processes', values.processes, 1, 64)) {
  const services: Service[] = []
  for (const system of SYSTEMS) {
    console.error(`  … warming ${system} up`)
    services.push(await new Service().start(system, count, warmUp))
  }
  const byRate = new Map(integers('rate', values.rate, 1, 100_000).map((rate) => [rate, [] as number[][][]]))
  for (let round = 0; round < rounds; round++) {
    for (const [rate, results] of byRate) {
      const row: number[][] = []
      for (const service of services) row.push(await service.measure(rate))
      results.push(row)
    }
  }
  for (const [rate, results] of byRate) {
    console.log(`${count} processes, ${rate} requests/s`)
    for (const [figure, title] of FIGURES.entries()) {
      const at = (row: number[][], system: number): number => row[system]?.[figure] ?? 0
      const cells = SYSTEMS.map((system, i) => {
        const ratio = i === 0 ? '' : ` (hearsay: ${median(results.map((row) => at(row, 0) / at(row, i)))} ×)`
        return `${system} ${median(results.map((row) => at(row, i)))}${ratio}`
      })
      console.log(`  ${title}, ms: ${cells.join(', ')}`)
    }
  }
  await Promise.all(services.map((service) => service.stop()))
}
agent.destroy()
