import { readFileSync, writeFileSync } from 'node:fs'
import { inProject } from '../../test/support/project.ts'
import { type Row, TIMINGS } from './bench.ts'
import { formatTable, TABLE_HEAD } from './table.ts'

/** Holds the figures: it has a section for each part. */
const RESULTS = 'docs/benchmark-results.md'
/** Shows a selection of them. */
const MANUAL = 'docs/performance.md'

const DURABLE_REDIS = 'Redis, appendfsync always'
const [SMALL, MEDIUM, LARGE] = [0, 1, 2]

/** The rows that users ask about. */
const MAIN_ROWS: readonly (readonly [name: string, rival: string, size: number])[] = [
  ['Express: a limit and a session', 'Redis', MEDIUM],
  ['Express: a limit and a session', 'Redis', LARGE],
  ['Express: the same with data directories', 'Redis', MEDIUM],
  ['express-session: set', 'Redis', MEDIUM],
  ['express-rate-limit: count', 'Redis', MEDIUM],
  ['map: get', 'Redis', MEDIUM],
  ['map: get, one at a time', 'Redis', SMALL],
  ['map: set with a TTL', 'Redis', MEDIUM],
  ['map: set, one at a time', 'Redis', SMALL],
  ['map: increment', 'Redis', MEDIUM],
  ['map: getMany', 'Redis', SMALL],
  ['map: memory in use', 'Redis', LARGE],
  ['stored map: write', DURABLE_REDIS, MEDIUM],
  ['stored map: restart', DURABLE_REDIS, LARGE],
  ['store: read', 'Redis', MEDIUM],
  ['store: write', 'Redis', MEDIUM],
  ['store: first sync', 'Redis', LARGE],
  ['topic: deliver 100 bytes', 'Redis pub/sub', MEDIUM],
  ['socket.io: broadcast', 'Redis adapter', MEDIUM],
  ['request: 64 at a time', 'node:https', MEDIUM],
  ['node: idle', 'Redis', SMALL],
  ['agent: A records, cached', 'Consul', MEDIUM],
  ['agent: get a key', 'Consul', MEDIUM],
  ['agent: change a key, list a folder of 100, no warm-up', 'Consul', SMALL],
]

const TIMED_ROWS: readonly (readonly [name: string, rival: string])[] = [
  ['map: get, one at a time', 'Redis'],
  ['map: get, 64 in flight', 'Redis'],
  ['map: set, one at a time', 'Redis'],
  ['map: set, 64 in flight', 'Redis'],
  ['stored map: write, one at a time', DURABLE_REDIS],
  ['stored map: write, 100 in flight', DURABLE_REDIS],
]

/** A row as a page has it. */
interface PrintedRow {
  readonly line: string
  readonly name: string
  readonly size: number
  readonly rival: string
  readonly ours: string
  readonly theirs: string
  readonly ratio: number
}

/** Replaces a part's section of the results, and the manual's tables. `rows` must be all rows of that part. */
export function savePart(part: string, seed: number, rows: readonly Row[]): void {
  const command = `\`npm run bench -- all ${part} --seed ${seed}\`, on Node.js ${process.versions.node}.`
  const results = rewrite(RESULTS, (page) => withSection(page, part, `${command}\n\n${formatTable(rows)}\n`))
  rewrite(MANUAL, (page) => withMainRows(page, results))
}

/** Returns the page of results with another text below one heading, which is added if it is missing. */
export function withSection(page: string, heading: string, text: string): string {
  const sections = page.split('\n## ')
  const position = sections.findIndex((section) => section.startsWith(`${heading}\n`))
  sections[position === -1 ? sections.length : position] = `${heading}\n\n${text}`
  return sections.join('\n## ')
}

/** Returns the manual's page with the figures of the page of results. Rows that were never measured are left out. */
export function withMainRows(page: string, results: string): string {
  const rows = parseRows(results)
  const find = (name: string, rival: string, size: number): PrintedRow | undefined =>
    rows
      .filter((row) => row.name === name && row.rival === rival)
      .sort((a, b) => a.size - b.size)
      .at(size)
  const worst = rows.reduce((a, b) => (b.ratio > a.ratio ? b : a))
  const main = MAIN_ROWS.flatMap((selector) => find(...selector) ?? []).filter((row) => row !== worst)
  const timed = TIMED_ROWS.flatMap(([name, rival]) => {
    const cells = TIMINGS.flatMap((timing) => find(`${name}, ${timing.name}`, rival, SMALL) ?? [])
    return cells.length === 0
      ? []
      : `| ${name} | ${cells.map(({ ours, theirs }) => `${ours} (${theirs})`).join(' | ')} |`
  })
  const lines = [...main, worst].map(({ line }) => line)
  return withTableBody(withTableBody(page, '| Work | Through |', lines), '| Work | Median latency', timed)
}

function withTableBody(page: string, start: string, body: readonly string[]): string {
  const table = new RegExp(`^(${RegExp.escape(start)}.*\\n.*\\n)(?:\\|.*\\n)*`, 'm')
  if (!table.test(page)) throw new Error(`${MANUAL} has no table that starts with "${start}"`)
  return page.replace(table, (_, head: string) => head + body.map((line) => `${line}\n`).join(''))
}

function parseRows(results: string): PrintedRow[] {
  const numberIn = (cell: string): number => Number.parseFloat(cell.replaceAll(/[*,]/g, ''))
  const lines = results.split('\n').filter((line) => line.startsWith('|') && !TABLE_HEAD.includes(line))
  return lines.map((line) => {
    const [name = '', , size = '', rival = '', , ours = '', theirs = '', ratio = ''] = line.slice(2).split(' | ')
    return { line, name, size: numberIn(size), rival, ours, theirs, ratio: numberIn(ratio) }
  })
}

function rewrite(path: string, change: (page: string) => string): string {
  const page = change(readFileSync(inProject(path), 'utf8'))
  writeFileSync(inProject(path), page)
  return page
}
