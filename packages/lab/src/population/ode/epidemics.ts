import { integrate, type OdePoint } from './dormand-prince.ts'

/** The state of an epidemic at time `t`, in fractions of the population. */
export interface EpidemicPoint {
  readonly t: number
  /** The fraction that has not received the rumor. */
  readonly susceptible: number
  /** The fraction that is spreading the rumor. */
  readonly infective: number
}

/** The initial state and end conditions of an epidemic model. */
export interface EpidemicOptions {
  /** The initial infective fraction. The rest of the population is susceptible. */
  readonly infective: number
  /** The run ends when the fraction of infective nodes drops below this value. Default: 1e-9. */
  readonly minInfective?: number
  /** The time limit of the run. Defaults to 10,000. */
  readonly maxTime?: number
}

/**
 * Solves the SIR model, ds/dt = -β s i and di/dt = β s i - γ i (Kermack and McKendrick, "A contribution to the
 * mathematical theory of epidemics", 1927). It describes blind rumor mongering.
 *
 * @param beta - Calls per node per unit of time.
 * @param gamma - The rate at which infective nodes stop.
 * @returns The state after every integration step.
 * @example
 * sir(2, 1, { infective: 1e-6 }).at(-1)?.susceptible // 0.2032
 */
export function sir(beta: number, gamma: number, options: EpidemicOptions): EpidemicPoint[] {
  return epidemic((s, i) => [-beta * s * i, beta * s * i - gamma * i], options)
}

/**
 * Solves the rumor-mongering model, ds/dt = -s i and di/dt = s i - (1/k)(1-s) i (Demers et al. 1987, section 1.4). It
 * models the `feedback-coin` rule with one push per unit of time. The rumor never reaches a fraction s of the nodes,
 * where s = e^{-(k+1)(1-s)}.
 *
 * @param k - A node stops with probability 1/k after each unnecessary contact.
 * @returns The state after every integration step.
 * @example
 * import { rumor } from 'hearsay-lab/population'
 *
 * rumor(2, { infective: 1e-6 }).at(-1)?.susceptible // 0.0595
 */
export function rumor(k: number, options: EpidemicOptions): EpidemicPoint[] {
  return epidemic((s, i) => [-s * i, s * i - ((1 - s) * i) / k], options)
}

type Rates = (susceptible: number, infective: number) => [number, number]

function epidemic(
  rates: Rates,
  { infective, minInfective = 1e-9, maxTime = 10_000 }: EpidemicOptions,
): EpidemicPoint[] {
  const points = integrate((_t, y, out) => out.set(rates(y[0] as number, y[1] as number)), [1 - infective, infective], {
    from: 0,
    to: maxTime,
    until: (_t, y) => (y[1] as number) < minInfective,
  })
  return points.map(pointOf)
}

function pointOf({ t, y }: OdePoint): EpidemicPoint {
  return { t, susceptible: y[0] as number, infective: y[1] as number }
}
