import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { rootCertificates } from 'node:tls'
import { runChild } from './child.mjs'
import { at, readIfExists, ROOT } from './root.mjs'
import { log } from './log.mjs'

/** Runs vitest, prints the counts as the last line and returns the exit code. */
export async function runTests(config, args) {
  const folder = mkdtempSync(join(tmpdir(), 'hearsay-test-'))
  const report = join(folder, 'report.json')
  const reporters = ['--reporter=default', '--reporter=json', `--outputFile.json=${report}`]
  if (['full', 'interop'].includes(process.env.HEARSAY_SUITE))
    reporters.push(`--reporter=${at('tools/setup/early-failures.mjs')}`)
  const vitest = at('node_modules/vitest/vitest.mjs')
  keepExtraCertificatesForNpm(folder)
  const code = await runChild(process.execPath, [vitest, 'run', '--config', config, ...reporters, ...args], {
    stdout: 'inherit',
  })
  const json = readIfExists(report)
  const counts = countTests(json, code)
  if (json !== undefined && process.env.HEARSAY_SUITE) saveDurations(json, process.env.HEARSAY_SUITE)
  for (const failure of describeFailures(json)) process.stdout.write(`${failure}\n`)
  rmSync(folder, { recursive: true, force: true })
  if (counts.passed + counts.failed === 0) log('no test ran')
  process.stdout.write(`${describeCounts(counts)}\n`)
  return code !== 0 || counts.failed > 0 || counts.passed === 0 ? 1 : 0
}

/**
 * With `NODE_EXTRA_CA_CERTS`, Node parses every certificate when it starts, which triples the cost of starting it. The
 * tests start thousands of processes, and only npm needs those certificates.
 */
function keepExtraCertificatesForNpm(folder) {
  const extra = readIfExists(process.env.NODE_EXTRA_CA_CERTS)
  if (extra === undefined) return
  writeFileSync(join(folder, 'ca.pem'), [...rootCertificates, extra].join('\n'))
  process.env.npm_config_cafile ??= join(folder, 'ca.pem')
  delete process.env.NODE_EXTRA_CA_CERTS
}

/** Writes the seconds that each test file took to `.durations/SUITE.txt`, slowest first. */
function saveDurations(json, suite) {
  const lines = JSON.parse(json)
    .testResults.map(({ name, startTime, endTime }) => [(endTime - startTime) / 1000, relative(ROOT, name)])
    .sort(([a], [b]) => b - a)
    .map(([seconds, file]) => `${seconds.toFixed(1)} ${file}\n`)
  mkdirSync(at('.durations'), { recursive: true })
  writeFileSync(at('.durations', `${suite}.txt`), lines.join(''))
}

/** Formats the counts as "N passed, N failed", followed by the number skipped if there are any. */
export function describeCounts({ passed, failed, skipped }) {
  return `${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`
}

/**
 * Counts the tests in a vitest JSON report. A file that could not be loaded counts as one failure, and so does a run
 * that failed outside any test (an unhandled error or a crash).
 */
export function countTests(json, exitCode) {
  const counts = { passed: 0, failed: 0, skipped: 0 }
  for (const file of json === undefined ? [] : JSON.parse(json).testResults) {
    for (const test of file.assertionResults) count(counts, test.status)
    const hasFailedTest = file.assertionResults.some((test) => test.status === 'failed')
    if (file.status === 'failed' && !hasFailedTest) counts.failed++
  }
  if (exitCode !== 0 && counts.failed === 0 && counts.passed > 0) counts.failed++
  if (json === undefined) counts.failed++
  return counts
}

/** Returns one line for each failed test or unloadable file in a vitest JSON report. */
export function describeFailures(json) {
  const line = (name, message = '') => `FAILED ${name}: ${message.split('\n', 1)[0].slice(0, 300)}`
  return (json === undefined ? [] : JSON.parse(json).testResults).flatMap((file) => {
    const name = relative(ROOT, file.name)
    const failed = file.assertionResults.filter((test) => test.status === 'failed')
    if (file.status === 'failed' && failed.length === 0) return [line(name, file.message)]
    return failed.map((test) => line(`${name} > ${test.title}`, test.failureMessages?.[0]))
  })
}

function count(counts, status) {
  if (status === 'passed') counts.passed++
  else if (status === 'failed') counts.failed++
  else counts.skipped++
}
