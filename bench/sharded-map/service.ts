import { mkdtempSync } from 'node:fs'
import { Agent, get } from 'node:http'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { quantile } from '../../packages/lab/src/experiments/measure.ts'
import { PeerServer } from '../../test/support/peer-server.ts'
import { HOSTS } from '../support/delayed-link.ts'
import { ForkedProcess } from '../support/forked-process.ts'
import { cpuMicrosecondsOf } from '../support/process-cost.ts'
import { builtScript } from '../../test/support/project.ts'
import type { Command, Result, System } from './service-process.ts'

const SCRIPT = builtScript('bench/sharded-map/service-process.js')
const USERS = 500

/** Express processes with a rate limit and sessions, and the users who send them requests. */
export class Service implements AsyncDisposable {
  readonly #processes: (ForkedProcess<Command, Result> | PeerServer)[] = []
  readonly #ports: number[] = []
  readonly #cookies: string[] = []
  readonly #agent = new Agent({ keepAlive: true })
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

  /** Returns the CPU time per request, and the median and p99 latency, in milliseconds. They are for requests that arrive at random times. */
  async measure(rate: number, seconds: number): Promise<number[]> {
    let latencies: number[] = []
    const cpuUs = await cpuMicrosecondsOf(this.#processes, async () => (latencies = await this.#send(rate, seconds)))
    return [cpuUs / 1000 / latencies.length, ...[0.5, 0.99].map((share) => quantile(latencies, share, 'upper'))]
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#agent.destroy()
    await Promise.all(this.#processes.map((one) => one.kill()))
  }

  async #send(rate: number, seconds: number): Promise<number[]> {
    const requests: Promise<number>[] = []
    for (let dueAt = performance.now(); requests.length < rate * seconds; ) {
      dueAt -= (1000 * Math.log(1 - Math.random())) / rate
      const waitMs = dueAt - performance.now()
      if (waitMs > 0) await sleep(waitMs)
      const startedAt = performance.now()
      requests.push(this.#randomRequest().then(() => performance.now() - startedAt))
    }
    return Promise.all(requests)
  }

  #randomRequest(): Promise<void> {
    return this.#request(Math.floor(Math.random() * USERS), Math.random() < 0.1 ? 'write' : 'read')
  }

  #request(user: number, action: string): Promise<void> {
    const port = this.#ports[this.#requests++ % this.#ports.length]
    const options = { host: '127.0.0.1', port, agent: this.#agent, path: `/${action}?user=u${user}` }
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
