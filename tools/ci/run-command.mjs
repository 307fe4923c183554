import { spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, readdirSync } from 'node:fs'
import { readIfExists, ROOT } from '../setup/root.mjs'
import { failure } from './stages.mjs'

/** Returns a stage that runs npm with these arguments. */
export function npmStage(name, args, env = {}) {
  return { name, run: () => runCommand(name, ['npm', ...args], { env }) }
}

/**
 * Runs a command, and then kills every process that the command has left behind.
 * @param {{ env?: object, timeoutMs?: number, quiet?: boolean }} options - With `quiet`, the output is printed only
 * after a failure.
 * @returns The counts and failures that the command printed, or undefined if the timeout cut the command off.
 */
export async function runCommand(name, [program, ...args], { env, timeoutMs, quiet = false }) {
  const id = randomUUID()
  const child = spawn(program, args, {
    cwd: ROOT,
    env: { ...process.env, ...env, CI_COMMAND_ID: id },
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  })
  await once(child, 'spawn')
  let output = ''
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text) => (output += text))
    if (!quiet) stream.pipe(process.stdout)
  }
  const kill = () => killAll(child.pid, id)
  const timeout = timeoutMs === undefined ? undefined : AbortSignal.timeout(Math.ceil(timeoutMs))
  timeout?.addEventListener('abort', kill)
  process.once('exit', kill)
  child.once('exit', kill)
  const [code] = await once(child, 'close')
  timeout?.removeEventListener('abort', kill)
  process.off('exit', kill)
  if (code === null && timeout?.aborted) return undefined
  const result = parseResult(name, output, code)
  if (quiet && result.failed > 0) process.stdout.write(output)
  return result
}

/** Reads the lines that `run-tests.mjs` prints last. A command that fails without a failed test counts as one failure. */
export function parseResult(name, output, code) {
  const counts = [...output.matchAll(/^(\d+) passed, (\d+) failed(?:, (\d+) skipped)?$/gm)].at(-1) ?? []
  const [passed, failed, skipped] = [1, 2, 3].map((group) => Number(counts[group] ?? 0))
  if (code === 0) return { passed, failed, skipped, failures: [] }
  const failures = output.match(/^FAILED .*/gm) ?? failure(name, `exited with code ${code}`).failures
  return { passed, failed: Math.max(1, failed), skipped, failures }
}

/** Kills a process group. Some descendants start their own group, so on Linux they are found by the id in their environment. */
function killAll(group, id) {
  const pids = existsSync('/proc') ? readdirSync('/proc').filter((entry) => /^\d+$/.test(entry)) : []
  const kill = (pid) => {
    try {
      process.kill(pid, 'SIGKILL')
    } catch {
      // The process has already ended.
    }
  }
  kill(-group)
  for (const pid of pids) if (readIfExists(`/proc/${pid}/environ`)?.includes(id)) kill(Number(pid))
}
