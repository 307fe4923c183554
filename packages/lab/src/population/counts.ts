import { deriveSeed, Rng } from 'hearsay-common'
import { binomial } from './binomial.ts'
import { distinctHits } from './occupancy.ts'
import { type SpreadOptions, type StopRule, resolveSpreadOptions, type ResolvedSpreadOptions } from './options.ts'
import { SpreadRecorder, type SpreadResult } from './result.ts'

/** Returns whether the `counts` engine supports these options. */
export function isCountable(options: SpreadOptions): boolean {
  const { mode, fanout, stop, maxIncomingCalls } = resolveSpreadOptions(options)
  if (maxIncomingCalls !== Number.POSITIVE_INFINITY || stop.kind === 'median-counter') return false
  if (stop.kind === 'all-informed') return true
  return mode === 'push' && (fanout === 1 || stop.kind.startsWith('blind'))
}

/**
 * The `counts` engine: tracks how many nodes are informed, not which ones. Each round needs only a few binomial
 * samples, regardless of the population size. The results have the same distribution as those of the `contacts` engine,
 * but the same seed gives a different result.
 *
 * @throws RangeError if {@link isCountable} is false.
 */
export function spreadByCounts(options: SpreadOptions): SpreadResult {
  if (!isCountable(options))
    throw new RangeError('the "counts" engine does not support these options; use the "contacts" engine')
  return new CountChain(resolveSpreadOptions(options)).run()
}

const STREAM = 0x636f756e

class CountChain {
  readonly #options: ResolvedSpreadOptions
  readonly #record: SpreadRecorder
  readonly #random: () => number
  #informed: number
  /** The number of active nodes for each value of the stop counter. The index is the counter value. */
  #activeByCounter: number[]

  constructor(options: ResolvedSpreadOptions) {
    const rng = new Rng(deriveSeed(options.seed, STREAM))
    this.#options = options
    this.#random = () => rng.next()
    this.#informed = options.informed
    this.#activeByCounter = [options.informed]
    this.#record = new SpreadRecorder(options.nodes, options.informed)
  }

  run(): SpreadResult {
    while (!this.#isOver()) this.#round()
    return this.#record.result()
  }

  #isOver(): boolean {
    const { stop, nodes, maxRounds } = this.#options
    const isDone =
      stop.kind === 'all-informed' ? this.#informed === nodes : this.#activeByCounter.every((count) => count === 0)
    return isDone || this.#record.rounds >= maxRounds
  }

  #round(): void {
    const { mode, nodes } = this.#options
    const pulled = mode === 'push' ? 0 : this.#pull()
    const uninformed = nodes - this.#informed - pulled
    const pushed = mode === 'pull' ? 0 : this.#push(uninformed)
    this.#informed += pulled + pushed
    this.#activeByCounter[0] = (this.#activeByCounter[0] ?? 0) + pulled + pushed
    this.#record.round(this.#informed)
  }

  /** Simulates a pull by each uninformed node. A node that calls several peers may get several responses. */
  #pull(): number {
    const { nodes, fanout, loss } = this.#options
    const asking = nodes - this.#informed
    const probability = ((1 - loss) * this.#informed) / (nodes - 1)
    let answered = 0
    let unanswered = asking
    for (let call = 0; call < fanout; call++) {
      // Each call succeeds independently of the caller's other calls.
      const again = binomial(this.#random, answered, probability)
      const first = binomial(this.#random, unanswered, probability)
      this.#record.responses += again + first
      answered += first
      unanswered -= first
    }
    this.#record.pulls += asking * fanout
    return answered
  }

  /** @param uninformed - The number of nodes that are still uninformed. Pushes to other nodes have no effect. */
  #push(uninformed: number): number {
    const { nodes, fanout, loss } = this.#options
    const useful = ((1 - loss) * uninformed) / (nodes - 1)
    const next: number[] = []
    let landed = 0
    this.#activeByCounter.forEach((activeCount, counter) => {
      this.#record.pushes += activeCount * fanout
      const hits = binomial(this.#random, activeCount * fanout, useful)
      landed += hits
      this.#age(next, { activeCount, counter, hits, useless: 1 - loss - useful })
    })
    this.#activeByCounter = next
    return distinctHits(this.#random, landed, uninformed)
  }

  #age(next: number[], { activeCount, counter, hits, useless }: Cohort): void {
    const { stop, loss } = this.#options
    const isFeedback = stop.kind.startsWith('feedback')
    const counted = isFeedback ? binomial(this.#random, activeCount - hits, useless / (useless + loss)) : activeCount
    const move = (count: number, to: number): void => {
      if (to < limitOf(stop)) next[to] = (next[to] ?? 0) + count
    }
    if (stop.kind === 'feedback-counter') {
      move(hits, 0)
      move(activeCount - hits - counted, counter)
    } else if (stop.kind !== 'blind-counter') {
      return move(activeCount - binomial(this.#random, counted, coinOf(stop)), counter)
    }
    move(counted, counter + 1)
    for (let i = 0; i < next.length; i++) next[i] ??= 0
  }
}

/** A group of active nodes whose stop counters are equal, and the outcome of their calls. */
interface Cohort {
  readonly activeCount: number
  readonly counter: number
  /** Calls that reached an uninformed node. */
  readonly hits: number
  /** The probability that a call reaches an informed node. */
  readonly useless: number
}

function limitOf(stop: StopRule): number {
  return stop.kind.endsWith('counter') && 'k' in stop ? stop.k : Number.POSITIVE_INFINITY
}

function coinOf(stop: StopRule): number {
  return stop.kind.endsWith('coin') && 'k' in stop ? 1 / stop.k : 0
}
