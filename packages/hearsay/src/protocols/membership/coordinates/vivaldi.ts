import { unit } from '../../../base/rng.ts'
import { apart, type Coordinate, distance, ERROR_MAX, HEIGHT_MIN, isSound, origin, rawDistance } from './coordinate.ts'

/** How much of the way a measurement moves a node, and how much it changes its error (Dabek and others, section 3.5). */
const GAIN = 0.25
/** Measurements over which the adjustment is the mean (Lee and others, section VI; the number is Serf's). */
const WINDOW = 20
/** The greater, the weaker the pull to the origin (Ledlie, Gardner, Seltzer, section 7.2; the number is Serf's). */
const GRAVITY_RHO = 150
/** What is shorter, in seconds, counts as nothing. */
const ZERO = 1e-6

/** A coordinate that is not yet anybody else's. */
type Draft = { -readonly [K in keyof Coordinate]: K extends 'vec' ? number[] : number }

/**
 * One node's place among the others: each measured round trip pulls it nearer to whom it has measured, or pushes it away,
 * as a spring would. Dabek, Cox, Kaashoek, Morris, "Vivaldi: A Decentralized Network Coordinate System", SIGCOMM 2004,
 * with Serf's additions: see README.md.
 */
export class Vivaldi {
  readonly #random: () => number
  readonly #origin: Coordinate
  /** By how much the last measurements were above the estimates, in seconds. */
  readonly #gaps = new Float64Array(WINDOW)
  #coordinate: Coordinate
  #updates = 0
  #resets = 0

  /**
   * @param random uint32
   * @param coordinate where the node begins
   */
  constructor(random: () => number, coordinate: Coordinate = origin()) {
    this.#random = random
    this.#coordinate = coordinate
    this.#origin = origin(coordinate.vec.length)
  }

  /** Where the node is now. Never changes itself. */
  get coordinate(): Coordinate {
    return this.#coordinate
  }

  /** Measurements so far. */
  get updates(): number {
    return this.#updates
  }

  /** How often it had to begin anew, because a measurement led nowhere. */
  get resets(): number {
    return this.#resets
  }

  /** @param other where the one was that has answered. @param rtt in seconds */
  update(other: Coordinate, rtt: number): void {
    const own: Draft = { ...this.#coordinate, vec: [...this.#coordinate.vec] }
    this.#approach(own, other, Math.max(rtt, ZERO))
    this.#adjust(own, other, rtt)
    const far = distance(this.#origin, own) / GRAVITY_RHO
    this.#push(own, -far * far, this.#origin) // else all would drift away together
    const isUsable = isSound(own, own.vec.length)
    this.#coordinate = isUsable ? own : this.#origin
    if (!isUsable) this.#resets++
  }

  #approach(own: Draft, other: Coordinate, rtt: number): void {
    const estimate = distance(own, other)
    const weight = own.error / Math.max(own.error + other.error, ZERO)
    const wrong = Math.abs(estimate - rtt) / rtt
    own.error = Math.min(GAIN * weight * wrong + own.error * (1 - GAIN * weight), ERROR_MAX)
    this.#push(own, GAIN * weight * (rtt - estimate), other)
  }

  #adjust(own: Draft, other: Coordinate, rtt: number): void {
    this.#gaps[this.#updates++ % WINDOW] = rtt - rawDistance(own, other)
    let sum = 0
    for (const gap of this.#gaps) sum += gap
    own.adjustment = sum / (2 * WINDOW) // the other side has the other half
  }

  /** Moves the node away from another, or towards it if the force is negative. */
  #push(own: Draft, force: number, from: Coordinate): void {
    const length = apart(own.vec, from.vec)
    if (length <= ZERO) return this.#pushAnywhere(own, force)
    for (let i = 0; i < own.vec.length; i++) {
      const place = own.vec[i] as number
      own.vec[i] = place + ((place - (from.vec[i] as number)) / length) * force
    }
    own.height = Math.max(((own.height + from.height) * force) / length + own.height, HEIGHT_MIN)
  }

  /** Two nodes at one place: all begin there. */
  #pushAnywhere(own: Draft, force: number): void {
    const drawn = own.vec.map(() => unit(this.#random) - 0.5)
    const length = Math.max(apart(drawn, this.#origin.vec), ZERO)
    for (const [i, way] of drawn.entries()) own.vec[i] = (own.vec[i] as number) + (way / length) * force
  }
}
