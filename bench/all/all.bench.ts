/**
 * `npm run bench -- all [PART…] [--seed N] [--rounds N] [--only REGEXP] [--against COMMIT]`: times each feature through
 * each of its interfaces, at three sizes and beside its rival, or beside an earlier commit. It prints one table, with the
 * worst ratio first, and writes each whole part beside its rivals into the manual. A part takes at most five minutes. It
 * fails if a result is wrong, or if an item costs more than twice as much at ten times the size.
 */
import { randomInt } from 'node:crypto'
import { parseArgs } from 'node:util'
import { prepareRedis } from '../support/redis.ts'
import { select } from '../support/select.ts'
import { Bench, type BenchOptions, type Part, type Row } from './bench.ts'
import { buildEarlier } from './earlier-build.ts'
import { savePart } from './pages.ts'
import { PARTS } from './parts.ts'
import { runSideBySide } from './side-by-side.ts'
import { findPoorScaling, formatRow, formatTable } from './table.ts'

const { values, positionals } = parseArgs({
  options: {
    seed: { type: 'string', default: String(randomInt(1e6)) },
    rounds: { type: 'string' },
    only: { type: 'string' },
    against: { type: 'string' },
  },
  allowPositionals: true,
})
const options: BenchOptions = {
  seed: parseInteger('--seed', values.seed, 0),
  rounds: values.rounds === undefined ? undefined : parseInteger('--rounds', values.rounds, 1),
  only: values.only === undefined ? undefined : new RegExp(values.only),
  onRow: (row) => console.error(formatRow(row)),
}
const selected = select(Object.entries(PARTS), ([key]) => key, positionals)

prepareRedis()
const rows = await runParts(values.against)
console.log(`\nNode.js ${process.versions.node}, --seed ${options.seed}\n\n${formatTable(rows)}\n`)
for (const problem of findPoorScaling(rows)) {
  console.log(problem)
  process.exitCode = 1
}

async function runParts(commit: string | undefined): Promise<Row[]> {
  if (commit === undefined) return forEachPart(runBesideRivals)
  using earlier = await buildEarlier(commit)
  return await forEachPart(async (name, part) => {
    const loaded = await earlier.parts[name]?.()
    return runSideBySide(part, { commit, part: loaded?.part as Part }, options)
  })
}

async function runBesideRivals(name: string, part: Part): Promise<Row[]> {
  const bench = new Bench(options)
  await part(bench)
  if (options.only === undefined) savePart(name, options.seed, bench.rows)
  return bench.rows
}

async function forEachPart(run: (name: string, part: Part) => Promise<Row[]>): Promise<Row[]> {
  const all: Row[] = []
  for (const [name, load] of selected) {
    const startedAt = performance.now()
    all.push(...(await run(name, (await load()).part)))
    console.error(`${name} took ${Math.round((performance.now() - startedAt) / 1000)} s`)
  }
  return all
}

function parseInteger(flag: string, text: string, min: number): number {
  const value = Number(text)
  if (!Number.isSafeInteger(value) || value < min)
    throw new Error(`${flag} must be an integer from ${min}, got ${text}`)
  return value
}
