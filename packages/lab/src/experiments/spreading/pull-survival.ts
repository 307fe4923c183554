import { deriveSeed, exp, ln, Rng } from 'hearsay-common'
import type { Claim, Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
import type { Figure } from '../figure.ts'
import { yieldToEventLoop, meanOf } from '../measure.ts'
import { type Calls, SynchronousSpread } from './synchronous-spread.ts'

const N = 1000
const RUNS = 2000
/**
 * The number of cycles per run, for runs that start with half of the sites informed. Push gossip usually informs all
 * sites within this many cycles.
 */
const CYCLES = 10
const HALF = 500
/** The number of uninformed sites at the start of the final phase. */
const TAIL = 100
/** The expected share of nodes still uninformed after one push cycle: p(1 − 1/n)^(n(1 − p)), where p is `TAIL / N`. */
const TAIL_AFTER_PUSH = (TAIL / N) * exp((N - TAIL) * ln(1 - 1 / N))

/**
 * Measures the final phase of anti-entropy. Each pull cycle squares the fraction of uninformed sites, while each push
 * cycle only divides it by e.
 */
export const pullSurvival: Experiment = {
  id: 'pull-survival',
  title: 'Pull squares the uninformed share in each cycle; push divides it by e',
  source: 'Demers et al., Epidemic algorithms for replicated database maintenance, PODC 1987, section 1.3',
  seconds: 2,
  parameters: {
    sites: N,
    'runs of each kind': RUNS,
    start: '900 of 1000 informed (claims about a tenth); 500 informed (curve)',
    contacts: 'one uniformly random site per cycle, evaluated against the state at the start of the cycle',
  },
  claims: claims(),
  figures: [curve()],
  run: measure,
}

function claims(): Claim[] {
  return [
    {
      id: 'pull-squares',
      text: 'One cycle of pull turns the uninformed share p into p²: a tenth becomes a hundredth',
      measure: 'pullAfter1',
      published: 0.01,
      provenance: 'formula',
      // For finite n the expectation is (1/10)·(99/999). The band covers four standard errors around that and the
      // limit.
      band: { min: 0.0096, max: 0.0104 },
    },
    {
      id: 'pull-squares-again',
      text: 'The next cycle squares it again: a tenth becomes a ten-thousandth after two cycles',
      measure: 'pullAfter2',
      published: 0.0001,
      provenance: 'formula',
      band: { min: 0.00007, max: 0.00013 },
    },
    {
      id: 'push-divides',
      text: 'One cycle of push turns p into p(1 − 1/n)^(n(1 − p)), about p/e',
      measure: 'pushAfter1',
      published: TAIL_AFTER_PUSH,
      provenance: 'formula',
      band: { min: 0.04, max: 0.0413 },
    },
    {
      id: 'pull-completes',
      text: 'Starting from half of the sites, five cycles of pull leave a share of 2^-32 uninformed: none of a thousand',
      measure: 'pullCurve5',
      provenance: 'formula',
      // Allows two uninformed sites over all 2000 runs.
      band: { max: 0.000001 },
    },
  ]
}

function curve(): Figure {
  const cycles = Array.from({ length: CYCLES + 1 }, (_, cycle) => cycle)
  return {
    title: 'Uninformed sites, starting from half',
    xLabel: 'cycle',
    yLabel: 'uninformed share',
    isLogarithmic: true,
    series: [
      { label: 'pull, measured', points: cycles.map((x) => ({ x, measure: `pullCurve${x}` })) },
      { label: 'push, measured', points: cycles.map((x) => ({ x, measure: `pushCurve${x}` })) },
      { label: 'p² per cycle (theory)', points: squares(cycles) },
    ],
  }
}

/** Returns the predicted share of uninformed nodes after each cycle. Omits shares that are too small to measure. */
function squares(cycles: readonly number[]): { x: number; value: number }[] {
  let share = 1 - HALF / N
  const points = cycles.map((x) => {
    const point = { x, value: share }
    share *= share
    return point
  })
  return points.filter(({ value }) => value * N * RUNS >= 1)
}

async function measure(context: RunContext): Promise<Measurements> {
  const runs = Math.max(10, Math.round(RUNS * context.scale))
  const kinds = ['pull', 'push'] as const
  const found: Record<string, Measurement> = {}
  for (const [index, calls] of kinds.entries()) {
    const curves = await repeat(context, { calls, informed: HALF, cycles: CYCLES, runs }, (2 * index) / 4)
    const tails = await repeat(context, { calls, informed: N - TAIL, cycles: 2, runs }, (2 * index + 1) / 4)
    for (let cycle = 0; cycle <= CYCLES; cycle++) found[`${calls}Curve${cycle}`] = meanAt(curves, cycle)
    for (const cycle of [1, 2]) found[`${calls}After${cycle}`] = meanAt(tails, cycle)
  }
  return found
}

interface Series {
  readonly calls: Calls
  readonly informed: number
  readonly cycles: number
  readonly runs: number
}

/**
 * Returns the share of uninformed nodes after each cycle of each run.
 *
 * @param from - The reported progress rises from this value to `from + 0.25`.
 */
async function repeat({ seed, signal, progress }: RunContext, series: Series, from: number): Promise<number[][]> {
  const all: number[][] = []
  for (let run = 0; run < series.runs; run++) {
    const rng = new Rng(deriveSeed(seed, series.calls === 'pull' ? 1 : 2, series.informed, run))
    all.push(sharesOf(series, () => rng.next()))
    if (run % 50 === 49) {
      progress(from + (0.25 * run) / series.runs)
      await yieldToEventLoop(signal)
    }
  }
  return all
}

function sharesOf({ calls, informed, cycles }: Series, random: () => number): number[] {
  const spread = new SynchronousSpread({ n: N, calls, informed, random })
  const shares = [1 - informed / N]
  for (let cycle = 1; cycle <= cycles; cycle++) {
    if (spread.informed < N) spread.step()
    shares.push(1 - spread.informed / N)
  }
  return shares
}

/** Returns the mean fraction of uninformed sites at `cycle`. The confidence interval is clamped at 0. */
function meanAt(shares: readonly number[][], cycle: number): Measurement {
  const mean = meanOf(shares.map((run) => run[cycle] as number))
  return mean.low === undefined ? mean : { ...mean, low: Math.max(0, mean.low) }
}
