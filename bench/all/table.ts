import type { Row, Work } from './bench.ts'

/** At ten times the size, an item may cost at most this many times as much. */
const MAX_GROWTH = 2
const FIGURE = new Intl.NumberFormat('en-US', { maximumSignificantDigits: 3 })
const RATIO = new Intl.NumberFormat('en-US', { minimumSignificantDigits: 2, maximumSignificantDigits: 2 })

/** The first two lines of the Markdown table. */
export const TABLE_HEAD: string = [
  '| Work | Through | Size | Rival | Unit | hearsay | Rival | Ratio | Target |',
  '|---|---|--:|---|---|--:|--:|--:|--:|',
].join('\n')

/** Formats one line of the Markdown table. A ratio that misses its target is bold. */
export function formatRow({ work, rival, ours, theirs, ratio, target }: Row): string {
  const { name, via, unit = 'µs CPU' } = work
  const shown = ratio > target ? `**${RATIO.format(ratio)}**` : RATIO.format(ratio)
  const cells = [name, via, sizeOf(work), rival, unit, FIGURE.format(ours), FIGURE.format(theirs), shown, target]
  return `| ${cells.join(' | ')} |`
}

/** Formats the table, with the worst ratio first. */
export function formatTable(rows: readonly Row[]): string {
  return [TABLE_HEAD, ...rows.toSorted((a, b) => b.ratio - a.ratio).map(formatRow)].join('\n')
}

/** Describes each kind of work whose cost per item more than doubles from one size to the next. */
export function findPoorScaling(rows: readonly Row[]): string[] {
  const perItem = ({ ours, work }: Row): number => ours / (work.items ?? 1)
  const problems = new Set<string>()
  for (const series of Map.groupBy(rows, ({ work, rival }) => `${work.name} ${work.via} ${rival}`).values())
    for (const [i, row] of series.sort((a, b) => a.work.size - b.work.size).entries()) {
      const { work } = row
      const growth = perItem(row) / perItem(series[i - 1] ?? row)
      if (growth > MAX_GROWTH)
        problems.add(
          `${work.name}, through ${work.via}: an item costs ${RATIO.format(growth)} times as much at ${sizeOf(work)}`,
        )
    }
  return [...problems]
}

function sizeOf({ size, of }: Work): string {
  return `${size.toLocaleString('en-US')} ${of}`
}
