import { integer, positive } from 'hearsay-common'
import type { Fault, FaultSchedule, Repetition } from 'hearsay/unstable'
import { ddmin } from './ddmin.ts'
import type { Json } from './replay-file.ts'

/** Returns the fault with a changed duration, or undefined if it has no duration or the duration is unchanged. */
function withDuration(fault: Fault, change: (ms: number) => number): Fault | undefined {
  if (!('durationMs' in fault) || fault.durationMs === undefined) return undefined
  const durationMs = change(fault.durationMs)
  return durationMs === fault.durationMs ? undefined : { ...fault, durationMs }
}

/**
 * Returns simpler variants of a fault, simplest first. Each variant makes one change: no trigger, less or no
 * repetition, or no jitter.
 */
function simplerFaults(fault: Fault): Fault[] {
  const { when, ...untriggered } = fault
  const { every, ...once } = fault
  const simpler = when === undefined ? [] : [untriggered]
  return every === undefined
    ? simpler
    : [...simpler, once, ...lessFrequent(every).map((less) => ({ ...fault, every: less }))]
}

/**
 * The shrinker tries to replace an endlessly repeating fault with a finite one. This value bounds the number of
 * repetitions that it tries.
 */
const MAX_TIMES = 1024

function lessFrequent(every: Repetition): Repetition[] {
  const repetitions: Repetition[] = []
  for (let times = 2; times < (every.times ?? MAX_TIMES); times *= 2) repetitions.push({ ...every, times })
  const { jitterMs, ...onTime } = every
  return jitterMs === undefined ? repetitions : [...repetitions, onTime]
}

/** Restricts a fault to the nodes with an index below `count`. Returns undefined if the fault then affects no node. */
export function withoutNodesFrom(fault: Fault, count: number): Fault | undefined {
  const exists = (node: number): boolean => node < count
  if ('groups' in fault) {
    const groups = [fault.groups[0].filter(exists), fault.groups[1].filter(exists)] as const
    return groups.some((group) => group.length === 0) ? undefined : { ...fault, groups }
  }
  if ('nodes' in fault) {
    const nodes = fault.nodes?.filter(exists)
    if (nodes === undefined) return fault
    return nodes.length === 0 ? undefined : { ...fault, nodes }
  }
  return 'from' in fault || 'to' in fault ? withoutEnds(fault, exists) : fault
}

type LinkFault = Extract<Fault, { from?: readonly number[]; to?: readonly number[] }>

/**
 * Removes nonexistent nodes from a link fault's `from` and `to`. Returns undefined if either list becomes empty. An
 * omitted list means all nodes and is left as is.
 */
function withoutEnds(fault: LinkFault, exists: (node: number) => boolean): Fault | undefined {
  const from = fault.from?.filter(exists)
  const to = fault.to?.filter(exists)
  if (from?.length === 0 || to?.length === 0) return undefined
  return { ...fault, ...(from === undefined ? {} : { from }), ...(to === undefined ? {} : { to }) }
}

/** The overridden settings and their values. Other settings keep their defaults. */
export type Tunables = Readonly<Record<string, Json>>

/** A run's inputs that shrinking can reduce. */
export interface ShrinkCase {
  readonly schedule: FaultSchedule
  readonly nodes: number
  /** Overrides of the default settings. Shrinking removes as many overrides as possible. */
  readonly tunables?: Tunables
}

/** The outcome of one run. */
export interface ShrinkRun {
  /** The fingerprint of the violated invariant, or undefined if the run passed. */
  readonly fingerprint: string | undefined
  readonly traceHash: string
}

/** Options for {@link shrink}. */
export interface ShrinkOptions {
  /** Runs a candidate from the start, with the same seed every time. */
  readonly run: (candidate: ShrinkCase) => ShrinkRun
  /** The fingerprint of the violation to preserve. */
  readonly fingerprint: string
  /** The maximum number of runs. Default: 500. */
  readonly maxRuns?: number
  /**
   * The smallest cluster size to try. Nodes are removed from the highest index down. By default, no nodes are removed.
   */
  readonly minNodes?: number
  /** The minimum duration of a shortened fault, in milliseconds. Default: 1000, as in random schedules. */
  readonly minDurationMs?: number
}

/** The smallest failing case that was found. */
export interface ShrinkResult extends ShrinkCase {
  readonly traceHash: string
  /** The number of runs used. */
  readonly runs: number
  /** True if every remaining fault is needed to make the run fail. False if shrinking stopped at `maxRuns`. */
  readonly isMinimal: boolean
  /** The number of candidates that were discarded because their failure did not reproduce. */
  readonly flaky: number
}

/**
 * Minimizes a failing run with delta debugging.
 *
 * Each pass first removes faults, then setting overrides and nodes. It then simplifies and shortens the remaining
 * faults. Passes repeat until nothing changes. A candidate is accepted only if two runs of it violate the original
 * invariant and have identical traces.
 *
 * @throws {RangeError} If an option is invalid.
 * @throws {Error} If the original case does not reproduce the violation.
 */
export function shrink(failing: ShrinkCase, options: ShrinkOptions): ShrinkResult {
  const steps = shrinkSteps(failing, options)
  let step = steps.next()
  while (step.done !== true) step = steps.next(options.run(step.value))
  return step.value
}

/**
 * Like {@link shrink}, but for asynchronous runs. The caller runs each yielded candidate, and passes the outcome to
 * `next()`.
 */
