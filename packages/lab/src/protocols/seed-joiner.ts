import type { Env, Layer, PeerId } from 'hearsay/core'
import type { Membership, Serf } from 'hearsay/unstable'

/** The range of the delay between attempts, in milliseconds. Each delay is sampled uniformly. */
export type DelayRange = readonly [min: number, max: number]

/** A node's seeds, and the delays between its join attempts. */
export interface SeedJoinOptions {
  /** Well-known peers, which may include this node. */
  readonly seeds: readonly PeerId[]
  /** The delay between join attempts while the node knows no other live member. */
  readonly alone: DelayRange
  /**
   * The delay between join attempts after the node has found another live member. If omitted, the attempts stop as soon
   * as a member is found.
   */
  readonly later?: DelayRange
}

/**
 * Periodically joins every seed that is not a known live member, so that separate clusters merge. In the simulator,
 * this layer replaces the production rejoin logic.
 */
export class SeedJoiner implements Layer {
  readonly #env: Env
  readonly #membership: Membership
  readonly #serf: Pick<Serf, 'join'>
  readonly #joining: SeedJoinOptions
  /** The seeds other than this node. */
  readonly #others: readonly PeerId[]
  readonly #nameOf: (peer: PeerId) => string

  /** @param nameOf - Returns the member name of a seed. */
  constructor(
    env: Env,
    membership: Membership,
    serf: Pick<Serf, 'join'>,
    joining: SeedJoinOptions,
    nameOf: (peer: PeerId) => string,
  ) {
    this.#env = env
    this.#membership = membership
    this.#serf = serf
    this.#joining = joining
    this.#others = joining.seeds.filter((seed) => seed !== env.self)
    this.#nameOf = nameOf
  }

  /** Starts joining. If this node is the only seed, it just waits for others to join it. */
  start(): void {
    if (this.#others.length > 0) this.onTimer()
  }

  onTimer(): void {
    const { alone, later } = this.#joining
    const delay = this.#membership.liveCount <= 1 ? alone : later
    if (delay === undefined) return
    for (const seed of this.#others) if (!this.#isLive(seed)) this.#serf.join(seed)
    const [min, max] = delay
    this.#env.setTimer(min + (max - min) * (this.#env.random() / 0x100000000), 0, 0)
  }

  onMessage(): void {}
  onEvent(): void {}

  #isLive(seed: PeerId): boolean {
    const state = this.#membership.find(this.#nameOf(seed))?.state
    return state === 'alive' || state === 'suspect'
  }
}
