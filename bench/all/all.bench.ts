/**
 * `npm run bench -- all [PART…] [--seed N] [--only REGEXP]`: times each feature through each of its interfaces, at three
 * sizes and beside its rival. It prints one table, with the worst ratio first. A part takes at most five minutes. It fails
 * if a result is wrong, or if an item costs more than twice as much at ten times the size.
 */
import { randomInt } from 'node:crypto'
import { parseArgs } from 'node:util'
import { prepareRedis } from '../support/redis.ts'
import { select } from '../support/select.ts'
import { Bench } from './bench.ts'
import { PARTS } from './parts.ts'
import { findPoorScaling, formatRow, formatTable } from './table.ts'

const options = { seed: { type: 'string', default: String(randomInt(1e6)) }, only: { type: 'string' } } as const
const { values, positionals } = parseArgs({ options, allowPositionals: true })
const seed = Number(values.seed)
if (!Number.isSafeInteger(seed)) throw new Error(`--seed must be an integer, got ${values.seed}`)
const only = values.only === undefined ? undefined : new RegExp(values.only)
const bench = new Bench({ seed, only, onRow: (row) => console.error(formatRow(row)) })

prepareRedis()
for (const [name, load] of select(Object.entries(PARTS), ([key]) => key, positionals)) {
  const startedAt = performance.now()
  await (await load()).part(bench)
  console.error(`${name} took ${Math.round((performance.now() - startedAt) / 1000)} s`)
}
console.log(`\nNode.js ${process.versions.node}, --seed ${seed}\n\n${formatTable(bench.rows)}\n`)
for (const problem of findPoorScaling(bench.rows)) {
  console.log(problem)
  process.exitCode = 1
}
