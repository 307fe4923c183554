import { exp, ln } from 'hearsay-common'

/** Writes dy/dt at time t into `out`. */
export type Derivative = (t: number, y: Float64Array, out: Float64Array) => void

/** The range and accuracy of an integration. */
export interface IntegrateOptions {
  /** The start time. */
  readonly from: number
  /** The end time, not before `from`. */
  readonly to: number
  /** The allowed error per step, relative to the value. Defaults to 1e-9. */
  readonly relativeTolerance?: number
  /** The allowed error per step for values near 0. Defaults to 1e-12. */
  readonly absoluteTolerance?: number
  /** Called before each step. Returning `true` ends the integration early. */
  readonly until?: (t: number, y: Float64Array) => boolean
}

/** The state `y` at time `t`. */
export interface OdePoint {
  readonly t: number
  readonly y: Float64Array
}

/**
 * Integrates a system of ordinary differential equations with the adaptive Dormand–Prince 5(4) method ("A family of
 * embedded Runge-Kutta formulae", JCAM 1980).
 *
 * @param start - The state at `options.from`.
 * @returns The initial state, followed by the state after every step.
 * @throws {RangeError} If the time range is reversed or not finite, or if the step size underflows.
 * @example
 * // dy/dt = -y
 * const points = integrate((t, y, out) => out.set(y.map((value) => -value)), [1], { from: 0, to: 1 })
 * points.at(-1)?.y[0] // 0.3679
 */
export function integrate(derivative: Derivative, start: readonly number[], options: IntegrateOptions): OdePoint[] {
  const { from, to } = options
  if (!(from <= to && Number.isFinite(to - from))) {
    throw new RangeError(`the time range must be finite and ascending, not from ${from} to ${to}`)
  }
  return new Integration(derivative, Float64Array.from(start), options).run()
}

/**
 * The Butcher tableau. Row i holds the weights that stage i gives to the earlier slopes. The last row gives the
 * fifth-order solution.
 */
const STAGES: readonly (readonly number[])[] = [
  [],
  [1 / 5],
  [3 / 40, 9 / 40],
  [44 / 45, -56 / 15, 32 / 9],
  [19372 / 6561, -25360 / 2187, 64448 / 6561, -212 / 729],
  [9017 / 3168, -355 / 33, 46732 / 5247, 49 / 176, -5103 / 18656],
  [35 / 384, 0, 500 / 1113, 125 / 192, -2187 / 6784, 11 / 84],
]
const TIMES: readonly number[] = [0, 1 / 5, 3 / 10, 4 / 5, 8 / 9, 1, 1]
/** The fifth-order weights minus the fourth-order weights. */
const ERROR: readonly number[] = [71 / 57600, 0, -71 / 16695, 71 / 1920, -17253 / 339200, 22 / 525, -1 / 40]

class Integration {
  readonly #derivative: Derivative
  readonly #options: Required<IntegrateOptions>
  readonly #slopes: readonly Float64Array[]
  #t: number
  #y: Float64Array
  #step: number

  constructor(derivative: Derivative, start: Float64Array, options: IntegrateOptions) {
    this.#derivative = derivative
    this.#options = { relativeTolerance: 1e-9, absoluteTolerance: 1e-12, until: () => false, ...options }
    this.#slopes = STAGES.map(() => new Float64Array(start.length))
    this.#t = options.from
    this.#y = start
    this.#step = (options.to - options.from) / 1000
  }

  run(): OdePoint[] {
    const { to, until } = this.#options
    const points: OdePoint[] = [{ t: this.#t, y: this.#y }]
    while (this.#t < to && !until(this.#t, this.#y)) {
      this.#advance(to)
      points.push({ t: this.#t, y: this.#y })
    }
    return points
  }

  /** Takes one step. The step size is reduced until the error is within the tolerance. */
  #advance(to: number): void {
    for (;;) {
      const isLast = this.#t + this.#step >= to
      const step = isLast ? to - this.#t : this.#step
      if (this.#t + step === this.#t) throw new RangeError(`the equation cannot be integrated beyond t = ${this.#t}`)
      const y = this.#stages(step)
      const error = this.#error(step, y)
      this.#step = step * factor(error)
      if (!(error <= 1)) continue
      this.#t = isLast ? to : this.#t + step
      this.#y = y
      return
    }
  }

  /** Computes the slope at each stage. Returns the value of the last stage, which is the step's solution. */
  #stages(step: number): Float64Array {
    let y = this.#y
    STAGES.forEach((weights, stage) => {
      y = this.#y.map((value, i) => value + step * weighted(weights, this.#slopes, i))
      this.#derivative(this.#t + (TIMES[stage] as number) * step, y, this.#slopes[stage] as Float64Array)
    })
    return y
  }

  /** Returns the root mean square of the error, relative to the tolerance. */
  #error(step: number, y: Float64Array): number {
    const { relativeTolerance, absoluteTolerance } = this.#options
    let sum = 0
    for (let i = 0; i < y.length; i++) {
      const size = Math.max(Math.abs(y[i] as number), Math.abs(this.#y[i] as number))
      const error = (step * weighted(ERROR, this.#slopes, i)) / (absoluteTolerance + relativeTolerance * size)
      sum += error * error
    }
    return Math.sqrt(sum / y.length)
  }
}

function weighted(weights: readonly number[], slopes: readonly Float64Array[], i: number): number {
  let sum = 0
  for (let stage = 0; stage < weights.length; stage++) {
    sum += (weights[stage] as number) * ((slopes[stage] as Float64Array)[i] as number)
  }
  return sum
}

/** Returns the factor by which to scale the step size. The error grows with the fifth power of the step size. */
function factor(error: number): number {
  if (!(error < Number.POSITIVE_INFINITY)) return 0.2
  return error === 0 ? 5 : Math.min(5, Math.max(0.2, 0.9 * exp(-ln(error) / 5)))
}
