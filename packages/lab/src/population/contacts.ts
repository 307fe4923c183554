import { deriveSeed, randomFloat, randomInt, Rng } from 'hearsay-common'
import { type SpreadOptions, resolveSpreadOptions, type ResolvedSpreadOptions } from './options.ts'
import { PeerBatchSampler } from './peer-batch-sampler.ts'
import { Population, type StopPolicy } from './population.ts'
import { SpreadRecorder, type SpreadResult } from './result.ts'
import { createStopPolicy } from './stop-policy.ts'

/**
 * The `contacts` engine: simulates every call. It supports all stop rules, and is the reference for the other engines.
 * A call's effect depends on what both nodes knew at the start of the round.
 *
 * @throws RangeError for more than 2^21 nodes.
 */
export function spreadByContacts(options: SpreadOptions): SpreadResult {
  const resolved = resolveSpreadOptions(options)
  if (resolved.nodes > MAX_NODES)
    throw new RangeError(`the "contacts" engine supports up to ${MAX_NODES} nodes: ${resolved.nodes}`)
  return new ContactRun(resolved).run()
}

/** The largest population that `PeerBatchSampler` supports. */
const MAX_NODES = 0x200000
const STREAM = 0x636f6e74
/** Stored in place of the peer's index when a call fails. */
const LOST = -1

class ContactRun {
  readonly #options: ResolvedSpreadOptions
  readonly #population: Population
  readonly #stopPolicy: StopPolicy
  readonly #record: SpreadRecorder
  readonly #random: () => number
  readonly #pushes: boolean
  readonly #pulls: boolean
  readonly #runsUntilAllInformed: boolean
  readonly #sampler: PeerBatchSampler
  /** The nodes that contact a peer in the current round. */
  readonly #callers: Int32Array
  readonly #peers: Int32Array
  #calls = 0

  constructor(options: ResolvedSpreadOptions) {
    const rng = new Rng(deriveSeed(options.seed, STREAM))
    this.#options = options
    this.#random = () => rng.next()
    this.#population = new Population(options.nodes)
    this.#stopPolicy = createStopPolicy(options.stop, options.nodes, this.#random)
    this.#record = new SpreadRecorder(options.nodes, options.informed)
    this.#pushes = options.mode !== 'pull'
    this.#pulls = options.mode !== 'push'
    this.#runsUntilAllInformed = options.stop.kind === 'all-informed'
    this.#sampler = new PeerBatchSampler(Int32Array.from({ length: 4 }, this.#random), options.nodes)
    this.#callers = new Int32Array(options.nodes * options.fanout)
    this.#peers = new Int32Array(options.nodes * options.fanout)
  }

  run(): SpreadResult {
    for (let node = 0; node < this.#options.informed; node++) this.#population.inform(node, 0)
    this.#population.endRound(this.#stopPolicy)
    while (!this.#isOver()) this.#round(this.#record.rounds + 1)
    return this.#record.result()
  }

  #isOver(): boolean {
    const { stop, nodes, maxRounds } = this.#options
    if (this.#population.activeCount === 0 || this.#record.rounds >= maxRounds) return true
    if (stop.kind === 'median-counter' && this.#record.rounds >= stop.cutOff) return true
    return this.#runsUntilAllInformed && this.#population.informed === nodes
  }

  #round(round: number): void {
    this.#sampleCalls(round)
    if (this.#options.maxIncomingCalls === 1) this.#limitIncomingCalls()
    for (let i = 0; i < this.#calls; i++) this.#call(this.#callers[i] as number, this.#peers[i] as number, round)
    this.#population.endRound(this.#stopPolicy)
    this.#record.round(this.#population.informed)
  }

  /**
   * Samples this round's calls. In push mode, the only callers are the nodes that are spreading the rumor. In the other
   * modes, uninformed nodes also make calls.
   */
  #sampleCalls(round: number): void {
    const { fanout, loss } = this.#options
    const population = this.#population
    this.#calls = 0
    const allCall = this.#pulls
    const count = allCall ? population.nodes : population.activeCount
    for (let i = 0; i < count; i++) {
      const caller = allCall ? i : (population.activeNodes[i] as number)
      if (!this.#shouldCall(caller, round)) continue
      for (let call = 0; call < fanout; call++) this.#callers[this.#calls++] = caller
    }
    this.#sampler.sample(this.#callers, this.#peers, this.#calls)
    if (loss > 0) this.#applyLoss()
  }

  /**
   * Returns whether a node makes calls in this round. Under the `all-informed` stop rule, informed nodes do not pull.
   */
  #shouldCall(caller: number, round: number): boolean {
    return this.#pushes || !this.#runsUntilAllInformed || !this.#population.wasInformed(caller, round)
  }

  #applyLoss(): void {
    const { loss } = this.#options
    for (let i = 0; i < this.#calls; i++) if (randomFloat(this.#random) < loss) this.#peers[i] = LOST
  }

  /** Limits each node to one incoming call in this round. The accepted call is chosen at random. */
  #limitIncomingCalls(): void {
    const incoming = new Int32Array(this.#options.nodes)
    const taken = new Int32Array(this.#options.nodes)
    for (let call = 0; call < this.#calls; call++) {
      const peer = this.#peers[call] as number
      if (peer === LOST) continue
      const earlier = incoming[peer] as number
      incoming[peer] = earlier + 1
      const isTaken = earlier === 0 || randomInt(this.#random, earlier + 1) === 0
      if (isTaken && earlier > 0) this.#peers[taken[peer] as number] = LOST
      if (isTaken) taken[peer] = call
      else this.#peers[call] = LOST
    }
  }

  #call(caller: number, peer: number, round: number): void {
    if (this.#pushes && this.#population.isActive(caller)) {
      this.#record.pushes++
      if (peer !== LOST) this.#deliver(caller, peer, round)
    }
    if (!this.#pulls || (this.#runsUntilAllInformed && this.#population.wasInformed(caller, round))) return
    this.#record.pulls++
    if (peer === LOST || !this.#population.isActive(peer)) return
    this.#record.responses++
    this.#deliver(peer, caller, round)
  }

  #deliver(from: number, to: number, round: number): void {
    const isNeeded = !this.#population.wasInformed(to, round)
    this.#stopPolicy.sent(from, to, isNeeded)
    if (isNeeded) this.#population.inform(to, round)
  }
}
