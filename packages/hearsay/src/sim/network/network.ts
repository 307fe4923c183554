import { atLeast, deriveSeed, integer, object, positive, probability, randomFloat } from 'hearsay-common'
import type { Channel, PeerId } from '../../core/env.ts'
import { type Bandwidth, Interfaces } from './interfaces.ts'
import { KeyedRandom } from './keyed-random.ts'
import { type Latency, type LatencySampler, latencySampler } from './latency.ts'
import { type Loss, type LossSampler, lossSampler } from './loss.ts'
import { between, oneWayPartitionRule, type NetworkRule, partitionRule } from './rule.ts'

/** The behavior of the simulated network in the absence of faults. */
export interface NetworkOptions {
  /** The one-way latency. Default: uniform from 0.5 to 1.5 ms, as within one data center. */
  readonly latency?: Latency
  /**
   * Delays each message by a uniform random time of up to this many milliseconds, which can reorder messages. Default:
   * 0.
   */
  readonly jitterMs?: number
  /** The packet loss model. For streams, a loss causes a retransmission delay. Default: 0. */
  readonly loss?: Loss
  /**
   * The probability that one bit of a datagram is flipped. Streams are never corrupted. If the simulation has no `wire`
   * option, a corrupted datagram is dropped instead. Default: 0.
   */
  readonly corruption?: number
  /** The probability that a datagram arrives twice. Default: 0. */
  readonly duplication?: number
  /** Delays some datagrams so that later ones overtake them. Default: none. */
  readonly reordering?: Reordering
  /** The outbound bandwidth of each node. Default: unlimited. */
  readonly bandwidth?: Bandwidth
  /** The time limit for a whole stream exchange, in milliseconds. Default: 10000, memberlist's LAN value. */
  readonly streamTimeoutMs?: number
  /** How many datagrams a paused or busy node can queue. Further datagrams are dropped. Default: 4096. */
  readonly receiveBuffer?: number
}

/** Reorders datagrams by delaying some of them at random. */
export interface Reordering {
  readonly probability: number
  /** The maximum extra delay, in milliseconds. Delays are uniformly distributed. */
  readonly maxMs: number
}

/** A function that ends a fault. Calling it again does nothing. */
export type Undo = () => void

/**
 * The simulated network: reachability, latency and loss between nodes. Available as `sim.network`.
 *
 * @example
 * const undo = sim.network.partition([0, 1], [2, 3, 4])
 * sim.run(30_000)
 * undo()
 */
export class Network {
  readonly streamTimeoutMs: number
  readonly receiveBuffer: number
  readonly #options: NetworkOptions
  readonly #sample: LatencySampler
  readonly #jitterMs: number
  readonly #corruption: number
  readonly #duplication: number
  readonly #reordering: Reordering
  readonly #interfaces: Interfaces | undefined
  #random: KeyedRandom
  #loss: LossSampler
  #rules: readonly NetworkRule[] = []
  #heals = 0
  #extraLatencyMs = 0
  #lossNow = 0
  #corruptionNow = 0

  /**
   * @param seed - The seed of the network's own random stream.
   * @throws {RangeError} If an option is invalid.
   */
  constructor(options: NetworkOptions, seed: number) {
    const { latency, jitterMs, corruption, duplication, reordering, bandwidth, streamTimeoutMs, receiveBuffer } = {
      ...NETWORK_DEFAULTS,
      ...options,
    }
    this.#options = options
    this.#sample = latencySampler(latency, 'network.latency')
    this.#jitterMs = atLeast(jitterMs, 0, 'network.jitterMs')
    this.#corruption = probability(corruption, 'network.corruption')
    this.#duplication = probability(duplication, 'network.duplication')
    this.#reordering = checkedReordering(reordering)
    this.#interfaces = bandwidth === undefined ? undefined : new Interfaces(bandwidth, 'network.bandwidth')
    this.streamTimeoutMs = positive(streamTimeoutMs, 'network.streamTimeoutMs')
    this.receiveBuffer = integer(receiveBuffer, 0, 'network.receiveBuffer')
    this.#random = new KeyedRandom(seed)
    this.#loss = this.#lossBySeed(seed)
  }

  /** Switches the random stream to another seed. Rules and queues are kept. */
  reseed(seed: number): void {
    this.#random = new KeyedRandom(seed)
    this.#loss = this.#lossBySeed(seed)
  }

