// The command behind `npm run verify` and `npm run nightly`.
import { parseArgs } from 'node:util'
import { nearest } from 'hearsay-common'
import { installPeers } from '../test/support/peers.ts'
import { builtScript } from '../test/support/project.ts'
import { runProgram } from '../test/support/run-program.ts'
import { areTargetsEnforced, CollectingReport, figureLines } from '../test/verify/report.ts'
import { MAX_SHARD_MS, SHARDS, type Shard } from '../test/verify/shards.ts'
import { type CheckFile, listChecks, loadCheck } from '../test/verify/suites.ts'

const USAGE = `usage: npm run verify -- --list          list the checks
       npm run verify -- NAME [NAME…]   run checks at full size
       npm run nightly                  run every shard (takes hours)
       npm run nightly -- NAME [NAME…]  run shards or checks; the shards are ${Object.keys(SHARDS).join(', ')}
`

type Outcome = 'passed' | 'skipped' | 'failed'

const all = listChecks()
const results: Record<Outcome, string[]> = { passed: [], skipped: [], failed: [] }

process.exitCode = await main()

async function main(): Promise<number> {
  const flag = { type: 'boolean' } as const
  const { values, positionals } = parseArgs({
    options: { list: flag, help: flag, nightly: flag },
    strict: false,
    allowPositionals: true,
  })
  const isNightly = values.nightly === true
  if (values.list === true) return list(all)
  if (values.help === true || (positionals.length === 0 && !isNightly)) {
    process.stdout.write(USAGE)
    return values.help === true ? 0 : 2
  }
  const names = positionals.length === 0 ? Object.keys(SHARDS) : positionals
  const known = [...all.map(({ name }) => name), ...Object.keys(SHARDS)]
  for (const name of names) {
    if (!known.includes(name)) {
      const guess = nearest(name, known)
      return usageError(`unknown check "${name}"; ${guess === undefined ? 'see --list' : `did you mean "${guess}"?`}`)
    }
    if (!isNightly && (fileOf(name)?.suite ?? 'nightly') === 'nightly') {
      return usageError(`"${name}" takes longer than five minutes; run: npm run nightly -- ${name}`)
    }
  }
  const checks = names.flatMap((name) => SHARDS[name]?.checks ?? name)
  if (checks.some((name) => /interop|nightly/.test(fileOf(name)?.suite ?? ''))) installPeers(log)
  return runAll(names)
}

function fileOf(name: string): CheckFile | undefined {
  return all.find((file) => file.name === name)
}

function log(text: string): void {
  process.stderr.write(`${text}\n`)
}

/** Prints a missed speed target, in the form that GitHub Actions shows in the summary of a run. */
function warn(text: string): void {
  process.stdout.write(`::warning::missed a speed target: ${text}\n`)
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
  log(message)
  return 2
}

async function runAll(names: readonly string[]): Promise<number> {
  const interrupt = new AbortController()
  process.once('SIGINT', () => interrupt.abort(new Error('interrupted')))
  for (const name of names) {
    if (interrupt.signal.aborted) break
    const file = fileOf(name)
    if (file === undefined) await runShard(name, SHARDS[name] as Shard, interrupt.signal)
    else results[await runOne(file, interrupt.signal)].push(name)
  }
  for (const outcome of ['skipped', 'failed'] as const) {
    if (results[outcome].length > 0) process.stdout.write(`${outcome}: ${results[outcome].join(', ')}\n`)
  }
  process.stdout.write(`${results.passed.length} passed, ${results.failed.length} failed\n`)
  return results.failed.length > 0 || interrupt.signal.aborted ? 1 : 0
}

/** Runs each check of a shard in its own process, so that one that hangs or crashes does not stop the others. */
async function runShard(name: string, { concurrency, checks }: Shard, signal: AbortSignal): Promise<void> {
  const started = performance.now()
  const failedBefore = results.failed.length
  const queue = checks.entries()
  const work = async (): Promise<void> => {
    for (const [i, check] of queue) {
      if (signal.aborted) return
      log(`… ${name}, ${i + 1} of ${checks.length}: ${check}`)
      const args = [builtScript('tools/verify.js'), '--nightly', check]
      const { code, stdout, stderr } = await runProgram(process.execPath, args, { timeoutMs: MAX_SHARD_MS })
      process.stdout.write(stdout.replace(/^(?:(?:skipped|failed): \S+|\d passed, \d failed)\n/gm, ''))
      if (code !== 0) process.stdout.write(`${check} exited with code ${code}, after:\n${stderr.slice(-1000)}\n`)
      results[code !== 0 ? 'failed' : /^skipped: /m.test(stdout) ? 'skipped' : 'passed'].push(check)
    }
  }
  await Promise.all(Array.from({ length: concurrency }, work))
  const ms = performance.now() - started
  if (ms > MAX_SHARD_MS) {
    const problem = `${name} (longer than ${MAX_SHARD_MS / 60_000} minutes)`
    if (areTargetsEnforced()) results.failed.push(problem)
    else warn(problem)
  }
  const outcome = signal.aborted ? 'was interrupted' : results.failed.length > failedBefore ? 'failed' : 'passed'
  process.stdout.write(`shard ${name} ${outcome} after ${(ms / 60_000).toFixed(1)} min\n\n`)
}

/** Runs one check at full size and prints its report. */
async function runOne(file: CheckFile, signal: AbortSignal): Promise<Outcome> {
  const check = await loadCheck(file)
  const report = new CollectingReport((text) => log(`  … ${text}`))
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
  for (const warning of report.warnings) warn(`${check.name}: ${warning}`)
  for (const failure of report.failures) process.stdout.write(`  FAILED: ${failure}\n`)
  if (report.skipped !== undefined) process.stdout.write(`  skipped: ${report.skipped}\n`)
  const outcome = report.passed ? 'passed' : report.failures.length > 0 ? 'failed' : 'skipped'
  process.stdout.write(`  ${outcome} after ${seconds} s\n\n`)
  return outcome
}
