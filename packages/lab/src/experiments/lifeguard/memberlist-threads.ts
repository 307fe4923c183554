import { PROFILES } from 'hearsay'
import { TIMER } from 'hearsay/unstable'
import type { ThreadModel } from '../cluster/blocked-process.ts'

/** Timers that the probing thread waits on. */
const PROBING: ReadonlySet<number> = new Set([TIMER.probeTick, TIMER.probeTimeout, TIMER.probeEnd])
const LOOPS: ReadonlySet<number> = new Set([TIMER.gossip, TIMER.pushPull])

/**
 * Models memberlist's goroutines: one each for probing, gossip, push/pull and reading datagrams. Suspicion timeouts and
 * nacks each run in a goroutine of their own.
 *
 * @param isEager - Whether updates are gossiped immediately. Otherwise they wait for the next tick, even after an idle
 *   period.
 */
export function memberlistThreads(isEager: boolean): ThreadModel {
  return { ...THREADS, tickerMs: (kind) => (kind === TIMER.gossip && !isEager ? PROFILES.lan.gossipIntervalMs : 0) }
}

const THREADS: Omit<ThreadModel, 'tickerMs'> = {
  threadOf: (kind) => (PROBING.has(kind) ? TIMER.probeTick : LOOPS.has(kind) ? kind : undefined),
  isTick: (kind) => kind === TIMER.probeTick,
  /**
   * Not from the paper: an estimate, to within a factor of two, of the time that a 2017 agent takes to read,
   * decompress, decode and respond to a datagram (see README.md).
   */
  readMs: 0.1,
  streamTimeoutMs: PROFILES.lan.streamTimeoutMs,
}