  /** Blocks all traffic between two groups, in both directions. */
  partition(groupA: readonly number[], groupB: readonly number[]): Undo {
    return this.addRule(partitionRule(groupA, groupB))
  }

  /** Blocks traffic from `from` to `to`, but not in the opposite direction. */
  partitionOneWay(from: readonly number[], to: readonly number[]): Undo {
    return this.addRule(oneWayPartitionRule(from, to))
  }

  /**
   * Adds packet loss to the links from the `from` nodes to the `to` nodes. `loss` is a probability. An omitted list
   * means all nodes.
   */
  addLoss(loss: number, from?: readonly number[], to?: readonly number[]): Undo {
    return this.addRule(between(from, to, { loss: probability(loss, 'loss') }))
  }

  /** Adds latency on the links from `from` to `to`. Both lists default to all nodes. */
  addLatency(latencyMs: number, from?: readonly number[], to?: readonly number[]): Undo {
    return this.addRule(between(from, to, { latencyMs: atLeast(latencyMs, 0, 'latencyMs') }))
  }

  /**
   * Corrupts packets with the given probability. Applies to packets that a node in `from` sends to a node in `to`. An
   * omitted list means all nodes.
   */
  addCorruption(corruption: number, from?: readonly number[], to?: readonly number[]): Undo {
    return this.addRule(between(from, to, { corruption: probability(corruption, 'corruption') }))
  }

  /** Adds a custom rule. */
  addRule(rule: NetworkRule): Undo {
    const own: NetworkRule = (from, to, channel) => rule(from, to, channel) // wrapped, because the same rule may be added twice
    this.#rules = [...this.#rules, own]
    return () => {
      this.#rules = this.#rules.filter((other) => other !== own)
    }
  }

  /** How many times {@link heal} has been called. A recurring fault stops when this number changes. */
  get heals(): number {
    return this.#heals
  }

  /** Removes all rules, so that the network again behaves as its options specify. */
  heal(): void {
    this.#rules = []
    this.#heals++
  }

  /** Returns whether a rule currently blocks all traffic from `from` to `to`. */
  isBlocked(from: PeerId, to: PeerId, channel: Channel): boolean {
    return this.#rules.length > 0 && !this.#applyRules(from, to, channel, 0)
  }

