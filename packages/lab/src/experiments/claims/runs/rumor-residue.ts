import { deriveSeed, exp, randomInt, Rng } from 'hearsay-common'
import type { Measurement } from '../../experiment.ts'
import { meanOf } from '../../measure.ts'
import type { LedgerCheck } from '../ledger-entry.ts'
import { exactly } from './figures.ts'

const N = 1000
const RUNS = 100

/** Checks whether rumor mongering reaches every node. */
export const rumorResidueRun: LedgerCheck = {
  description:
    'rumor mongering among 1000 nodes (push, stopping after k consecutive redundant contacts): the share that is never informed',
  run: (seed) => {
    const [one, two, three] = [1, 2, 3].map((k) => residue(k, seed)) as [Measurement, Measurement, Measurement]
    const figures = { 'never informed, k = 1': one, 'never informed, k = 2': two, 'never informed, k = 3': three }
    return { figures, verdict: three.value > 1 / N ? 'wrong' : 'right' }
  },
}

/** Checks a model of rumor mongering in which nodes stop spreading a rumor at a constant rate. */
export const stoppingRateRun: LedgerCheck = {
  description: 'rumor mongering with k = 2, compared with the final size of an epidemic with a constant stopping rate',
  run: (seed) => {
    const measured = residue(2, seed)
    const constantRate = finalSize(2)
    const figures = { 'never informed, measured': measured, 'never informed, constant rate': exactly(constantRate) }
    return { figures, verdict: Math.abs(constantRate / measured.value - 1) < 0.2 ? 'right' : 'wrong' }
  },
}

/**
 * Returns the share s of nodes that an epidemic never reaches, by solving s = e^(−contacts·(1 − s)). `contacts` is the
 * mean number of contacts per node.
 */
function finalSize(contacts: number): number {
  let share = 0
  for (let i = 0; i < 500; i++) share = exp(-contacts * (1 - share))
  return share
}

function residue(k: number, seed: number): Measurement {
  return meanOf(Array.from({ length: RUNS }, (_, run) => spreadRumor(k, deriveSeed(seed, k, run))))
}

/**
 * Spreads one rumor and returns the share of nodes that it never reaches. Uses synchronous cycles and the "feedback and
 * counter" variant (Demers et al. 1987, section 1.4).
 */
function spreadRumor(k: number, seed: number): number {
  const rng = new Rng(seed)
  const random = (): number => rng.next()
  const informed = new Uint8Array(N)
  const redundant = new Int32Array(N)
  informed[0] = 1
  let active = [0]
  let count = 1
  while (active.length > 0) {
    const before = informed.slice()
    const fresh: number[] = []
    for (const self of active) {
      const sampled = randomInt(random, N - 1)
      const other = sampled < self ? sampled : sampled + 1
      redundant[self] = before[other] === 1 ? (redundant[self] as number) + 1 : 0
      if (informed[other] === 0) {
        informed[other] = 1
        fresh.push(other)
      }
    }
    count += fresh.length
    active = [...active.filter((self) => (redundant[self] as number) < k), ...fresh]
  }
  return 1 - count / N
}
