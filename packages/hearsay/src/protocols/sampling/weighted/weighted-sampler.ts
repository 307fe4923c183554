import { unit } from '../../../base/rng.ts'
import { OptionError } from '../../../base/option-error.ts'
import type { PeerId } from '../../../core/env.ts'
import type { PeerSampler } from '../../../core/ports.ts'

/** How a {@link WeightedSampler} draws. */
export interface WeightedOptions {
  /** The share of draws that pass over the weights, from 0 to 1: they keep the whole connected. Default 0.2, our choice. */
  readonly floor?: number
}

/**
 * Peers drawn by weight out of those that another sampler knows: near ones rather than far ones, those of our zone, those
 * who speak our language. By weight alone a cluster falls into islands, so a share of all draws does not look at it.
 */
export class WeightedSampler implements PeerSampler {
  readonly #source: PeerSampler
  readonly #weightOf: (peer: PeerId) => number
  readonly #random: () => number
  readonly #floor: number

  /**
   * @param weightOf 0 and above; what is no number, or below, counts as 0
   * @param random uint32
   * @throws OptionError
   */
  constructor(
    source: PeerSampler,
    weightOf: (peer: PeerId) => number,
    random: () => number,
    { floor = 0.2 }: WeightedOptions = {},
  ) {
    if (!(floor >= 0 && floor <= 1)) throw new OptionError('weighted', 'floor', floor, 'a number from 0 to 1')
    this.#source = source
    this.#weightOf = weightOf
    this.#random = random
    this.#floor = floor
  }

  get neighbours(): readonly PeerId[] {
    return this.#source.neighbours
  }

  sample(count: number): PeerId[] {
    const peers = this.#source.neighbours.slice()
    const weights = new Array<number>(peers.length)
    for (let i = 0; i < peers.length; i++) weights[i] = positive(this.#weightOf(peers[i] as PeerId))
    const drawn: PeerId[] = []
    while (drawn.length < count && peers.length > 0) {
      const place = this.#draw(weights)
      drawn.push(peers[place] as PeerId)
      if (drawn.length === count) break
      peers.splice(place, 1)
      weights.splice(place, 1)
    }
    return drawn
  }

  /** @returns a place in the list, which is not empty */
  #draw(weights: readonly number[]): number {
    let sum = 0
    for (let i = 0; i < weights.length; i++) sum += weights[i] as number
    const share = unit(this.#random)
    if (sum === 0 || unit(this.#random) < this.#floor) return Math.floor(share * weights.length)
    let left = share * sum
    for (let i = 0; i < weights.length; i++) if ((left -= weights[i] as number) < 0) return i
    return weights.length - 1 // sums of fractions may fall short of the end
  }
}

function positive(weight: number): number {
  return weight > 0 && weight < Number.POSITIVE_INFINITY ? weight : 0
}
