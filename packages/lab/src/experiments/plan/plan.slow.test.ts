import { swimOptions } from 'hearsay/unstable'
import { describe, expect, it } from 'vitest'
import { parse } from 'yaml'
import type { Settings } from './candidates.ts'
import { type Conditions, MAX_DEFAULT_NODES } from './conditions.ts'
import { runTrial } from './trial.ts'
import type { TrialRunner } from './trial-pool.ts'
import { type MeasurementSize, measureSettings, type Performance, quantileOf, rateOf } from './measure-settings.ts'
import { planAsConfig } from './plan-text.ts'
import { CONFIRMATION_WORKLOAD, searchPlan, type SearchOptions } from './search.ts'
import { evaluateTargets } from './verdict.ts'

const CONDITIONS: Conditions = { nodes: 100, loss: 0.01, latencyMs: 1, churnPerHour: 0 }
/** Allows detection targets below the default pause tolerance. */
const SHORT_PAUSES: Conditions = { ...CONDITIONS, pauseToleranceMs: 50 }

/** A fake performance that follows simple formulas exactly. */
function performanceOf(settings: Settings): Performance {
  const { probeIntervalMs, pauseToleranceMs, gossipIntervalMs } = swimOptions('lan', settings)
  const exactly = (value: number): { value: number; low: number; high: number } => ({ value, low: value, high: value })
  const detect = 1.5 * probeIntervalMs + pauseToleranceMs
  return {
    detectP50Ms: exactly(detect),
    detectP99Ms: exactly(detect),
    killP50Ms: exactly(detect / 3),
    killP99Ms: exactly(detect / 3),
    falseDeathsPerDay: exactly(0),
    bytesPerSecond: exactly(110_000 / probeIntervalMs),
    eventP50Ms: exactly(gossipIntervalMs),
    eventP99Ms: exactly(gossipIntervalMs),
    samples: { detectMs: [detect], killMs: [detect / 3], eventMs: [gossipIntervalMs], bytesPerSecond: [1] },
  }
}

function options(): SearchOptions {
  return {
    runs: 1,
    progress: () => {},
    measure: (settings) => Promise.resolve(performanceOf(settings)),
  }
}

