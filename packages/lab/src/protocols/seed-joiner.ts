import type { Env, Layer, PeerId } from 'hearsay/core'
import type { Membership, Serf } from 'hearsay/unstable'

/** The range of the delay between attempts, in milliseconds. Each delay is sampled uniformly. */
export type DelayRange = readonly [min: number, max: number]

/** The seeds of a node and its retry delays. */
export interface SeedJoinOptions {
  /** Well-known peers, which may include this node. */
  readonly seeds: readonly PeerId[]
  /** The delay between join attempts while the node knows no other live member. */
  readonly alone: DelayRange
  /** The delay between join attempts once the node knows another live member. If omitted, the attempts stop. */
  readonly later?: DelayRange
}

/**
 * Periodically joins each seed that this node does not list as a live member, so that separate clusters merge. The
 * simulator uses this layer in place of a real node's rejoin logic.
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
