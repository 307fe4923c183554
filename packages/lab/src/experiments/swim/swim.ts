import type { SwimOptions } from 'hearsay'
import { deriveSeed } from 'hearsay-common'
import type { Experiment, Measurement, RunContext } from '../experiment.ts'
import { yieldToEventLoop, maxOf, minOf, meanOf, quantile, proportionOf } from '../measure.ts'
import { swimClaims } from './claims.ts'
import { CRASHES, GROUPS, measureDetection, measureWorstWaits } from './detection.ts'
import { expectedLoad, measureMessageLoad, shareBelowFive, slope } from './load.ts'
import { membersSeen } from './lossy-join.ts'
import { countLawViolations, countRuleViolations } from './override-rules.ts'
import { crashOne, paperPeriods, paperSuspicionOptions } from './suspicion.ts'

/** Reproduces the SWIM paper: detection time, load, suspicion, false positives and the override rules. */
export const swim: Experiment = {
  id: 'swim',
  title: 'SWIM: detection time, load, suspicion, false positives',
  source:
    'Das, Gupta, Motivala, "SWIM: Scalable Weakly-consistent Infection-style Process Group Membership Protocol", DSN 2002, sections 3 to 5',
  seconds: 35,
  parameters: {
    'members, detection': GROUPS.join(', '),
    'crashes, detection': CRASHES,
    'members, load': '8 to 512',
    'members, suspicion': '8 to 56',
    'scenario with 10 % loss': '17 processes join 5 s apart, 175 s, 50 seeds',
  },
  claims: swimClaims,
  run: measure,
}

async function measure(context: RunContext): Promise<Record<string, Measurement>> {
  const { seed, scale, signal } = context
  const detection = await measureDetection(deriveSeed(seed, 1), scale, signal)
  context.progress(0.4)
  const waits = measureWorstWaits(deriveSeed(seed, 2), scale)
  const load = measureLoad(deriveSeed(seed, 3), scale)
  await yieldToEventLoop(signal)
  const suspicion = measureSuspicion(deriveSeed(seed, 4), scale)
  context.progress(0.6)
  const lossy = await measureLossyJoins(deriveSeed(seed, 5), Math.ceil(SEEDS * scale), context)
  return {
    ...detection,
    ...waits,
    ...load,
    ...suspicion,
    ...lossy,
    'override rule violations': { value: countRuleViolations() },
    'semilattice law violations': { value: countLawViolations() },
  }
}

function measureLoad(seed: number, scale: number): Record<string, Measurement> {
  const points = LOAD_GROUPS.filter((members) => members < 200 || scale > 0.2).map(
    (members) => [members, measureMessageLoad(seed, members, 20)] as const,
  )
  const periods = Math.ceil(LOSSY_PERIODS * scale)
  const swimUnderLoss = { indirectChecks: HELPERS, suspicionMult: 20 } // long enough that loss causes no deaths
  const measured = measureMessageLoad(seed, 64, periods, LOSS, swimUnderLoss)
  const expected = expectedLoad(HELPERS, LOSS)
  return {
    'messages per member per period': meanOf(points.map(([, load]) => load)),
    'share of periods with fewer than 5 messages, 28': { value: shareBelowFive(deriveSeed(seed, 28), 28, periods) },
    'slope of the load': { value: slope(points) },
    'messages with 3 helpers and 5 % loss': { value: measured },
    'lossy load, deviation from the formula': { value: (100 * (measured - expected)) / expected },
  }
}

function measureSuspicion(seed: number, scale: number): Record<string, Measurement> {
  const periods = SUSPICION_GROUPS.map(([members]) => paperPeriods(members))
  const mismatches = periods.filter((count, i) => count !== SUSPICION_GROUPS[i]?.[1]).length
  const errors = SUSPICION_GROUPS.map(([members]) => {
    return Math.abs(crashOne(seed, members, paperSuspicionOptions(members)).suspectedFor - paperPeriods(members))
  })
  const crashes = Array.from({ length: Math.ceil(INFECTIONS * scale) }, (_, i) => deriveSeed(seed, i))
  const paper: Partial<SwimOptions> = { ...paperSuspicionOptions(LARGEST_GROUP), retransmitMult: 8 } // 16 retransmissions; the paper uses 15
  const medianOf = (options: Partial<SwimOptions>): Measurement => {
    return {
      value: quantile(
        crashes.map((runSeed) => crashOne(runSeed, LARGEST_GROUP, options).medianInfection),
        0.5,
      ),
      n: crashes.length,
    }
  }
  return {
    'suspicion timeouts that differ from the paper': { value: mismatches },
    'suspicion of the layer, largest error': maxOf(errors),
    'median infection, on probes': medianOf(paper),
    'median infection, hearsay': medianOf({}),
  }
}

async function measureLossyJoins(
  seed: number,
  seeds: number,
  context: RunContext,
): Promise<Record<string, Measurement>> {
  const seen: Record<'suspicion' | 'infection' | 'basic' | 'hearsay', number[]> = {
    suspicion: [],
    infection: [],
    basic: [],
    hearsay: [],
  }
  for (let i = 0; i < seeds; i++) {
    await yieldToEventLoop(context.signal)
    const runSeed = deriveSeed(seed, i)
    const paper = { ...paperSuspicionOptions(17), ...PAPER_TIMES }
    seen.suspicion.push(membersSeen({ seed: runSeed, swim: paper, variant: { suspects: true, infects: true } }))
    seen.infection.push(membersSeen({ seed: runSeed, swim: paper, variant: { suspects: false, infects: true } }))
    seen.basic.push(membersSeen({ seed: runSeed, swim: paper, variant: { suspects: false, infects: false } }))
    seen.hearsay.push(membersSeen({ seed: runSeed, swim: {} }))
    context.progress(0.6 + (0.4 * (i + 1)) / seeds)
  }
  return {
    'members seen, suspicion': meanOf(seen.suspicion),
    'members seen, infection': meanOf(seen.infection),
    'members seen, basic': meanOf(seen.basic),
    'suspicion keeps more than infection': shareOfPairs(seen.suspicion, seen.infection),
    'infection keeps more than basic': shareOfPairs(seen.infection, seen.basic),
    'members seen, hearsay, minimum': minOf(seen.hearsay),
  }
}

function shareOfPairs(more: readonly number[], less: readonly number[]): Measurement {
  return proportionOf(more.filter((count, i) => count > (less[i] as number)).length, more.length)
}

const LOAD_GROUPS = [8, 16, 32, 64, 128, 256, 512] as const
const LOSSY_PERIODS = 400
const HELPERS = 3
const LOSS = 0.05
/** Pairs of [group size, suspicion timeout in periods], from figure 3c of the SWIM paper. */
const SUSPICION_GROUPS = [
  [8, 9],
  [19, 9],
  [20, 12],
  [53, 12],
  [54, 15],
  [56, 15],
] as const
const LARGEST_GROUP = 56
const INFECTIONS = 40
const SEEDS = 50
/** The paper's testbed settings: a 2 s period and one indirect probe (section 5). */
const PAPER_TIMES: Partial<SwimOptions> = { probeIntervalMs: 2000, probeTimeoutMs: 500, indirectChecks: 1 }
