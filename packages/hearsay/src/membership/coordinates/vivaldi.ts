import { randomFloat } from 'hearsay-common'
import {
  euclideanDistance,
  type Coordinate,
  distance,
  ERROR_MAX,
  HEIGHT_MIN,
  isValidCoordinate,
  origin,
  rawDistance,
} from './coordinate.ts'

/** How strongly one measurement affects the node's coordinate and error estimate (Dabek et al., section 3.5). */
const GAIN = 0.25
/**
 * How many measurements are averaged to compute the adjustment term (Lee et al., section VI). Serf uses the same
 * number.
 */
const WINDOW = 20
/**
 * Controls the gravity that pulls coordinates toward the origin (Ledlie, Gardner and Seltzer, section 7.2). Higher
 * values mean weaker gravity. Serf uses the same value.
 */
const GRAVITY_RHO = 150
/**
 * The maximum distance that one measurement can move this node's coordinate toward a peer, in seconds. Without the
 * limit, one false coordinate could cause an error that takes hours to correct.
 */
const MAX_STEP_S = 0.25
/** Lengths below this, in seconds, count as zero. */
const ZERO = 1e-6

/** A mutable coordinate. */
type Draft = { -readonly [K in keyof Coordinate]: K extends 'vec' ? number[] : number }

/**
 * Maintains one node's network coordinate. Each measured round trip moves the node toward or away from the peer, like a
 * spring. Source: Dabek, Cox, Kaashoek and Morris, "Vivaldi: A Decentralized Network Coordinate System", SIGCOMM 2004,
 * with Serf's additions (see README.md).
 */
export class Vivaldi {
  readonly #random: () => number
  readonly #origin: Coordinate
  /** Recent differences between measured and estimated round-trip times, in seconds. */
  readonly #residuals = new Float64Array(WINDOW)
  #coordinate: Coordinate
  #updates = 0
  #resets = 0

  /**
   * @param random - Returns a random uint32.
   * @param coordinate - The initial coordinate.
   */
  constructor(random: () => number, coordinate: Coordinate = origin()) {
    this.#random = random
    this.#coordinate = coordinate
    this.#origin = origin(coordinate.vec.length)
  }

  /** The current coordinate. The returned object is never mutated. */
  get coordinate(): Coordinate {
    return this.#coordinate
  }

  /** The number of measurements applied. */
  get updates(): number {
    return this.#updates
  }

  /** How many times the coordinate was reset because an update made it invalid. */
  get resets(): number {
    return this.#resets
  }

  /**
   * Updates this node's coordinate, using a peer's coordinate and the round-trip time to that peer. `rtt` is in
   * seconds.
   */
  update(other: Coordinate, rtt: number): void {
    const own: Draft = { ...this.#coordinate, vec: [...this.#coordinate.vec] }
    this.#approach(own, other, Math.max(rtt, ZERO))
    this.#adjust(own, other, rtt)
    const gravity = distance(this.#origin, own) / GRAVITY_RHO
    this.#push(own, -gravity * gravity, this.#origin) // gravity keeps the whole system from drifting
    const isUsable = isValidCoordinate(own, own.vec.length)
    this.#coordinate = isUsable ? own : this.#origin
    if (!isUsable) this.#resets++
  }

  #approach(own: Draft, other: Coordinate, rtt: number): void {
    const estimate = distance(own, other)
    const weight = own.error / Math.max(own.error + other.error, ZERO)
    const relativeError = Math.abs(estimate - rtt) / rtt
    own.error = Math.min(GAIN * weight * relativeError + own.error * (1 - GAIN * weight), ERROR_MAX)
    this.#push(own, Math.max(GAIN * weight * (rtt - estimate), -MAX_STEP_S), other)
  }

  #adjust(own: Draft, other: Coordinate, rtt: number): void {
    this.#residuals[this.#updates++ % WINDOW] = rtt - rawDistance(own, other)
    let sum = 0
    for (const residual of this.#residuals) sum += residual
    own.adjustment = sum / (2 * WINDOW) // the peer contributes the other half
  }

  /**
   * Applies a force to this node's coordinate. A positive force moves it away from the other coordinate, and a negative
   * force moves it closer.
   */
  #push(own: Draft, force: number, from: Coordinate): void {
    const length = euclideanDistance(own.vec, from.vec)
    if (length <= ZERO) return this.#pushRandomly(own, force)
    for (let i = 0; i < own.vec.length; i++) {
      const position = own.vec[i] as number
      own.vec[i] = position + ((position - (from.vec[i] as number)) / length) * force
    }
    own.height = Math.max(((own.height + from.height) * force) / length + own.height, HEIGHT_MIN)
  }

  /** Moves the coordinate in a random direction, to separate two nodes at the same position. */
  #pushRandomly(own: Draft, force: number): void {
    const direction = own.vec.map(() => randomFloat(this.#random) - 0.5)
    const length = Math.max(euclideanDistance(direction, this.#origin.vec), ZERO)
    for (const [i, component] of direction.entries()) own.vec[i] = (own.vec[i] as number) + (component / length) * force
  }
}
