import { deriveSeed, Rng } from 'hearsay-common'
import { binomial } from './binomial.ts'
import { BlockKernels, merge } from './block-kernels.ts'
import { safePoissonMean, PoissonLoad } from './occupancy.ts'
import { type SpreadOptions, resolveSpreadOptions, type ResolvedSpreadOptions } from './options.ts'
import { SpreadRecorder, type SpreadResult } from './result.ts'

/**
 * The `blocks` engine: stores one bit per node, and processes each round in cache-sized blocks.
 *
 * It never visits individual nodes. Successful pulls are sampled as Bernoulli bits, 32 at a time. Pushes are modeled as
 * balls thrown into bins. The results have the same distribution as those of the `contacts` engine, but the two engines
 * differ for a given seed.
 *
 * @throws RangeError unless the stop rule is `all-informed`, incoming calls are unlimited and there are at most 2^30
 *   nodes.
 */
export function spreadByBlocks(options: SpreadOptions): SpreadResult {
  const resolved = resolveSpreadOptions(options)
  if (!isBlockable(resolved))
    throw new RangeError('the "blocks" engine does not support these options; use the "contacts" engine')
  return new BlockRun(resolved).run()
}

/** The largest population that this engine supports: 2^30 nodes, which take 128 MiB. */
const MAX_NODES = 0x40000000
/** The number of words in a block. A block takes 16 KiB, which is half of a typical L1 cache. */
const BLOCK_WORDS = 4096
const BLOCK_NODES = BLOCK_WORDS * 32
/**
 * The threshold that selects the sampling method. If the probability of reaching a node is at least this value, a round
 * samples all nodes at once. Otherwise, it picks the reached nodes one by one.
 */
const DENSE = 1 / 8
/** The maximum number of binary digits after the point, for a double in the range [1/32, 1). */
const DIGITS = 58
const STREAM = 0x626c6f63

function isBlockable({ stop, maxIncomingCalls, nodes }: ResolvedSpreadOptions): boolean {
  return stop.kind === 'all-informed' && maxIncomingCalls === Number.POSITIVE_INFINITY && nodes <= MAX_NODES
}

/** The probabilities for one round. All blocks share them. */
interface Round {
  /** The probability that one pull gets a response. */
  readonly answer: number
  /** The probability that a caller gets at least one response. */
  readonly pull: number
  /** The parameters for sampling all nodes at once. Undefined if the round reaches only a few nodes. */
  readonly dense: Dense | undefined
}

interface Dense {
  /**
   * The Poisson distribution of pushes per node. If a sample has more pushes than were actually sent, it must be
   * redrawn. The mean is set slightly low, so that redraws are less likely.
   */
  readonly pushes: PoissonLoad
  /** The probability that a node gets a response or a push. */
  readonly reached: number
  readonly digits: Int32Array
}

class BlockRun {
  readonly #options: ResolvedSpreadOptions
  readonly #record: SpreadRecorder
  readonly #random: () => number
  readonly #kernels: BlockKernels
  /** One bit for each node that started out uninformed. The bit is set once the node is informed. */
  readonly #bits: Int32Array
  readonly #outside: number
  readonly #scratch: Int32Array = new Int32Array(BLOCK_WORDS)
  /** The number of informed nodes in each block. */
  readonly #known: Int32Array
  #informed: number

