import { deriveSeed, exp, Rng } from 'hearsay-common'
import type { Measurement } from '../experiment.ts'
import { yieldToEventLoop, maxOf, meanOf } from '../measure.ts'
import { ProbeLog } from './probe-log.ts'
import { meanOfRandom, meanOfRoundRobin, randomFirstDetection, randomWait } from './probing-models.ts'

/** The group sizes at which the detection time is measured. */
export const GROUPS = [8, 16, 32, 56, 128, 1000] as const
/**
 * The number of simulated crashes per group size. It is chosen so that the tolerance of 0.03 equals three standard
 * errors.
 */
export const CRASHES = 8000
/**
 * The time between simulated crashes, in virtual milliseconds. It must not be a multiple of the probe period, or every
 * crash would occur at the same point in the period.
 */
const EVERY_MS = 3137

/**
 * Measures two delays after a member crashes: until it is first probed, and until the crash is first detected. Repeats
 * the measurement for each group size (SWIM paper, section 3.1).
 */
export async function measureDetection(
  seed: number,
  scale: number,
  signal: AbortSignal,
): Promise<Record<string, Measurement>> {
  const measured: Record<string, Measurement> = {}
  for (const members of GROUPS) {
    await yieldToEventLoop(signal)
    const crashes = Math.ceil(CRASHES * scale)
    const { detections, waits } = timeCrashes(deriveSeed(seed, members), members, crashes)
    const rng = new Rng(deriveSeed(seed, members, 1))
    const random = Array.from({ length: crashes }, () => randomFirstDetection(members, () => rng.next()))
    measured[`first detection, ${members}`] = meanOf(detections)
    measured[`first detection, deviation from round-robin, ${members}`] = deviationFrom(
      detections,
      meanOfRoundRobin(members),
    )
    measured[`random first detection, deviation from the formula, ${members}`] = deviationFrom(
      random,
      meanOfRandom(members),
    )
    measured[`wait for the first probe, ${members}`] = meanOf(waits)
    measured[`distance from the geometric law, ${members}`] = { value: distanceFromLaw(detections), n: crashes }
  }
  return measured
}

/**
 * Measures the longest wait until a member probes a given peer. Compares round-robin probing with random probing, in a
 * group of 8 members (SWIM paper, section 4.3).
 */
export function measureWorstWaits(seed: number, scale: number): Record<string, Measurement> {
  const rng = new Rng(deriveSeed(seed, 2))
  const random = Array.from({ length: WAITS }, () => randomWait(SMALL_GROUP, () => rng.next()))
  const snapshots = Math.ceil((WAITS / SMALL_GROUP) * scale)
  const log = new ProbeLog(deriveSeed(seed, 3), SMALL_GROUP, snapshots, EVERY_MS)
  const roundRobin: number[] = []
  for (let snapshot = 0; snapshot < snapshots; snapshot++) {
    for (let member = 1; member < SMALL_GROUP; member++) {
      roundRobin.push(log.periodsUntil(snapshot, member, 0) ?? Number.POSITIVE_INFINITY)
    }
  }
  return {
    'longest wait, round-robin, 8': maxOf(roundRobin),
    'longest wait, random, 8': maxOf(random),
  }
}

function timeCrashes(seed: number, members: number, crashes: number): { detections: number[]; waits: number[] } {
  const perMoment = members / 2
  const moments = Math.ceil(crashes / perMoment)
  const log = new ProbeLog(seed, members, moments, EVERY_MS)
  const detections: number[] = []
  const waits: number[] = []
  for (let moment = 0; moment < moments; moment++) {
    for (let i = 0; i < perMoment; i++) {
      const victim = 2 * i + (moment % 2)
      detections.push(log.firstDetection(moment, victim))
      waits.push(log.firstProbe(moment, victim))
    }
  }
  return { detections, waits }
}

function deviationFrom(values: readonly number[], expected: number): Measurement {
  const { value, low = value, high = value, n = 1 } = meanOf(values)
  return { value: value - expected, low: low - expected, high: high - expected, n }
}

/**
 * Returns the Kolmogorov–Smirnov distance between the measured detection times and the theory, P(T > t) = e^-t. The two
 * distributions are compared only at whole periods.
 */
function distanceFromLaw(detections: readonly number[]): number {
  let max = 0
  for (let t = 1; t <= LAST_PERIOD; t++) {
    const share = detections.filter((periods) => periods > t).length / detections.length
    max = Math.max(max, Math.abs(share - exp(-t)))
  }
  return max
}

const SMALL_GROUP = 8
const WAITS = 10_000
const LAST_PERIOD = 12
