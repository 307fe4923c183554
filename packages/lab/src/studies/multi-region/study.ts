import { measured } from '../measured.ts'
import { loadRegions } from '../regions.ts'
import { StudyOptionError } from '../run-study.ts'
import { type DataFolder, quantile, type Random, type Study, type StudyClaim } from '../study.ts'
import { answer } from './answer.ts'
import { type Parameter, runVariant, VARIANTS } from './scenario.ts'

/** The length of the real trace. */
export const TRACE_LENGTH = 95_607

/**
 * A histogram of the real trace's LRU stack distances. `DISTANCES` holds each bucket's upper bound, and `REQUESTS`
 * holds each bucket's request count.
 */
const DISTANCES = [300, 1200, 3000, 13_756]
const REQUESTS = [46_860, 17_057, 9208, 8726, 13_756]

/**
 * Returns the keys of the first `length` requests in the recorded trace. If that trace is unavailable, generates a
 * trace with similar LRU hit rates.
 */
export function loadTrace(data: DataFolder, random: Random, length: number): number[] {
  const real = data.lines('cache-web12.txt', TRACE_LENGTH, (line) => {
    if (!/^\d{1,9}$/.test(line)) throw new Error(`the key is "${line.slice(0, 40)}", but must have 1 to 9 digits`)
    return Number(line)
  })
  if (real !== undefined) return real.slice(0, length)
  const stack: number[] = []
  return Array.from({ length: length }, () => {
    const range = random.weighted(REQUESTS)
    const min = DISTANCES[range - 1] ?? 1
    const max = DISTANCES[range]
    const distance = max === undefined ? Number.POSITIVE_INFINITY : Math.ceil(min * (max / min) ** random.float())
    const key = distance > stack.length ? stack.length : (stack.splice(-distance, 1)[0] as number)
    stack.push(key)
    return key
  })
}

/**
 * The assumed size of a product page. The study reports the cluster's traffic as a percentage of the traffic for
 * serving pages.
 */
const PAGE_BYTES = 20_000
const PLOTTED_MS = [0, 25, 50, 75, 100, 125, 150, 175, 200, 250, 300, 400, 500, 600, 700, 800, 900, 1000]
const LABELS = { cache: 'cache()', store: 'Replicated store', topic: 'Topic', sketch: 'The baseline' }

const claims: readonly StudyClaim[] = [
  {
    id: 'staleness-bound',
    text: 'hearsay’s cache never returns a row that has been out of date for longer than its limit on staleness, even in a partition',
    measure: 'cache-reads-beyond-bound',
    provenance: 'guarantee',
    band: { max: 0 },
  },
  {
    id: 'all-changes-arrive',
    text: 'In each of the three designs that use hearsay, every change reaches every server',
    measure: 'missed-arrivals',
    provenance: 'guarantee',
    band: { max: 0 },
  },
  {
    id: 'copies-converge',
    text: 'After the partition, every copy of hearsay’s cache and every replica of the store has the database’s latest versions',
    measure: 'stale-after-healing',
    provenance: 'guarantee',
    band: { max: 0 },
  },
  {
    id: 'changes-arrived',
    text: 'Changes have arrived',
    measure: 'arrivals',
    provenance: 'guarantee',
    band: { min: 3 },
  },
  unsourced(
    'sketch-200-ms',
    'that a Redis deployment reaches 95 % of its servers within 200 ms. We do not run Redis, so we test that figure on the baseline',
    'sketch-in-200-ms-percent',
    95,
  ),
  unsourced(
    'sketch-consistency',
    'that a Redis deployment keeps 99.95 % of its caches consistent. A server that misses a change stays inconsistent, so we test that figure on the share of servers that the baseline ever reaches',
    'sketch-reached-percent',
    99.95,
  ),
  unsourced('database-load', 'that caching saves 60 % of the database’s load', 'cache-loads-saved-percent', 60),
  {
    ...unsourced(
      'all-regions',
      'that a change reaches all regions within 5 s. We test that figure on the last server that hearsay’s cache reaches',
      'cache-slowest-s',
      5,
    ),
    unit: 's',
    band: { max: 5 },
  },
  {
    ...unsourced('bandwidth', 'that invalidations take under 2 % of the bandwidth', 'sketch-traffic-percent', 2),
    band: { max: 2 },
  },
  {
    id: 'cache-is-fast',
    text: 'cache() reaches at least 90 % of the servers within 200 ms of the write’s acknowledgement',
    measure: 'cache-in-200-ms-percent',
    unit: '%',
    provenance: 'pilot',
    band: { min: 90 },
  },
  {
    id: 'regions-save-packets',
    text: 'cache() sends fewer packets between regions per write than there are servers, including background traffic',
    measure: 'cache-crossings-per-write',
    provenance: 'pilot',
    band: { min: 9, max: 50 },
    needs: 'simulation',
  },
]

function unsourced(id: string, claim: string, measure: string, min: number): StudyClaim {
  const text = `An unsourced report claims ${claim}`
  return { id, text, measure, published: min, unit: '%', provenance: 'unsourced', band: { min } }
}

function count(value: number, min: number, max: number, description: string) {
  return { default: value, min, max, integer: true, description }
}

