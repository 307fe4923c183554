import { render, standalone, valueAxis } from '../../../packages/lab/src/experiments/report/charts.ts'
import type { Cost } from './measure.ts'

/** One feature in a cluster of one size. */
export type Row = Cost & { readonly name: string; readonly size: number }

const COLUMNS: readonly (readonly [title: string, valueOf: (row: Row) => number, isLogarithmic: boolean])[] = [
  ['Memory, MB', (row) => row.memoryBytes / 1e6, true],
  ['Idle traffic, KB/s', (row) => row.idleBytesPerSecond / 1e3, true],
  ['Connections when idle', (row) => row.meanConnections, false],
  ['Connections after joining', (row) => row.joinConnections, false],
  ['A join, KB', (row) => row.joinBytes / 1e3, true],
  ['A rolling deploy, MB', (row) => row.deployBytes / 1e6, true],
]

/** The plotted features. The others are close to one of these, or are extras. */
const CURVES = [
  ['membership', '#1a2230', 'circle'],
  ['topic, all publish', '#c96a00', 'rect'],
  ['catalog', '#14632f', 'triangle'],
  ['store', '#0b4aa2', 'diamond'],
  ['CRDT', '#1593a8', 'emptyCircle'],
  ['ring', '#8a3fb0', 'emptyRect'],
  ['partition option', '#a3160d', 'emptyTriangle'],
] as const
const PANEL_HEIGHT = 230

/** Formats the rows as a Markdown table. */
export function table(rows: readonly Row[]): string {
  const format = (value: number): string =>
    value < 0 ? '–' : value.toLocaleString('en-US', { maximumSignificantDigits: 2 })
  const lines = [
    ['Feature', 'Members', ...COLUMNS.map(([title]) => title)],
    ['---', '--:', ...COLUMNS.map(() => '--:')],
    ...rows.map((row, i) => [
      row.name === rows[i - 1]?.name ? '' : row.name,
      row.size.toLocaleString('en-US'),
      ...COLUMNS.map(([, valueOf], column) => {
        const hasMaximum = column === 2 && row.maxConnections > 0
        return hasMaximum ? `${format(valueOf(row))} (${row.maxConnections})` : format(valueOf(row))
      }),
    ]),
  ]
  return lines.map((cells) => `| ${cells.join(' | ')} |\n`).join('')
}

/** Plots each column against the number of members, as an SVG file. */
export function plot(rows: readonly Row[]): string {
  const corner = (i: number) => ({ left: 56 + 356 * (i % 2), top: 68 + PANEL_HEIGHT * Math.floor(i / 2) })
  const svg = render(36 + (PANEL_HEIGHT * COLUMNS.length) / 2, {
    legend: { top: 8, itemGap: 12 },
    title: COLUMNS.map(([text], i) => ({
      text,
      left: corner(i).left - 44,
      top: corner(i).top - 32,
      textStyle: { fontSize: 13 },
    })),
    grid: COLUMNS.map((_, i) => ({ ...corner(i), width: 280, height: PANEL_HEIGHT - 84 })),
    xAxis: COLUMNS.map((_, gridIndex) => ({ ...valueAxis('Members', true), gridIndex, min: 10, max: 1000 })),
    yAxis: COLUMNS.map(([, , isLogarithmic], gridIndex) => ({ ...valueAxis('', isLogarithmic), gridIndex })),
    series: COLUMNS.flatMap(([, valueOf], i) =>
      CURVES.map(([name, color, symbol]) => ({
        type: 'line',
        name,
        color,
        symbol,
        symbolSize: 7,
        xAxisIndex: i,
        yAxisIndex: i,
        data: rows.filter((row) => row.name === name && valueOf(row) >= 0).map((row) => [row.size, valueOf(row)]),
      })),
    ),
  })
  return standalone(svg)
}
