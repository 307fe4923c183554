// The command behind `npm run verify` and `npm run nightly`.
import { parseArgs } from 'node:util'
import { nearest } from 'hearsay-common'
import { installPeers } from '../test/support/peers.ts'
import { CollectingReport, figureLines } from '../test/verify/report.ts'
import { type CheckFile, listChecks, loadCheck } from '../test/verify/suites.ts'

const USAGE = `usage: npm run verify -- --list          list the checks
       npm run verify -- NAME [NAME…]   run checks at full size
       npm run nightly                  run every check at full size (takes hours)
       npm run nightly -- NAME [NAME…]  run some of them; NAME may also be a suite, such as simulation
`

type Outcome = 'passed' | 'skipped' | 'failed'

process.exitCode = await main()

async function main(): Promise<number> {
  const flag = { type: 'boolean' } as const
  const { values, positionals } = parseArgs({
    options: { list: flag, help: flag, nightly: flag },
    strict: false,
    allowPositionals: true,
  })
  const isNightly = values.nightly === true
  const all = listChecks()
  if (values.list === true) return list(all)
  if (values.help === true || (positionals.length === 0 && !isNightly)) {
    process.stdout.write(USAGE)
    return values.help === true ? 0 : 2
  }
  const selected: CheckFile[] = positionals.length === 0 ? all : []
  for (const name of positionals) {
    const matches = all.filter((file) => file.name === name || (isNightly && file.suite === name))
    if (matches.length === 0) {
      const guess = nearest(
        name,
        all.map((file) => file.name),
      )
      return usageError(`unknown check "${name}"; ${guess === undefined ? 'see --list' : `did you mean "${guess}"?`}`)
    }
    if (!isNightly && matches[0]?.suite === 'nightly') {
      return usageError(`"${name}" takes longer than five minutes; run: npm run nightly -- ${name}`)
    }
    selected.push(...matches)
  }
  if (selected.some(({ suite }) => suite === 'interop')) installPeers((text) => process.stderr.write(`${text}\n`))
  return runAll(selected)
}

async function list(files: readonly CheckFile[]): Promise<number> {
  const width = Math.max(...files.map(({ name }) => name.length))
  const lines = await Promise.all(
    files.map(
      async (file) => `${file.name.padEnd(width)}  ${file.suite.padEnd(10)}  ${(await loadCheck(file)).title}\n`,
    ),
  )
  process.stdout.write(lines.join('')) // one write, because `head` may close the pipe early
  return 0
}

function usageError(message: string): number {
  process.stderr.write(`${message}\n`)
  return 2
}

async function runAll(files: readonly CheckFile[]): Promise<number> {
  const names: Record<Outcome, string[]> = { passed: [], skipped: [], failed: [] }
  const interrupt = new AbortController()
  process.once('SIGINT', () => interrupt.abort(new Error('interrupted')))
  for (const file of files) {
    if (interrupt.signal.aborted) break
    names[await runOne(file, interrupt.signal)].push(file.name)
  }
  for (const outcome of ['skipped', 'failed'] as const) {
    if (names[outcome].length > 0) process.stdout.write(`${outcome}: ${names[outcome].join(', ')}\n`)
  }
  process.stdout.write(`${names.passed.length} passed, ${names.failed.length} failed\n`)
  return names.failed.length > 0 || interrupt.signal.aborted ? 1 : 0
}

/** Runs one check at full size and prints its report. */
async function runOne(file: CheckFile, signal: AbortSignal): Promise<Outcome> {
  const check = await loadCheck(file)
  const report = new CollectingReport((text) => process.stderr.write(`  … ${text}\n`))
  process.stdout.write(`${check.name}: ${check.title}\n`)
  const started = performance.now()
  try {
    await check.run('full', report, signal)
  } catch (error) {
    report.expect(false, error instanceof Error ? (error.stack ?? error.message) : String(error))
  }
  const seconds = ((performance.now() - started) / 1000).toFixed(1)
  for (const line of figureLines(report.figures)) process.stdout.write(`  ${line}\n`)
  for (const note of report.notes) process.stdout.write(`  note: ${note}\n`)
  for (const failure of report.failures) process.stdout.write(`  FAILED: ${failure}\n`)
  if (report.skipped !== undefined) process.stdout.write(`  skipped: ${report.skipped}\n`)
  const outcome = report.passed ? 'passed' : report.failures.length > 0 ? 'failed' : 'skipped'
  process.stdout.write(`  ${outcome} after ${seconds} s\n\n`)
  return outcome
}
