import { randomFloat } from 'hearsay-common'
import type { Message } from 'hearsay/core'
import type { ScuttlebuttMessage } from '../../protocols/scuttlebutt/messages.ts'
import type { ScuttlebuttOptions } from '../../protocols/scuttlebutt/options.ts'
import { yieldToEventLoop } from '../measure.ts'
import { LoadedCluster, type Staleness } from './loaded-cluster.ts'
import { scuttlebuttSize } from './size-of.ts'

/** Keys per participant, as in the paper. */
export const KEYS = 64
/** The size of each value. Not from the paper. */
export const VALUE_BYTES = 8
/** The space for updates in one message, in bytes. It equals the payload size of a memberlist packet. */
export const MTU_BYTES = 1398
/** The number of updates that fit into MTU_BYTES without any overhead. */
export const MTU_UPDATES: number = Math.floor(MTU_BYTES / 22)
/**
 * The timeline of a run, in virtual seconds. `settle` is the length of the warm-up. The other times are measured from
 * the end of the warm-up: the overload starts at `begin` and stops at `end`, and the run stops at `over`.
 */
export const TIMES = { settle: 15, begin: 15, end: 75, over: 120 } as const
/** The update rate before and during the overload. A value of 1 is the highest rate that the MTU allows. */
export const OFFERED = { before: 0.25, during: 2 } as const
/**
 * The range of initial update rates, in updates per second. The initial rates differ, to give flow control something to
 * equalize.
 */
export const INITIAL_RATES = { min: 0.2, max: 1.8 } as const

/** The cluster's state at one point in time. */
export interface Sample extends Staleness {
  /** Seconds since the cluster settled. */
  readonly at: number
  /** Jain's fairness index of the update rates, which is 1 if they are all equal. */
  readonly fairness: number
  /** The total number of updates applied so far. */
  readonly updates: number
}

/** Options for one run of the paper's overload experiment. */
export interface OverloadRun {
  readonly seed: number
  readonly participants: number
  readonly ordering: ScuttlebuttOptions['ordering']
  readonly flowControl: boolean
  /** Whether the MTU is measured in updates (as in the paper) instead of bytes. */
  readonly countsUpdates?: boolean
  readonly signal: AbortSignal
}

/**
 * Runs the overload experiment: a light load, then twice the load that the MTU allows, then the light load again.
 * Samples the cluster once per second.
 */
export async function overload(run: OverloadRun): Promise<Sample[]> {
  const { seed, participants } = run
  const byCount = { sizeOf: updatesIn, exchangeBytes: MTU_UPDATES }
  const { sizeOf, exchangeBytes } = run.countsUpdates ? byCount : { sizeOf: scuttlebuttSize, exchangeBytes: MTU_BYTES }
  const { ordering, flowControl } = run
  const settings = { ordering, flowControl, exchangeBytes, rate: 1, burst: 1 }
  const initialRate = (random: () => number): number =>
    INITIAL_RATES.min + (INITIAL_RATES.max - INITIAL_RATES.min) * randomFloat(random)
  const cluster = new LoadedCluster({
    seed,
    participants,
    keys: KEYS,
    valueBytes: VALUE_BYTES,
    settings,
    sizeOf,
    initialRate,
  })
  const admitted = (2 * MTU_UPDATES) / participants
  const takeSample = (at: number): Sample => {
    return { at, ...cluster.staleness(), fairness: jain(cluster.rates), updates: sum(cluster.updateCounts) }
  }
  const samples = [takeSample(-TIMES.settle)]
  for (let at = -TIMES.settle; at < TIMES.over; at++) {
    const isOverloaded = at >= TIMES.begin && at < TIMES.end
    cluster.load(admitted * (isOverloaded ? OFFERED.during : OFFERED.before))
    cluster.sim.run(1000)
    samples.push(takeSample(at + 1))
    if (at % 10 === 0) await yieldToEventLoop(run.signal)
  }
  return samples
}

/** Returns Jain's fairness index, (Σx)² / n·Σx² (Jain, Chiu, Hawe, DEC-TR-301, 1984). */
export function jain(values: readonly number[]): number {
  const squares = values.reduce((all, value) => all + value * value, 0)
  return (sum(values) * sum(values)) / (values.length * squares)
}

/** Returns the slope of the least-squares line through the points. */
export function slopeOf(points: readonly (readonly [x: number, y: number])[]): number {
  const meanX = sum(points.map(([x]) => x)) / points.length
  const meanY = sum(points.map(([, y]) => y)) / points.length
  const spreadX = sum(points.map(([x]) => (x - meanX) * (x - meanX)))
  return sum(points.map(([x, y]) => (x - meanX) * (y - meanY))) / spreadX
}

/** Returns the sum of the values. */
export function sum(values: readonly number[]): number {
  return values.reduce((all, value) => all + value, 0)
}

function updatesIn(message: Message): number {
  const { groups = [] } = message as Partial<Extract<ScuttlebuttMessage, { groups: unknown }>>
  return groups.reduce((all, { updates }) => all + updates.length, 0)
}