describe('searchPlan', () => {
  it('keeps the defaults if they meet the targets', async () => {
    const { isFeasible, chosen } = await searchPlan(CONDITIONS, { detectP99Ms: 20_000 }, options())
    expect(isFeasible).toBe(true)
    expect(swimOptions('lan', chosen.settings)).toEqual(swimOptions())
  })

  it('keeps the default pause tolerance when it probes more often', async () => {
    const result = await searchPlan(CONDITIONS, { detectP99Ms: 5000 }, options())
    expect(swimOptions('lan', result.chosen.settings)).toMatchObject({ probeIntervalMs: 500, pauseToleranceMs: 4000 })
    expect(planAsConfig(result)).toContain('# pause tolerance: 4000 ms, the default\n')
  })

  it('lowers the pause tolerance only if asked, and says so', async () => {
    await expect(searchPlan(CONDITIONS, { detectP99Ms: 3000 }, options())).rejects.toThrow(
      /must survive pauses of 4000 ms; a lower --pause-tolerance/,
    )
    const { conflict } = await searchPlan(CONDITIONS, { detectP99Ms: 4100 }, options())
    expect(conflict).toContain('a lower --pause-tolerance')
    const result = await searchPlan({ ...CONDITIONS, pauseToleranceMs: 2000 }, { detectP99Ms: 3000 }, options())
    expect(planAsConfig(result)).toContain('# pause tolerance: 2000 ms, LOWER than the default of 4000 ms')
  })

  it('probes more often for a tight detection target, within the bandwidth target', async () => {
    const targets = { detectP99Ms: 3000, bytesPerSecond: 1000 }
    const { isFeasible, chosen } = await searchPlan({ ...CONDITIONS, pauseToleranceMs: 2000 }, targets, options())
    expect(isFeasible).toBe(true)
    expect(chosen.performance.detectP99Ms.value).toBeLessThanOrEqual(3000)
    expect(chosen.performance.bytesPerSecond.value).toBeLessThanOrEqual(1000)
  })

  it('names the conflicting targets and returns the closest settings', async () => {
    const targets = { detectP99Ms: 1500, bytesPerSecond: 50 }
    const { isFeasible, conflict, tried } = await searchPlan(SHORT_PAUSES, targets, options())
    expect(isFeasible).toBe(false)
    expect(conflict).toMatch(/detectP99Ms|bytesPerSecond/)
    expect(tried.length).toBeGreaterThan(0)
  })

  it('ranks by the other targets when a target of zero false deaths is met', async () => {
    let late = 10_000
    const measure: SearchOptions['measure'] = (settings) => {
      late -= 1000
      return Promise.resolve({ ...performanceOf(settings), detectP99Ms: { value: late, low: late, high: late } })
    }
    const targets = { detectP99Ms: 100, falseDeathsPerDay: 0 }
    const { chosen, tried } = await searchPlan(SHORT_PAUSES, targets, { ...options(), measure })
    expect(tried.length).toBeGreaterThan(1)
    expect(chosen).toBe(tried.at(-1))
  })

  it('reports when the confirmation run contradicts the screening run', async () => {
    const measure: SearchOptions['measure'] = (settings, _conditions, { deaths }) => {
      const late = deaths === CONFIRMATION_WORKLOAD.deaths ? 20_000 : 1000
      return Promise.resolve({ ...performanceOf(settings), detectP99Ms: { value: late, low: late, high: late } })
    }
    const { isFeasible, conflict } = await searchPlan(CONDITIONS, { detectP99Ms: 10_000 }, { ...options(), measure })
    expect([isFeasible, conflict]).toEqual([false, expect.stringContaining('simulated for longer')])
  })

  it('calibrates optimistic estimates and keeps searching', async () => {
    const twice = (settings: Settings): Performance => {
      const { detectP99Ms } = performanceOf(settings)
      const value = 2.5 * detectP99Ms.value
      return { ...performanceOf(settings), detectP99Ms: { value, low: value, high: value } }
    }
    const measure: SearchOptions['measure'] = (settings) => Promise.resolve(twice(settings))
    const { isFeasible, tried } = await searchPlan(
      { ...CONDITIONS, pauseToleranceMs: 1000 },
      { detectP99Ms: 3500 },
      { ...options(), measure },
    )
    expect(isFeasible).toBe(true)
    expect(tried.length).toBeGreaterThan(9)
  })

  it('produces a result that formats as an agent configuration file', async () => {
    const result = await searchPlan(CONDITIONS, { detectP99Ms: 5000 }, options())
    expect(parse(planAsConfig(result))).toEqual({ profile: 'lan', swim: result.chosen.settings })
  })

  it('lists the confirmation apart from the candidates, and explains its verdicts and unknown bounds', async () => {
    const detectP99Ms = { value: 3232, low: 2748, high: Number.POSITIVE_INFINITY }
    const measure = (settings: Settings): Promise<Performance> =>
      Promise.resolve({ ...performanceOf(settings), detectP99Ms })
    const config = planAsConfig(await searchPlan(CONDITIONS, { detectP99Ms: 5000 }, { ...options(), measure }))
    expect(config).toMatch(/^# 8 candidates were screened.*\n(?:# {3}probe.*\n){8}# 1 of them .*\n# {3}probe.*\n#$/m)
    expect(config).toMatch(/^# likely: .+\n# unknown: .+/m)
    expect(config).not.toContain('# missed: ')
  })

  it('screens fewer candidates at a time for a large cluster', async () => {
    const { tried } = await searchPlan({ ...CONDITIONS, nodes: 5000 }, { detectP99Ms: 50_000 }, options())
    expect(tried.map(({ isConfirmation }) => isConfirmation)).toEqual([false, false, true])
  })

  it('labels the result as an estimate if the cluster is too large for default nodes', async () => {
    const configFor = async (nodes: number): Promise<string> =>
      planAsConfig(await searchPlan({ ...CONDITIONS, nodes }, { detectP99Ms: 50_000 }, options()))
    expect(await configFor(MAX_DEFAULT_NODES)).toContain('# model: default nodes')
    expect(await configFor(MAX_DEFAULT_NODES + 1)).toContain('# model: ESTIMATE from the SWIM and Serf layers')
  })

  it('rejects invalid conditions and targets', async () => {
    await expect(searchPlan({ ...CONDITIONS, loss: 0.9 }, { detectP99Ms: 1 }, options())).rejects.toThrow(
      'loss is 0.9, but must be from 0 to 0.5',
    )
    await expect(searchPlan(CONDITIONS, {}, options())).rejects.toThrow('at least one target')
    await expect(searchPlan({ ...CONDITIONS, latencyMs: 1251 }, { detectP99Ms: 1 }, options())).rejects.toThrow(
      'latency is 1251, but must be from 0 to 1250',
    )
    await expect(
      searchPlan({ ...CONDITIONS, nodes: 2, churnPerHour: 60 }, { detectP99Ms: 1 }, options()),
    ).rejects.toThrow('nodes (with churn) is 2, but must be from 3 to 5000')
    expect((await searchPlan({ ...CONDITIONS, latencyMs: 1250 }, { detectP99Ms: 1e6 }, options())).isFeasible).toBe(
      true,
    )
  })
})

/** Runs trials in this thread, because worker threads need compiled code. test/verify/plan.ts covers the threads. */
const runInThread: TrialRunner = runTrial
const runLayers: TrialRunner = (spec, onProgress) => runTrial({ ...spec, model: 'membership-layers' }, onProgress)
const EFFORT: MeasurementSize = { runs: 1, deaths: 3, kills: 3, events: 3, seed: 5, progress: () => {} }
const FEW: Conditions = { ...CONDITIONS, nodes: 12 }

describe('measureSettings', () => {
  it('simulates the given settings, deterministically for a seed', async () => {
    const slow = await measureSettings({}, FEW, EFFORT, runInThread)
    const quick = await measureSettings(
      { swim: { probeIntervalMs: 200, probeTimeoutMs: 100 } },
      FEW,
      EFFORT,
      runInThread,
    )
    expect(quick.detectP50Ms.value).toBeLessThan(slow.detectP50Ms.value / 2)
    expect(quick.bytesPerSecond.value).toBeGreaterThan(slow.bytesPerSecond.value)
    expect(slow.eventP99Ms.value).toBeGreaterThan(0)
    expect(await measureSettings({}, FEW, EFFORT, runInThread)).toEqual(slow)
  })

  it('does not depend on the order in which trials finish', async () => {
    const waiting: (() => void)[] = []
    const reversed: TrialRunner = (spec, onProgress) =>
      new Promise((resolve) => {
        waiting.unshift(() => resolve(runTrial(spec, onProgress)))
        if (waiting.length === 3) for (const end of waiting) end()
      })
    const effort = { ...EFFORT, runs: 3, deaths: 1, kills: 0 }
    expect(await measureSettings({}, FEW, effort, reversed)).toEqual(
      await measureSettings({}, FEW, effort, runInThread),
    )
  })

  it('detects a process crash sooner than a host failure', async () => {
    const { killP50Ms, detectP50Ms } = await measureSettings({}, FEW, EFFORT, runInThread)
    expect(killP50Ms.value).toBeLessThan(detectP50Ms.value)
  })

  it('measures more traffic with churn', async () => {
    const [calm, churned] = await Promise.all(
      [0, 300].map((churnPerHour) => measureSettings({}, { ...FEW, churnPerHour }, EFFORT, runInThread)),
    )
    expect(churned?.bytesPerSecond.value).toBeGreaterThan(1.1 * (calm?.bytesPerSecond.value ?? 0))
    expect(churned?.samples.detectMs).toHaveLength(3)
    expect(churned?.eventP50Ms.value).toBeLessThan(5000) // new members have joined, and receive events
  })

  it('does not wait for new members that their peers do not know yet', async () => {
    // About 1.6% of the events miss a member. With this many, the limit is three standard deviations above that.
    const effort = { ...EFFORT, runs: 64, deaths: 1, kills: 0, events: 30 }
    const { samples } = await measureSettings({}, { ...FEW, nodes: 40, churnPerHour: 1200 }, effort, runLayers)
    const missed = samples.eventMs.filter((ms) => ms >= 5000) // gossip misses one delivery in about 3,000
    expect(missed.length).toBeLessThanOrEqual(samples.eventMs.length / 40)
    expect(Math.max(...samples.detectMs)).toBeLessThan(60_000)
  })

  it('measures more traffic and faster detection with heartbeats', async () => {
    const effort = { ...EFFORT, runs: 8, deaths: 4, kills: 0, events: 1 } // heartbeats only shorten the tail
    const swim = { pauseToleranceMs: 0 } // with a shared probe order, there is no tail
    const probes = await measureSettings({ swim }, FEW, effort, runInThread)
    const both = await measureSettings({ swim, accrual: {} }, FEW, effort, runInThread)
    expect(both.bytesPerSecond.value).toBeGreaterThan(1.2 * probes.bytesPerSecond.value)
    expect(both.detectP99Ms.value).toBeLessThan(probes.detectP99Ms.value)
  })

  it('is close to the layer-level estimate', async () => {
    const layers = await measureSettings({}, FEW, EFFORT, runLayers)
    const nodes = await measureSettings({}, FEW, EFFORT, runInThread)
    expect(layers.bytesPerSecond.value / nodes.bytesPerSecond.value).toBeGreaterThan(0.7)
    expect(Math.abs(Math.log(layers.detectP50Ms.value / nodes.detectP50Ms.value))).toBeLessThan(0.4)
  })

  it('gives nearly the same estimate with shared tables, and supports churn there', async () => {
    const runShared: TrialRunner = (spec, onProgress) => runTrial({ ...spec, model: 'shared-tables' }, onProgress)
    const conditions = { ...FEW, nodes: 40 }
    const layers = await measureSettings({}, conditions, EFFORT, runLayers)
    const shared = await measureSettings({}, conditions, EFFORT, runShared)
    for (const metric of ['detectP50Ms', 'bytesPerSecond'] as const)
      expect(Math.abs(Math.log(shared[metric].value / layers[metric].value)), metric).toBeLessThan(0.15)
    const churned = await measureSettings({}, { ...conditions, churnPerHour: 1200 }, EFFORT, runShared)
    expect(churned.bytesPerSecond.value).toBeGreaterThan(1.1 * shared.bytesPerSecond.value)
    expect(churned.detectP99Ms.value).toBeLessThan(10_000)
    expect(churned.eventP50Ms.value).toBeLessThan(5000)
  })

  it('reports monotonic progress up to 1', async () => {
    const reported: number[] = []
    await measureSettings(
      {},
      { ...FEW, nodes: 3 },
      { ...EFFORT, runs: 2, progress: (done) => reported.push(done) },
      runInThread,
    )
    expect(reported).toEqual(reported.toSorted((a, b) => a - b))
    expect(reported.at(-1)).toBe(1)
  })

  it('works for clusters of two and three nodes', async () => {
    const effort = { ...EFFORT, runs: 1, deaths: 3, kills: 0, events: 1 }
    for (const nodes of [2, 3]) {
      const { detectP99Ms } = await measureSettings({}, { ...FEW, nodes }, effort, runInThread)
      expect(detectP99Ms.n).toBe(3)
      expect(detectP99Ms.value).toBeGreaterThan(1000)
    }
  })
})

describe('confidence intervals', () => {
  it('of quantiles come from order statistics', () => {
    const values = Array.from({ length: 1000 }, (_, i) => i + 1)
    // P(B < 469) and P(B ≥ 532) are both 2.3 % for B ~ Binomial(1000, 0.5)
    expect(quantileOf(values, 0.5)).toEqual({ value: 500, low: 469, high: 532, n: 1000 })
    expect(quantileOf(values, 0.99).value).toBe(990)
    expect(quantileOf([], 0.5).value).toBeNaN()
  })

  it('of quantiles are unbounded if there are too few samples', () => {
    const dozen = Array.from({ length: 12 }, (_, i) => i + 1)
    expect(quantileOf(dozen, 0.99)).toEqual({ value: 12, low: 11, high: Number.POSITIVE_INFINITY, n: 12 })
    expect(quantileOf(dozen, 0.01)).toEqual({ value: 1, low: Number.NEGATIVE_INFINITY, high: 2, n: 12 })
    const performance = { ...performanceOf({}), detectP99Ms: quantileOf(dozen, 0.99) }
    expect(evaluateTargets(performance, { detectP99Ms: 20 })[0]?.verdict).toBe('likely')
  })

  it('of rates have an upper bound even for a count of 0', () => {
    expect(rateOf(0, 1)).toMatchObject({ value: 0, low: 0 })
    expect(rateOf(0, 1).high).toBeCloseTo(3.69, 1)
    expect(rateOf(10, 1).low).toBeCloseTo(4.8, 1)
    expect(rateOf(10, 1).high).toBeCloseTo(18.4, 1)
  })

  it('give a definite verdict only if they exclude the target', () => {
    const performance = {
      ...performanceOf({}),
      detectP99Ms: { value: 5, low: 4, high: 6 },
    }
    const verdictAt = (detectP99Ms: number): unknown => evaluateTargets(performance, { detectP99Ms })[0]?.verdict
    expect([6, 5, 4, 3].map(verdictAt)).toEqual(['met', 'likely', 'unlikely', 'missed'])
  })
})
