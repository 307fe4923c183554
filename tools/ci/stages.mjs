/**
 * @typedef {object} Result
 * @property {number} passed
 * @property {number} failed
 * @property {number} skipped
 * @property {string[]} failures - The lines that start with "FAILED".
 */

/** Returns the result of a command that failed outside any test. */
export function failure(name, reason) {
  return { passed: 0, failed: 1, skipped: 0, failures: [`FAILED ${name}: ${reason}`] }
}

/** Adds results up. */
function sum(results) {
  const total = (key) => results.reduce((count, result) => count + result[key], 0)
  const failures = results.flatMap((result) => result.failures)
  return { passed: total('passed'), failed: total('failed'), skipped: total('skipped'), failures }
}

/**
 * Runs stages in order. Then prints their durations and failures, and the combined counts as the last line.
 * @param {{ name: string, run: (print: (line: string) => void) => Promise<Result> }[]} stages
 * @returns The exit code.
 */
export async function runStages(stages, { stopAtFailure, print }) {
  const results = []
  const summary = []
  for (const { name, run } of stages) {
    if (stopAtFailure && sum(results).failed > 0) {
      summary.push(`${name}: not run`)
      continue
    }
    print(`\n== ${name}`)
    const startedMs = performance.now()
    const result = await run(print).catch((error) => failure(name, error.message))
    results.push(result)
    summary.push(`${name}: ${result.failed > 0 ? 'failed' : 'passed'} after ${secondsSince(startedMs)} s`)
  }
  const { passed, failed, skipped, failures } = sum(results)
  if (skipped > 0) summary.push(`skipped tests: ${skipped}`)
  for (const line of ['\n== summary', ...summary, ...failures, `${passed} passed, ${failed} failed`]) print(line)
  return failed > 0 ? 1 : 0
}

/**
 * Runs test files in order, several at once, until one fails or the time is used up. A file does not start if its
 * expected duration exceeds the remaining time. A file that is cut off counts neither as passed nor as failed.
 * @param {{ file: string, expectedMs: number }[]} tests
 * @param {(file: string, timeoutMs: number) => Promise<Result | undefined>} runFile - Returns undefined on a timeout.
 */
export async function runUntilDeadline(tests, runFile, { remainingMs, concurrency, print }) {
  const results = []
  const queue = tests.values()
  const work = async () => {
    for (const { file, expectedMs } of queue) {
      if (sum(results).failed > 0) return
      if (expectedMs > remainingMs()) continue
      const startedMs = performance.now()
      const result = await runFile(file, remainingMs())
      if (result === undefined) return print(`not run, because the deadline cut it off: ${file}`)
      results.push(result)
      print(`${result.failed > 0 ? 'failed' : 'passed'} after ${secondsSince(startedMs)} s: ${file}`)
    }
  }
  await Promise.all(Array.from({ length: concurrency }, work))
  return { ...sum(results), finishedFiles: results.length }
}

function secondsSince(startedMs) {
  return Math.round((performance.now() - startedMs) / 1000)
}
