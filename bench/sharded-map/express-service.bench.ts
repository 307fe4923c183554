/**
 * `npm run bench -- express-service [--processes N]… [--rate PER_SECOND]… [--delay MS] [--rounds N]
 * [--warm-up REQUESTS] [SYSTEM…]`: whole requests of an Express service with a rate limit and a session. They go to the processes
 * in turn, and one in ten changes its session. The rival is one unencrypted Redis with connect-redis and rate-limit-redis, and
 * its CPU counts too. `--delay` adds a one-way delay between the servers, and to Redis. It takes about 15 minutes.
 *
 * The compiler needs about 100,000 requests to finish. Each system is therefore measured twice: early, and after the warm-up.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { runIn } from '../support/environment.ts'
import { select } from '../support/select.ts'
import { summarize } from '../support/statistics.ts'
import { integers } from '../topics/brokers/compare.ts'
import { Service } from './service.ts'
import type { System } from './service-process.ts'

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
const ROUND_SECONDS = 3
const FIGURES = ['CPU per request', 'median latency', 'p99 latency'] as const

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
      await Promise.all(services.map((service) => service[Symbol.asyncDispose]()))
    }
  } finally {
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
      for (const service of services) row.push(await service.measure(rate, ROUND_SECONDS))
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