export function shrinkSteps(
  failing: ShrinkCase,
  options: Omit<ShrinkOptions, 'run'>,
): Generator<ShrinkCase, ShrinkResult, ShrinkRun> {
  return new Shrinker(failing, options).shrink()
}

type Steps<T> = Generator<ShrinkCase, T, ShrinkRun>

class Shrinker {
  readonly #options: Omit<ShrinkOptions, 'run'>
  readonly #maxRuns: number
  readonly #minNodes: number | undefined
  readonly #minDurationMs: number
  #best: ShrinkCase
  #hash = ''
  #runs = 0
  #flaky = 0

  constructor(best: ShrinkCase, options: Omit<ShrinkOptions, 'run'>) {
    this.#best = best
    this.#options = options
    this.#maxRuns = integer(options.maxRuns ?? 500, 2, 'maxRuns')
    this.#minNodes = options.minNodes === undefined ? undefined : integer(options.minNodes, 0, 'minNodes')
    this.#minDurationMs = positive(options.minDurationMs ?? 1000, 'minDurationMs')
  }

  *shrink(): Steps<ShrinkResult> {
    if ((yield* this.#try(this.#best)) !== true) {
      throw new Error(`the run does not fail twice with ${this.#options.fingerprint}: there is nothing to shrink`)
    }
    let isMinimal = yield* this.#faults()
    for (let isSmaller = true; isMinimal && isSmaller; ) {
      const before = this.#best
      yield* this.#tunables()
      yield* this.#nodes()
      for (let i = 0; i < this.#best.schedule.length; i++)
        while ((yield* this.#simplify(i)) || (yield* this.#shorten(i)));
      isSmaller = this.#best !== before
      if (isSmaller) isMinimal = yield* this.#faults()
    }
    return { ...this.#best, traceHash: this.#hash, runs: this.#runs, isMinimal, flaky: this.#flaky }
  }

  /**
   * Removes the faults that are not needed to reproduce the failure. Returns true if the schedule is known to be
   * minimal: removing any one remaining fault makes the failure disappear.
   */
  *#faults(): Steps<boolean> {
    const best = this.#best
    if (best.schedule.length > 0 && (yield* this.#try({ ...best, schedule: [] })) === true) return true
    return (yield* ddmin(best.schedule, (part) => this.#try({ ...best, schedule: part }))).isMinimal
  }

  *#tunables(): Steps<void> {
    const best = this.#best
    const overrides = Object.entries(best.tunables ?? {})
    if (overrides.length === 0 || (yield* this.#try({ ...best, tunables: {} })) === true) return
    yield* ddmin(overrides, (part) => this.#try({ ...best, tunables: Object.fromEntries(part) }))
  }

  /** Removes nodes in steps of decreasing size. */
  *#nodes(): Steps<void> {
    const minNodes = this.#minNodes
    if (minNodes === undefined) return
    for (let step = (this.#best.nodes - minNodes) >> 1 || 1; step >= 1; ) {
      const nodes = this.#best.nodes - step
      const isSmaller = nodes >= minNodes && (yield* this.#try(withNodes(this.#best, nodes))) === true
      if (!isSmaller) step >>= 1
    }
  }

  /**
   * Tries to remove a fault's trigger or reduce its repetitions. Returns whether the run still fails with the simpler
   * fault.
   */
  *#simplify(index: number): Steps<boolean> {
    for (const simpler of simplerFaults(this.#best.schedule[index] as Fault)) {
      if (yield* this.#tryFault(index, simpler)) return true
    }
    return false
  }

  /** Halves a fault's duration. Returns whether the run still fails. */
  *#shorten(index: number): Steps<boolean> {
    const halved = (ms: number): number => Math.min(ms, Math.max(this.#minDurationMs, Math.floor(ms / 2)))
    const shorter = withDuration(this.#best.schedule[index] as Fault, halved)
    return shorter !== undefined && (yield* this.#tryFault(index, shorter))
  }

  *#tryFault(index: number, smaller: Fault): Steps<boolean> {
    const { schedule } = this.#best
    return (
      (yield* this.#try({ ...this.#best, schedule: schedule.map((fault, i) => (i === index ? smaller : fault)) })) ===
      true
    )
  }

  /**
   * Adopts the candidate if it fails reproducibly. Returns whether it was adopted, or undefined if no runs are left.
   */
  *#try(candidate: ShrinkCase): Steps<boolean | undefined> {
    const first = yield* this.#run(candidate)
    if (first?.fingerprint !== this.#options.fingerprint) return first === undefined ? undefined : false
    const second = yield* this.#run(candidate)
    if (second === undefined) return undefined
    if (second.fingerprint !== first.fingerprint || second.traceHash !== first.traceHash) {
      this.#flaky++
      return false
    }
    this.#best = candidate
    this.#hash = first.traceHash
    return true
  }

  *#run(candidate: ShrinkCase): Steps<ShrinkRun | undefined> {
    if (this.#runs >= this.#maxRuns) return undefined
    this.#runs++
    return yield candidate
  }
}

function withNodes(failing: ShrinkCase, nodes: number): ShrinkCase {
  return {
    ...failing,
    nodes,
    schedule: failing.schedule.map((fault) => withoutNodesFrom(fault, nodes)).filter((fault) => fault !== undefined),
  }
}
