import { Rng } from '../../../../hearsay/src/base/rng.ts'
import type { Claim, Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
import { quantile, shareOf } from '../measure.ts'
import { SeriesRunner } from '../series-runner.ts'
import { codedOverhead } from './coded-overhead.ts'
import { type FixedTable, isDecodable } from './fixed-table.ts'

const DIFFERENCE = 10_000
/** Cells for each symbol from which on peeling succeeds, by the number of hashes. */
const THRESHOLDS: Readonly<Record<number, number>> = { 3: 1.222, 4: 1.295, 5: 1.425 }
/** How far below and above the threshold is looked, as a share of it. */
const BESIDE = 0.03
const FEW = 10
const SURE = 0.99

/** How large a table must be that is sent at once, and what coded symbols without end need for the same. */
export const fixedSize: Experiment = {
  id: 'reconcile-fixed-size',
  title: 'IBLTs of a fixed size: from which size on they decode, and what a small one costs',
  source:
    'Goodrich, Mitzenmacher, "Invertible Bloom Lookup Tables", Allerton 2011; Eppstein, Goodrich, Uyeda, Varghese, "What’s the Difference?", SIGCOMM 2011',
  parameters: {
    'at the threshold': `${DIFFERENCE} symbols, 100 tables each`,
    'small tables': `${FEW} symbols, three hashes; the smallest of which ${SURE * 100} % decode, 4000 tables each`,
  },
  claims: [
    shareClaim('decode-at-1.35', '1.35 cells for each symbol, three hashes: share that decodes', { least: 0.99 }),
    shareClaim('decode-at-1.15', '1.15 cells for each symbol, three hashes: share that decodes', { most: 0.5 }),
    ...Object.entries(THRESHOLDS).flatMap(([hashes, threshold]) => [
      shareClaim(`below-${hashes}`, `${hashes} hashes, 3 % below ${threshold} cells for each: share that decodes`, {
        most: 0.05,
      }),
      shareClaim(`above-${hashes}`, `${hashes} hashes, 3 % above ${threshold} cells for each: share that decodes`, {
        least: 0.95,
      }),
    ]),
    {
      id: 'few-symbols',
      text: `Cells for each of ${FEW} symbols so that ${SURE * 100} % decode: small tables need 2 to 10 times the difference`,
      measure: 'few-symbols',
      provenance: 'source',
      band: { least: 2, most: 10 },
    },
    {
      id: 'few-without-end',
      text: 'The coded symbols that ship, which nobody need dimension: as many are enough in as many cases (share of those cells)',
      measure: 'few-without-end',
      provenance: 'pilot',
      band: { most: 0.8 },
    },
  ],
  run: measure,
}

function shareClaim(id: string, text: string, band: Claim['band']): Claim {
  return { id: id.replace('.', '-'), text, measure: id, provenance: 'formula', band }
}

async function measure(context: RunContext): Promise<Measurements> {
  const runner = new SeriesRunner(context, 9 + MAX_PART)
  const symbols = Math.max(2000, Math.round(DIFFERENCE * context.scale))
  const shareAt = async (hashes: number, cells: number): Promise<Measurement> =>
    await share(runner, 100, { symbols, hashes, part: Math.round((cells * symbols) / hashes) })
  const measured: Record<string, Measurement> = {
    'decode-at-1.35': await shareAt(3, 1.35),
    'decode-at-1.15': await shareAt(3, 1.15),
  }
  for (const [hashes, threshold] of Object.entries(THRESHOLDS)) {
    measured[`below-${hashes}`] = await shareAt(Number(hashes), threshold * (1 - BESIDE))
    measured[`above-${hashes}`] = await shareAt(Number(hashes), threshold * (1 + BESIDE))
  }
  const cells = await cellsForFew(runner)
  const withoutEnd = quantile(await runner.run(4000, 100, (_, seed) => codedOverhead(FEW, seed)), SURE)
  return { ...measured, 'few-symbols': { value: cells }, 'few-without-end': { value: withoutEnd / cells } }
}

/** Cells for each of a few symbols, in the smallest table that is nearly sure to decode. */
async function cellsForFew(runner: SeriesRunner): Promise<number> {
  for (let part = 1; part < MAX_PART; part++) {
    const { value } = await share(runner, 4000, { symbols: FEW, hashes: 3, part })
    if (value >= SURE) return (3 * part) / FEW
  }
  return Number.NaN
}

const MAX_PART = 60

async function share(runner: SeriesRunner, tables: number, table: FixedTable): Promise<Measurement> {
  const decoded = await runner.run(tables, 10, (_, seed) => {
    const random = new Rng(seed)
    return isDecodable(table, () => random.next())
  })
  return shareOf(decoded.filter(Boolean).length, decoded.length)
}
