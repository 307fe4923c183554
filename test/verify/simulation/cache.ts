import { Entries } from '../../../packages/hearsay/src/features/cache/entries.ts'
import { InvalidationTimes } from '../../../packages/hearsay/src/features/cache/open-cache.ts'
import { cache } from '../../../packages/hearsay/src/plugins.ts'
import { Watermark } from '../../../packages/hearsay/src/features/cache/protocol/watermark.ts'
import { virtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'
import { MAX_STALE_MS, runFaults } from '../../features/cache/faults.ts'
import { RACES_PER_ROUND, runRaces } from '../../features/cache/races.ts'
import { replayedSeed } from '../../support/seed.ts'
import type { Check, CheckSize, Report } from '../check.ts'
import { reportTotals, seedCheck } from '../seed-check.ts'

const PLANS = {
  small: { rounds: { local: 4, cluster: 1 }, nodes: 40, invalidations: 50 },
  full: { rounds: { local: 450, cluster: 50 }, nodes: 200, invalidations: 200 },
}
const ROUNDS_PER_SEED = 50

const bound = seedCheck({
  name: 'cache',
  title: 'no load fills a stale value, no fault makes a node serve one beyond the bound, and invalidations spread fast',
  seeds: { small: 2, full: 40 },
  runSeed: (seed) => runFaults(seed),
  summarize(report, outcomes) {
    const worstMs = Math.max(...outcomes.map(({ maxStaleMs }) => maxStaleMs))
    report.figure('longest staleness', worstMs, `ms (at most ${MAX_STALE_MS})`)
    reportTotals(report, outcomes, { oldHits: 'hits on entries older than the bound' })
  },
})

/** The guarantees of `docs/cache.md`, on whole nodes. Each is also shown to fail without its protection. */
export const check: Check = {
  ...bound,
  async run(size, report, signal) {
    await bound.run(size, report, signal)
    if (replayedSeed() !== undefined) return
    await checkRaces(size, report)
    await checkSpread(size, report)
    if (size === 'full') await checkSensitivity(report)
  },
}

async function checkRaces(size: CheckSize, report: Report): Promise<void> {
  for (const coalesce of ['local', 'cluster'] as const) {
    const rounds = PLANS[size].rounds[coalesce]
    const outcomes = []
    for (let seed = 0; seed * ROUNDS_PER_SEED < rounds; seed++) {
      report.progress(`races with ${coalesce} coalescing, seed ${seed}`)
      const outcome = await runRaces(seed, Math.min(rounds, ROUNDS_PER_SEED), coalesce)
      report.expect(outcome.staleFills + outcome.staleReads === 0, `seed ${seed}: ${JSON.stringify(outcome)}`)
      outcomes.push(outcome)
    }
    report.figure(`races with ${coalesce} coalescing`, rounds * RACES_PER_ROUND)
    reportTotals(report, outcomes, { revokedLoads: `revoked loads (${coalesce})` })
    if (coalesce === 'cluster') reportTotals(report, outcomes, { clusterHits: 'values from another member' })
  }
}

async function checkSpread(size: CheckSize, report: Report): Promise<void> {
  const { nodes: count, invalidations } = PLANS[size]
  report.progress(`${count} nodes`)
  const net = virtualNetwork({ loss: 0.01, latency: { kind: 'uniform', minMs: 1, maxMs: 20 } })
  const nodes = await net.createCluster(count, { plugins: [cache()] })
  const caches = nodes.map((node) => node.cache('spread'))
  await net.until(() => caches.every(({ isConfirmed }) => isConfirmed), 60_000, 500)
  const packets = (): number =>
    nodes
      .flatMap((node) => Object.values(node.stats().messagesSent).flatMap((counts) => Object.entries(counts)))
      .reduce((sum, [type, sent]) => sum + (type.startsWith('invalidation_') ? sent : 0), 0)
  const before = packets()
  await net.advance(4000)
  const idle = (packets() - before) / count / 4
  report.figure('idle messages per node and second', idle)
  report.expect(idle > 0 && idle < 2.5, `${idle} idle messages per node and second`)

  const delays: number[] = []
  for (const one of caches) one.on('invalidate', ({ target }) => delays.push(net.now - Number(target)))
  for (let i = 0; i < invalidations; i++) {
    await caches[(i * 7) % count]?.invalidate(`${net.now}`)
    await net.advance(50)
  }
  await net.advance(1000)
  for (const [limitMs, target] of [
    [200, 95],
    [1000, 99.95],
  ] as const) {
    const share = (100 * delays.filter((ms) => ms <= limitMs).length) / (count * invalidations)
    report.figure(
      `${count} nodes at 1% loss: invalidated within ${limitMs} ms`,
      share.toFixed(3),
      `% (at least ${target})`,
    )
    report.expect(share >= target && share <= 100, `${share}% within ${limitMs} ms`)
  }
  report.expect(
    caches.every(({ isConfirmed }) => isConfirmed),
    'a cache was unconfirmed without a fault',
  )
}

async function checkSensitivity(report: Report): Promise<void> {
  const exceedsBound = async (maxStaleMs?: number): Promise<boolean> => {
    for (let seed = 1; seed <= 20; seed++)
      if ((await runFaults(seed, maxStaleMs)).maxStaleMs > MAX_STALE_MS) return true
    return false
  }
  const fillsStale = async (coalesce: 'local' | 'cluster'): Promise<boolean> =>
    (await runRaces(1, 1, coalesce)).staleFills > 0
  const { end } = Object.getOwnPropertyDescriptors(Entries.prototype)
  function endRevoked(this: Entries, ...args: Parameters<Entries['end']>): boolean {
    this.begin(args[0], args[1])
    return end.value?.apply(this, args) ?? false
  }
  const results = {
    'the revocation of loads': await patched(Entries.prototype, { end: endRevoked }, () => fillsStale('local')),
    'the age of a shared load': await patched(InvalidationTimes.prototype, { record() {} }, () =>
      fillsStale('cluster'),
    ),
    'the age limit': await exceedsBound(Number.POSITIVE_INFINITY),
    gaps: await patched(Watermark.prototype, { declareGap() {} }, exceedsBound),
  }
  for (const [protection, hasFailed] of Object.entries(results))
    report.expect(hasFailed, `the check passed without ${protection}`)
}

async function patched<T extends object>(
  target: T,
  methods: Partial<T>,
  run: () => Promise<boolean>,
): Promise<boolean> {
  const original = Object.getOwnPropertyDescriptors(target)
  Object.assign(target, methods)
  try {
    return await run()
  } finally {
    Object.defineProperties(target, original)
  }
}
