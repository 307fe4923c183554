import type { SwimOptions } from 'hearsay'
import { ln, log10 } from 'hearsay-common'
import { indexOf, SwimCluster } from '../cluster/swim-cluster.ts'
import { PAPER_SWIM } from './load.ts'

/**
 * Returns the SWIM paper's suspicion timeout, in probe periods. In the paper, this number is also how many times each
 * update is piggybacked.
 */
export function paperPeriods(members: number): number {
  return 3 * Math.ceil(ln(members + 1))
}

/** Returns options that reproduce the SWIM paper's suspicion timeout for the given cluster size. */
export function paperSuspicionOptions(members: number): Partial<SwimOptions> {
  const scale = Math.floor(Math.max(1, log10(members)) * 1000) / 1000
  return { ...PAPER_SWIM, suspicionMult: paperPeriods(members) / scale }
}

/** How the suspicion of one crashed member spread, and how long it lasted. */
export interface CrashOutcome {
  /** The number of periods from the first suspicion until the crashed member was declared dead. */
  readonly suspectedFor: number
  /** The number of protocol periods that the first suspicion takes to reach half of the other members. */
  readonly medianInfection: number
}

/**
 * Crashes one member. The run ends when two things have happened: half of the other members know of the suspicion, and
 * the first accuser has declared the member dead.
 */
export function crashOne(seed: number, members: number, swim: Partial<SwimOptions>): CrashOutcome {
  const cluster = new SwimCluster({ seed, size: members, swim })
  const notifiedAt = new Map<number, number>()
  const goneAt = new Map<number, number>()
  const victim = seed % members
  cluster.onEvent((node, event) => {
    if (event.type !== 'member-suspected' && event.type !== 'member-gone') return
    if (indexOf(event.member) !== victim) return
    if (!notifiedAt.has(node)) notifiedAt.set(node, cluster.sim.now) // some members receive the dead message first
    if (event.type === 'member-gone') goneAt.set(node, cluster.sim.now)
  })
  cluster.sim.run(SETTLE_MS)
  cluster.node(victim).crash()
  const half = Math.ceil((members - 2) / 2) // excluding the victim and the first to suspect it
  const isOver = (): boolean => notifiedAt.size > half && goneAt.has([...notifiedAt.keys()][0] as number)
  cluster.sim.runUntil(isOver, TIMEOUT_MS, 10)
  const [[first, at] = [Number.NaN, Number.NaN], ...others] = notifiedAt
  const periods = (from: number, to: number | undefined): number => ((to ?? Number.NaN) - from) / PERIOD_MS
  return { suspectedFor: periods(at, goneAt.get(first)), medianInfection: periods(at, others[half - 1]?.[1]) }
}

const SETTLE_MS = 2500
const PERIOD_MS = 1000
const TIMEOUT_MS = 100_000
