import { integer } from 'hearsay-common'
import type { Simulation } from '../engine/simulation.ts'
import type { TraceMode } from '../trace/recorder.ts'
import type { TraceEntry } from '../trace/trace-entry.ts'

/** Creates a new simulation with its nodes, faults and workload, ready to run. */
export type SimulationFactory = (trace: TraceMode) => Simulation

/** The point at which two runs diverge. */
export interface Difference {
  /** The number of events that the runs have in common. */
  readonly event: number
  /** The trace entries of the first differing event, in the first run and in the second. */
  readonly first: readonly TraceEntry[]
  readonly second: readonly TraceEntry[]
}

/** The result of {@link compareRuns}. */
export interface Comparison {
  readonly isEqual: boolean
  /** The trace hash of the first run. */
  readonly traceHash: string
  readonly events: number
  /** Absent if the runs are equal, or if the divergence did not reproduce. */
  readonly difference?: Difference
}

const CHECKPOINT_EVENTS = 1024

/**
 * Runs a simulation twice to detect nondeterminism.
 *
 * If the trace hashes differ, bisection finds the first differing checkpoint. Both runs are then repeated from the
 * previous checkpoint, one event at a time.
 *
 * @param untilMs - The virtual time to run to.
 * @param everyEvents - The number of events between checkpoints. Default: 1024.
 * @example
 * const { isEqual, difference } = compareRuns((trace) => createSimulation(trace), 60_000)
 */
export function compareRuns(
  make: SimulationFactory,
  untilMs: number,
  everyEvents: number = CHECKPOINT_EVENTS,
): Comparison {
  const every = integer(everyEvents, 1, 'everyEvents')
  const [first, second] = [record(make('hash'), untilMs, every), record(make('hash'), untilMs, every)]
  const { traceHash, events } = first
  if (second.traceHash === traceHash && second.events === events) return { isEqual: true, traceHash, events }
  const same = firstDifferent(first.hashes, second.hashes)
  const difference = stepThrough([make('full'), make('full')], same * every, untilMs)
  return { isEqual: false, traceHash, events, ...(difference === undefined ? {} : { difference }) }
}

interface Recording {
  /** The trace hash at each checkpoint. */
  readonly hashes: readonly string[]
  readonly traceHash: string
  readonly events: number
}

function record(sim: Simulation, untilMs: number, every: number): Recording {
  const hashes: string[] = []
  while (sim.runEvents(every, untilMs) === every) hashes.push(sim.traceHash)
  return { hashes, traceHash: sim.traceHash, events: sim.counters.events }
}

/** Returns the index of the first differing hash, or the common length if none differs. */
function firstDifferent(first: readonly string[], second: readonly string[]): number {
  let [low, high] = [0, Math.min(first.length, second.length)]
  while (low < high) {
    const middle = (low + high) >> 1
    if (first[middle] === second[middle]) low = middle + 1
    else high = middle
  }
  return low
}

function stepThrough([first, second]: [Simulation, Simulation], from: number, untilMs: number): Difference | undefined {
  for (const sim of [first, second]) sim.runEvents(from, untilMs)
  for (let event = from; ; event++) {
    const [before, beforeSecond] = [first.trace.length, second.trace.length]
    const [one, other] = [first.runEvents(1, untilMs), second.runEvents(1, untilMs)]
    if (first.traceHash !== second.traceHash || one !== other) {
      return { event, first: first.trace.slice(before), second: second.trace.slice(beforeSecond) }
    }
    if (one === 0) return undefined
  }
}
