import { readFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { ForkedProcess } from '../support/forked-process.ts'
import { select } from '../support/select.ts'
import { FEATURES } from './size/features.ts'
import type { Cost } from './size/measure.ts'
import { plot, type Row, table } from './size/report.ts'

/**
 * `npm run bench -- size [FEATURE...] [--sizes 10,100,1000]`: measures what a node costs in virtual clusters of several
 * sizes. It updates those rows of `figures.json`, and from that file the table and the plot of the reference page.
 */
const { values, positionals } = parseArgs({
  options: { sizes: { type: 'string', default: '10,100,1000' } },
  allowPositionals: true,
})
const FIGURES = 'bench/node/size/figures.json'
const PAGE = 'docs/performance.md'
const script = fileURLToPath(new URL('size/measure-process.js', import.meta.url))

for (const { name, maxSize } of select(FEATURES, (feature) => feature.name, positionals))
  for (const size of new Set(values.sizes.split(',').map((text) => Math.min(Number(text), maxSize)))) {
    const child = new ForkedProcess<{ name: string; size: number }, Cost>(script)
    const row = { name, size, ...(await child.request({ name, size }).finally(() => child.close())) }
    process.stdout.write(`${JSON.stringify(row, round)}\n`)
    save(row)
  }

function save(row: Row): void {
  const saved = JSON.parse(readFileSync(FIGURES, 'utf8')) as Row[]
  const all = [...saved.filter(({ name, size }) => name !== row.name || size !== row.size), row]
  const rows = FEATURES.flatMap(({ name }) =>
    all.filter((other) => other.name === name).sort((a, b) => a.size - b.size),
  )
  writeFileSync(FIGURES, `${JSON.stringify(rows, round, 2)}\n`)
  writeFileSync('docs/images/cluster-size.svg', plot(rows))
  writeFileSync(PAGE, readFileSync(PAGE, 'utf8').replace(/^\| Feature \| Members \|.*\n(?:\|.*\n)*/m, table(rows)))
}

function round(_key: string, value: unknown): unknown {
  return typeof value === 'number' ? Math.round(value) : value
}
