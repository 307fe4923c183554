import { Rng } from 'hearsay-common'
import type { Claim, Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
import { quantile, proportionOf } from '../measure.ts'
import { SeriesRunner } from '../series-runner.ts'
import { codedOverhead } from './coded-overhead.ts'
import { type FixedTable, isDecodable } from './fixed-table.ts'

const DIFFERENCE = 10_000
/**
 * The peeling thresholds, keyed by the number of hash functions. A large table can be decoded only if it has at least
 * this many cells per symbol.
 */
const THRESHOLDS: Readonly<Record<number, number>> = { 3: 1.222, 4: 1.295, 5: 1.425 }
/** How far below and above the decoding threshold to measure, as a fraction of the threshold. */
const MARGIN = 0.03
const SMALL_DIFFERENCE = 10
const SUCCESS_RATE = 0.99

/**
 * Finds the size that a fixed-size IBLT needs for decoding to succeed. Compares the result with rateless coded symbols.
 */
export const fixedSize: Experiment = {
  id: 'reconcile-fixed-size',
  title: 'Fixed-size IBLTs: the size at which they decode, and the overhead of small tables',
  source:
    'Goodrich, Mitzenmacher, "Invertible Bloom Lookup Tables", Allerton 2011; Eppstein, Goodrich, Uyeda, Varghese, "What’s the Difference?", SIGCOMM 2011',
  seconds: 5,
  parameters: {
    'at the threshold': `${DIFFERENCE} symbols, 100 tables each`,
    'small tables': `${SMALL_DIFFERENCE} symbols, three hashes; the smallest size at which ${SUCCESS_RATE * 100} % decode, 4000 tables per size`,
  },
  claims: [
    shareClaim('decode-at-1.35', '1.35 cells per symbol, three hashes: share of tables that decode', { min: 0.99 }),
    shareClaim('decode-at-1.15', '1.15 cells per symbol, three hashes: share of tables that decode', { max: 0.5 }),
    ...Object.entries(THRESHOLDS).flatMap(([hashes, threshold]) => [
      shareClaim(
        `below-${hashes}`,
        `${hashes} hashes, 3 % below ${threshold} cells per symbol: share of tables that decode`,
        {
          max: 0.05,
        },
      ),
      shareClaim(
        `above-${hashes}`,
        `${hashes} hashes, 3 % above ${threshold} cells per symbol: share of tables that decode`,
        {
          min: 0.95,
        },
      ),
    ]),
    {
      id: 'few-symbols',
      text: `Cells per symbol for ${SUCCESS_RATE * 100} % of tables with ${SMALL_DIFFERENCE} symbols to decode: small tables need 2 to 10 times the difference`,
      measure: 'few-symbols',
      provenance: 'source',
      band: { min: 2, max: 10 },
    },
    {
      id: 'rateless-symbols',
      text: 'hearsay’s rateless coded symbols need no sizing: symbols needed for the same success rate, relative to those cells',
      measure: 'rateless-symbols',
      provenance: 'pilot',
      band: { max: 0.8 },
    },
  ],
  run: measure,
}

function shareClaim(id: string, text: string, band: Claim['band']): Claim {
  return { id: id.replace('.', '-'), text, measure: id, provenance: 'formula', band }
}

async function measure(context: RunContext): Promise<Measurements> {
  const runner = new SeriesRunner(context, 9 + MAX_SUBTABLE_CELLS)
  const symbols = Math.max(2000, Math.round(DIFFERENCE * context.scale))
  const shareAt = async (hashes: number, cells: number): Promise<Measurement> =>
    await decodeRate(runner, 100, { symbols, hashes, subtableCells: Math.round((cells * symbols) / hashes) })
  const measured: Record<string, Measurement> = {
    'decode-at-1.35': await shareAt(3, 1.35),
    'decode-at-1.15': await shareAt(3, 1.15),
  }
  for (const [hashes, threshold] of Object.entries(THRESHOLDS)) {
    measured[`below-${hashes}`] = await shareAt(Number(hashes), threshold * (1 - MARGIN))
    measured[`above-${hashes}`] = await shareAt(Number(hashes), threshold * (1 + MARGIN))
  }
  const cells = await cellsForSmallDifference(runner)
  const rateless = quantile(
    await runner.run(4000, 100, (_, seed) => codedOverhead(SMALL_DIFFERENCE, seed)),
    SUCCESS_RATE,
  )
  return { ...measured, 'few-symbols': { value: cells }, 'rateless-symbols': { value: rateless / cells } }
}

/**
 * Returns how many table cells per symbol are needed to decode a small set difference. Decoding must succeed with
 * probability `SUCCESS_RATE`.
 */
async function cellsForSmallDifference(runner: SeriesRunner): Promise<number> {
  for (let subtableCells = 1; subtableCells < MAX_SUBTABLE_CELLS; subtableCells++) {
    const { value } = await decodeRate(runner, 4000, { symbols: SMALL_DIFFERENCE, hashes: 3, subtableCells })
    if (value >= SUCCESS_RATE) return (3 * subtableCells) / SMALL_DIFFERENCE
  }
  return Number.NaN
}

const MAX_SUBTABLE_CELLS = 60

async function decodeRate(runner: SeriesRunner, tables: number, table: FixedTable): Promise<Measurement> {
  const decoded = await runner.run(tables, 10, (_, seed) => {
    const random = new Rng(seed)
    return isDecodable(table, () => random.next())
  })
  return proportionOf(decoded.filter(Boolean).length, decoded.length)
}
