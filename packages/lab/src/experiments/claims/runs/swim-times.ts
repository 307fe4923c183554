import { PROFILES, type SwimOptions } from 'hearsay'
import { suspicionTimeoutMs } from 'hearsay/protocols'
import { measureRounds } from './rounds.ts'

/** The phases from a crash until every member knows of it, in seconds. */
export interface CrashTimes {
  /** Mean time until a probe of the crashed member starts. Each of n − 1 members probes it once per n − 1 periods. */
  readonly untilProbed: number
  /** Time for that probe to fail. */
  readonly probe: number
  /** The minimum suspicion timeout, which applies when other members confirm (Lifeguard, section IV-B). */
  readonly suspicion: number
  /** Time for the dead message to reach every member. */
  readonly spreading: number
  readonly mean: number
  /** The lower bound: one failed probe plus the suspicion timeout. */
  readonly min: number
}

/** Computes the phases of failure detection for the given settings. */
export function crashTimes(n: number, seed: number, settings: SwimOptions = PROFILES.lan): CrashTimes {
  const period = settings.probeIntervalMs / 1000
  const suspicion = suspicionTimeoutMs(settings.suspicionMult, n, settings.probeIntervalMs) / 1000
  const spreading = spreadSeconds(n, seed, settings)
  const min = period + suspicion
  return { untilProbed: period, probe: period, suspicion, spreading, min, mean: period + min + spreading }
}

/** Returns the mean time for gossip from one node to reach every node, in seconds. */
export function spreadSeconds(n: number, seed: number, settings: SwimOptions): number {
  const { gossipNodes, gossipIntervalMs } = settings
  const { rounds } = measureRounds({ n, calls: 'push', fanout: gossipNodes, seed, runs: 60 })
  return (rounds.value * gossipIntervalMs) / 1000
}
