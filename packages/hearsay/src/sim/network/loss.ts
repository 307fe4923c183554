import { formatValue, ln, object, positive, probability, randomFloat } from 'hearsay-common'
import { KeyedRandom } from './keyed-random.ts'

/**
 * Bursty packet loss in the Gilbert-Elliott model: each link switches at random between a good and a bad state with
 * different loss rates (Gilbert, BSTJ 39, 1960; Elliott, BSTJ 42, 1963).
 */
export interface BurstLoss {
  readonly kind: 'bursts'
  /** The mean time in the good state, in milliseconds. */
  readonly goodMs: number
  /** The mean time in the bad state, in milliseconds. */
  readonly badMs: number
  /** The loss probability in the good state. Default: 0, as in Gilbert's model. */
  readonly goodLoss?: number
  /** The loss probability while the link is in the bad state. Default: 1. */
  readonly badLoss?: number
}

/** A packet loss model. It is either an independent loss probability per datagram or a {@link BurstLoss}. */
export type Loss = number | BurstLoss

/** Returns the loss probability of a link at a tick. */
export type LossSampler = (from: number, to: number, tick: number) => number

/** Creates a sampler for a loss model. If the model is invalid, throws a RangeError that identifies the field. */
export function lossSampler(loss: Loss, seed: number, field = 'loss'): LossSampler {
  if (typeof loss !== 'number') return bursts(loss, seed, field)
  const rate = probability(loss, field)
  return () => rate
}

/**
 * Loss bursts are generated separately for each window of time. A window lasts this many cycles of `goodMs + badMs`.
 */
const CYCLES_PER_WINDOW = 32
const TICKS_PER_MS = 1000

function bursts(loss: BurstLoss, seed: number, field: string): LossSampler {
  const { kind } = object(loss, field)
  if (kind !== 'bursts') throw new RangeError(`${field}.kind: unknown loss kind ${formatValue(kind)}`)
  const goodTicks = positive(loss.goodMs, `${field}.goodMs`) * TICKS_PER_MS
  const badTicks = positive(loss.badMs, `${field}.badMs`) * TICKS_PER_MS
  const goodLoss = probability(loss.goodLoss ?? 0, `${field}.goodLoss`)
  const badLoss = probability(loss.badLoss ?? 1, `${field}.badLoss`)
  const keyed = new KeyedRandom(seed)
  const windowTicks = Math.ceil((goodTicks + badTicks) * CYCLES_PER_WINDOW)
  const badShare = badTicks / (goodTicks + badTicks)
  return (from, to, tick) => {
    const window = Math.floor(tick / windowTicks)
    keyed.select(from, to, window, 0)
    const random = keyed.purpose(0)
    let isBad = randomFloat(random) < badShare
    let left = tick - window * windowTicks
    for (;;) {
      left -= -ln((random() + 0.5) / 0x100000000) * (isBad ? badTicks : goodTicks)
      if (left < 0) return isBad ? badLoss : goodLoss
      isBad = !isBad
    }
  }
}