function percent<T>(items: readonly T[], matches: (item: T) => boolean): number {
  return (100 * items.filter(matches).length) / items.length
}

/** Compares four ways to keep caches fresh across regions, using one workload. */
export const study: Study<Parameter | 'compare'> = {
  name: 'multi-region',
  title: 'Cache invalidation and replication across regions',
  question: 'Does a change reach 95 % of the servers in 200 ms and all regions in 5 s, and how many reads are stale?',
  seconds: 15,
  parameters: {
    nodes: count(50, 2, 10_000, 'The servers, spread evenly over the regions'),
    regions: count(10, 2, 100, 'The regions; the database is in the first'),
    requests: count(10_000, 10, TRACE_LENGTH, 'The reads, from the start of the trace'),
    requestsPerSecond: count(2000, 100, 100_000, 'The reads per second, in all regions together'),
    writes: count(50, 1, 5000, 'The writes during the trace, each to a different key'),
    maxStaleMs: count(10_000, 500, 40_000, 'The staleness bound, and the length of the partition, in milliseconds'),
    warmUpMs: count(4000, 0, 60_000, 'The time before the first request, in milliseconds'),
    compare: count(1, 0, 1, 'Whether to also run the store and a topic, which take far longer to simulate'),
    loss: { default: 0.01, min: 0, max: 0.1, description: 'The probability that a packet is lost' },
  },
  sizes: {
    small: { nodes: 8, regions: 2, requests: 200, requestsPerSecond: 400, writes: 8, maxStaleMs: 3000, warmUpMs: 2000 },
    real: { nodes: 9, regions: 3, requests: 1000, writes: 10, maxStaleMs: 1000, warmUpMs: 300 },
    full: { nodes: 500, requests: TRACE_LENGTH, requestsPerSecond: 10_000, writes: 100, warmUpMs: 8000, compare: 0 },
  },
  claims,
  memoryBytes: ({ nodes, requests, writes, compare }) =>
    100e6 + nodes * (nodes * 1000 + writes * 500 + compare * (3e6 + writes * 2000)) + requests * 1500,

  async run(context) {
    const { nodes, regions: regionCount, requests, maxStaleMs, loss } = context.parameters
    if (regionCount > nodes)
      throw new StudyOptionError(`regions is ${regionCount}, but must be at most nodes, which is ${nodes}`)
    const regions = loadRegions(context.data, regionCount)
    const trace = loadTrace(context.data, context.random('trace'), requests)
    const measurements: Record<string, number> = { arrivals: 0, 'missed-arrivals': 0 }
    const add = (name: string, value: number): void => void (measurements[name] = (measurements[name] ?? 0) + value)
    const variants = VARIANTS.slice(0, context.parameters.compare === 1 ? 4 : 2)
    const series = []
    for (const [step, variant] of variants.entries()) {
      context.progress(step / variants.length, `replaying ${requests} requests: ${LABELS[variant]}`)
      const crossedAt: number[] = []
      let now = (): number => 0
      const regionLatencyMs = (from: string, to: string): number => {
        crossedAt.push(now())
        return regions.latencyMs(from, to)
      }
      const result = await context.withNetwork({ loss, regionLatencyMs }, (net) => {
        now = () => net.now
        return runVariant(context, net, { variant, regions, trace })
      })
      const { arrivals, staleness, traffic, writes } = result
      const delays = arrivals.map(({ ms }) => ms).filter(Number.isFinite)
      const crossings = crossedAt.filter((at) => at >= traffic.from && at < traffic.to).length
      const own = {
        'in-200-ms-percent': percent(arrivals, ({ ms }) => ms <= 200),
        'in-200-ms-of-commit-percent': percent(arrivals, ({ ms, responseMs }) => ms + responseMs <= 200),
        'reached-percent': (100 * delays.length) / arrivals.length,
        'slowest-s': delays.length === 0 ? 0 : quantile(delays, 1) / 1000,
        'stale-reads-percent': percent(staleness, (ms) => ms > 0),
        'reads-beyond-bound': [...staleness, ...result.inPartition].filter((ms) => ms > maxStaleMs).length,
        'stale-after-healing': result.staleAfterHealing,
        'loads-saved-percent': 100 * (1 - result.loads / requests),
        'traffic-percent': (100 * traffic.bytes) / (requests * PAGE_BYTES),
        ...(!context.isReal && { 'crossings-per-write': crossings / writes }),
      }
      for (const [name, value] of Object.entries(own)) add(`${variant}-${name}`, value)
      if (variant !== 'sketch') add('arrivals', delays.length)
      if (variant !== 'sketch') add('missed-arrivals', arrivals.length - delays.length)
      if (variant === 'cache' || variant === 'store') add('stale-after-healing', result.staleAfterHealing)
      const points = PLOTTED_MS.map((x) => ({ x, value: percent(arrivals, ({ ms }) => ms <= x) }))
      series.push({ label: LABELS[variant], points })
    }

    return {
      summary: answer(measured(measurements), context.parameters, variants),
      measurements,
      figures: [
        {
          title: 'Servers that know of a write',
          xLabel: 'Milliseconds since the database acknowledged the write',
          yLabel: 'Percent of servers',
          series,
        },
      ],
    }
  },
}
