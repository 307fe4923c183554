import { runProgram } from 'hearsay-common/node'
import type { Check } from '../definitions.ts'
import { type CheckResult, failure } from './probe.ts'

/** Runs a program. Exit code 0 means passing, and 1 means warning. */
export async function probeScript({ args = [] }: Check, signal: AbortSignal): Promise<CheckResult> {
  const result = await runProgram({ command: args, timeoutMs: 0x7fffffff, signal }) // the signal carries the timeout
  const output = Buffer.from(result.output).toString() + result.stderr
  const what = `Script ${args[0]}`
  if (result.failure === 'output-limit') return failure(what, 'wrote more than 1 MiB and was killed', signal)
  if (result.failure === 'aborted' || result.exitCode === undefined) return failure(what, output || 'killed', signal)
  return { status: result.exitCode === 0 ? 'passing' : result.exitCode === 1 ? 'warning' : 'critical', output }
}