  /**
   * Samples the delay of a datagram. Subsequent calls to {@link duplicateDelay} and {@link corruptionRandom} refer to
   * the same datagram.
   *
   * @param ordinal - The datagram's position among the sender's messages in this tick.
   * @returns Milliseconds until it arrives, or -1 if it is lost.
   */
  datagramDelay(from: PeerId, to: PeerId, tick: number, ordinal: number): number {
    if (!this.#applyRules(from, to, 'datagram', tick)) return -1
    this.#random.select(from, to, tick, ordinal)
    if (this.#lossNow > 0 && randomFloat(this.#random.purpose(LOSS)) < this.#lossNow) return -1
    return this.#delay(from, to, LATENCY, JITTER) + this.#reorderingDelay()
  }

  /**
   * Queues a message on its sender's network interface. Call it once per message, even if the network will lose the
   * message.
   *
   * @returns The sending delay in milliseconds. For a datagram, -1 means that the queue is full.
   */
  sendingDelay(from: PeerId, tick: number, size: number, channel: Channel): number {
    if (this.#interfaces === undefined) return 0
    const ticks = this.#interfaces.send(from, tick, size, channel === 'datagram')
    return ticks < 0 ? -1 : ticks / TICKS_PER_MS
  }

  /**
   * Randomly decides whether to corrupt one copy of the current datagram. `copy` selects the original (`first`) or the
   * duplicate (`second`).
   *
   * @returns A random number generator for choosing the bit to flip, or undefined if the copy is intact.
   */
  corruptionRandom(copy: 'first' | 'second'): (() => number) | undefined {
    if (this.#corruptionNow === 0) return undefined
    const [odds, bit] = copy === 'first' ? FIRST_CORRUPTION : SECOND_CORRUPTION
    return randomFloat(this.#random.purpose(odds)) < this.#corruptionNow ? this.#random.purpose(bit) : undefined
  }

  /**
   * Returns the delay of the current datagram's duplicate, in milliseconds. Returns -1 if the datagram is not
   * duplicated.
   */
  duplicateDelay(from: PeerId, to: PeerId): number {
    if (this.#duplication === 0 || randomFloat(this.#random.purpose(DUPLICATION)) >= this.#duplication) return -1
    return this.#delay(from, to, SECOND_LATENCY, SECOND_JITTER)
  }

  /**
   * Returns the delay of one transfer over a stream, in milliseconds. Each lost packet adds a retransmission timeout.
   * The timeout doubles with every loss.
   */
  streamDelay(from: PeerId, to: PeerId, tick: number, ordinal: number): number {
    this.#applyRules(from, to, 'stream', tick)
    this.#random.select(from, to, tick, ordinal)
    const loss = this.#random.purpose(LOSS)
    let retransmissionMs = 0
    for (let wait = RETRANSMIT_MS; wait < this.streamTimeoutMs && randomFloat(loss) < this.#lossNow; wait *= 2) {
      retransmissionMs += wait
    }
    return retransmissionMs + this.#delay(from, to, LATENCY, JITTER)
  }

  #delay(from: PeerId, to: PeerId, latency: number, jitter: number): number {
    const ms = Math.max(0, this.#sample(from, to, this.#random.purpose(latency)) + this.#extraLatencyMs)
    return this.#jitterMs === 0 ? ms : ms + this.#jitterMs * randomFloat(this.#random.purpose(jitter))
  }

  #reorderingDelay(): number {
    const { probability: odds, maxMs } = this.#reordering
    if (odds === 0 || randomFloat(this.#random.purpose(REORDERING)) >= odds) return 0
    return maxMs * randomFloat(this.#random.purpose(REORDERING_DELAY))
  }

  #lossBySeed(seed: number): LossSampler {
    return lossSampler(this.#options.loss ?? NETWORK_DEFAULTS.loss, deriveSeed(seed, BURSTS), 'network.loss')
  }

  /**
   * Applies the rules to a message, and returns false if a rule drops it. Stores the loss, corruption and extra latency
   * in fields, to avoid allocating a result object.
   */
  #applyRules(from: PeerId, to: PeerId, channel: Channel, tick: number): boolean {
    this.#lossNow = this.#loss(from, to, tick)
    this.#corruptionNow = this.#corruption
    this.#extraLatencyMs = 0
    for (const rule of this.#rules) {
      const verdict = rule(from, to, channel)
      if (verdict === 'drop') return false
      if (verdict === 'pass') continue
      this.#lossNow = either(this.#lossNow, verdict.loss ?? 0)
      this.#corruptionNow = either(this.#corruptionNow, verdict.corruption ?? 0)
      this.#extraLatencyMs += verdict.latencyMs ?? 0
    }
    return true
  }
}

/** The default {@link NetworkOptions}. */
export const NETWORK_DEFAULTS: NetworkOptions & Required<Omit<NetworkOptions, 'bandwidth'>> = {
  latency: { kind: 'uniform', minMs: 0.5, maxMs: 1.5 },
  jitterMs: 0,
  loss: 0,
  corruption: 0,
  duplication: 0,
  reordering: { probability: 0, maxMs: 0 },
  streamTimeoutMs: 10_000,
  receiveBuffer: 4096,
}

/** Linux's minimum retransmission timeout (`TCP_RTO_MIN`). */
export const RETRANSMIT_MS = 200

const TICKS_PER_MS = 1000
const LOSS = 0
const LATENCY = 1
const JITTER = 2
const DUPLICATION = 3
const SECOND_LATENCY = 4
const SECOND_JITTER = 5
const REORDERING = 6
const REORDERING_DELAY = 7
/** Passed to `deriveSeed` with the network's seed, to get a separate seed for burst loss. */
const BURSTS = 8
/**
 * The ids of two random sequences. The first decides whether a datagram is corrupted, and the second selects the bit to
 * flip.
 */
const FIRST_CORRUPTION = [9, 10] as const
const SECOND_CORRUPTION = [11, 12] as const

/** Returns the probability that at least one of two independent events occurs. */
function either(a: number, b: number): number {
  return 1 - (1 - a) * (1 - b)
}

function checkedReordering(reordering: Reordering): Reordering {
  object(reordering, 'network.reordering')
  probability(reordering.probability, 'network.reordering.probability')
  atLeast(reordering.maxMs, 0, 'network.reordering.maxMs')
  return reordering
}
