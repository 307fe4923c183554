import { PhiAccrual } from 'hearsay'
import { deriveSeed, normal, Rng } from 'hearsay-common'
import type { Claim, Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
import { yieldToEventLoop, proportionOf } from '../measure.ts'

const HEARTBEATS = 10_000_000
const MEAN_MS = 100
const DEVIATION_MS = 10
const WINDOW = 1000
const PHIS = [0.5, 1, 2, 3, 4] as const
/** The number of heartbeats between checks of the abort signal. */
const STRIDE = 100_000

/** Checks the definition of φ. For a threshold T, only one heartbeat in 10^T should arrive so late that φ reaches T. */
export const phiDefinition: Experiment = {
  id: 'phi-definition',
  title: 'φ is calibrated: with normally distributed arrivals, one heartbeat in 10^Φ arrives after φ reaches Φ',
  source: 'Hayashibara, Défago, Yared, Katayama, "The φ accrual failure detector", SRDS 2004: the definition of φ',
  seconds: 4,
  parameters: {
    heartbeats: HEARTBEATS,
    intervals: `independent, normal, ${MEAN_MS} ± ${DEVIATION_MS} ms`,
    window: WINDOW,
    mistake: 'φ is at least Φ when the next heartbeat arrives',
  },
  claims: PHIS.map(
    (phi): Claim => ({
      id: `mistakes-at-${phi}`,
      text: `mistakes per heartbeat at Φ = ${phi} are 10^-${phi}, within a factor of 2`,
      measure: `mistakes-at-${phi}`,
      published: 1,
      unit: `× 10^-${phi}`,
      provenance: 'formula',
      band: { min: 0.5, max: 2 },
    }),
  ),
  run,
}

async function run(context: RunContext): Promise<Measurements> {
  const heartbeats = Math.round(HEARTBEATS * context.scale)
  const rng = new Rng(deriveSeed(context.seed, 1))
  const random = (): number => rng.next()
  const detector = new PhiAccrual({ windowSize: WINDOW, minDeviationMs: 0.001, firstIntervalMs: MEAN_MS })
  const mistakes = new Float64Array(PHIS.length)
  let now = 0
  // As in the paper, counting starts once the window is full.
  for (let i = -WINDOW - 2; i < heartbeats; i++) {
    now += MEAN_MS + DEVIATION_MS * normal(random)
    if (i >= 0) countMistakes(detector.phi(now), mistakes)
    detector.heartbeat(now)
    if (i % STRIDE === 0) {
      context.progress(i / heartbeats)
      await yieldToEventLoop(context.signal)
    }
  }
  return Object.fromEntries(
    PHIS.map((phi, i) => [`mistakes-at-${phi}`, relative(mistakes[i] as number, heartbeats, phi)]),
  )
}

function countMistakes(phi: number, mistakes: Float64Array): void {
  for (let i = 0; i < PHIS.length && phi >= (PHIS[i] as number); i++) mistakes[i] = (mistakes[i] as number) + 1
}

/** Returns the measured rate of false suspicions, divided by the rate that the definition of φ predicts. */
function relative(mistakes: number, heartbeats: number, phi: number): Measurement {
  const { value, low = value, high = value, n = heartbeats } = proportionOf(mistakes, heartbeats)
  const expected = Math.pow(10, -phi)
  return { value: value / expected, low: low / expected, high: high / expected, n }
}