  constructor(options: ResolvedSpreadOptions) {
    const rng = new Rng(deriveSeed(options.seed, STREAM))
    this.#options = options
    this.#random = () => rng.next()
    this.#kernels = new BlockKernels(Int32Array.from({ length: 4 }, () => rng.next()))
    this.#outside = options.nodes - options.informed
    this.#bits = new Int32Array(Math.ceil(this.#outside / 32))
    if (this.#outside % 32 !== 0) this.#bits[this.#bits.length - 1] = -1 << (this.#outside % 32)
    this.#known = new Int32Array(Math.ceil(this.#outside / BLOCK_NODES))
    this.#informed = options.informed
    this.#record = new SpreadRecorder(options.nodes, options.informed)
  }

  run(): SpreadResult {
    while (this.#informed < this.#options.nodes && this.#record.rounds < this.#options.maxRounds) this.#round()
    return this.#record.result()
  }

  #round(): void {
    const { nodes, fanout, loss, mode } = this.#options
    const round = this.#probabilities()
    const pushes = mode === 'pull' ? 0 : this.#informed * fanout
    this.#record.pushes += pushes
    if (mode !== 'push') this.#record.pulls += (nodes - this.#informed) * fanout
    let left = binomial(this.#random, pushes, ((1 - loss) * this.#outside) / (nodes - 1))
    let nodesLeft = this.#outside
    for (let block = 0; block < this.#known.length; block++) {
      const size = Math.min(BLOCK_NODES, nodesLeft)
      const balls = binomial(this.#random, left, size / nodesLeft)
      this.#block(round, block, size, balls)
      left -= balls
      nodesLeft -= size
    }
    this.#record.round(this.#informed)
  }

  /** Computes the probabilities of the current round. */
  #probabilities(): Round {
    const { nodes, fanout, loss, mode } = this.#options
    const answer = mode === 'push' ? 0 : ((1 - loss) * this.#informed) / (nodes - 1)
    const load = mode === 'pull' ? 0 : ((1 - loss) * this.#informed * fanout) / (nodes - 1)
    const pull = probabilityOfAny(answer, fanout)
    return { answer, pull, dense: Math.max(pull, load) < DENSE ? undefined : this.#dense(pull, load) }
  }

  #dense(pull: number, load: number): Dense {
    const size = Math.min(BLOCK_NODES, this.#outside)
    const pushes = new PoissonLoad(safePoissonMean(load * size) / size)
    const reached = pull + (1 - pull) * pushes.hitProbability
    return { pushes, reached, digits: digitsOf(reached) }
  }

  #block(round: Round, block: number, size: number, balls: number): void {
    const known = this.#known[block] as number
    if (known === size) return
    const target = { from: block * BLOCK_WORDS, words: (size + 31) >>> 5, size, balls, known }
    const fresh =
      round.dense === undefined ? this.#fewReached(round, target) : this.#manyReached(round, round.dense, target)
    this.#known[block] = known + fresh
    this.#informed += fresh
  }

  /** Samples a block in which few nodes get a response or a push. Picks those nodes one by one. */
  #fewReached({ pull, answer }: Round, { from, words, size, balls }: Target): number {
    const pulled = this.#scatter(from, words, size, binomial(this.#random, size, pull))
    this.#record.responses += this.#responsesTo(pulled, answer)
    return pulled + this.#kernels.throwAt(this.#bits, from, size, balls)
  }

  /**
   * Simulates the pull responses in a block: marks `count` distinct random nodes as informed. Returns how many of those
   * nodes were uninformed before.
   */
  #scatter(from: number, words: number, size: number, count: number): number {
    if (count === 0) return 0
    this.#scratch.fill(0, 0, words)
    for (let left = count; left > 0; ) left -= this.#kernels.throwAt(this.#scratch, 0, size, left)
    return merge(this.#bits, from, this.#scratch, words)
  }

  /**
   * Samples the outcome for a block of nodes when many of them get a response or a push. Uses the same method as
   * `distinctHits`.
   */
  #manyReached({ pull, answer }: Round, { pushes, reached, digits }: Dense, target: Target): number {
    const { from, words, size, balls, known } = target
    for (;;) {
      const fresh = this.#kernels.sampleBits(this.#scratch, this.#bits, from, from + words, digits)
      const hit = binomial(this.#random, fresh, pushes.hitProbability / reached)
      const thrown = pushes.ballsIn(this.#random, hit + binomial(this.#random, known, pushes.hitProbability))
      if (thrown > balls) continue
      const pulled = fresh - hit + binomial(this.#random, hit, pull)
      this.#record.responses += this.#responsesTo(pulled, answer)
      merge(this.#bits, from, this.#scratch, words)
      return fresh + this.#kernels.throwAt(this.#bits, from, size, balls - thrown)
    }
  }

  /**
   * Draws the total number of responses to a group of callers. `pulled` is the number of callers. Each caller receives
   * at least one response.
   */
  #responsesTo(pulled: number, answer: number): number {
    const { fanout } = this.#options
    let responses = pulled
    let waiting = pulled
    // After a caller's first response, each of its later calls succeeds independently.
    for (let call = 1; call < fanout && waiting > 0; call++) {
      const first = binomial(this.#random, waiting, answer / probabilityOfAny(answer, fanout - call + 1))
      waiting -= first
      responses += binomial(this.#random, first * (fanout - call), answer)
    }
    return responses
  }
}

/** A block, and the pushes that it receives. */
interface Target {
  readonly from: number
  readonly words: number
  readonly size: number
  /** The number of pushes sent to nodes in the block. This includes pushes to nodes that were already informed. */
  readonly balls: number
  readonly known: number
}

/**
 * Returns the binary digits of a probability in [1/32, 1), most significant first. Each digit is a mask: 0 or -1.
 * Trailing zeros are omitted.
 */
function digitsOf(probability: number): Int32Array {
  const digits = new Int32Array(DIGITS)
  let left = probability
  let used = 0
  for (let j = 0; j < DIGITS; j++) {
    left *= 2
    if (left < 1) continue
    digits[j] = -1
    left -= 1
    used = j + 1
  }
  return digits.subarray(0, used)
}

/** Returns the probability that at least one of several independent tries succeeds. */
function probabilityOfAny(probability: number, tries: number): number {
  let none = 1
  for (let i = 0; i < tries; i++) none *= 1 - probability
  return tries === 1 ? probability : 1 - none
}
