import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { errorMessage } from '../../errors.ts'
import type { ProgramOptions, ProgramResult } from './program-api.ts'
import { RunningProgram } from './running-program.ts'

/**
 * Runs a program in its own process group. Never rejects, and resolves only after the whole group has been terminated.
 * See {@link ProgramResult} for the limit on captured output.
 */
export async function runProgram(options: ProgramOptions): Promise<ProgramResult> {
  const startedAt = performance.now()
  const outcome = await start(options).then(
    (child) => new RunningProgram(child).finish(options),
    (error: unknown) => ({
      failure: 'spawn-failed' as const,
      exitCode: undefined,
      output: new Uint8Array(0),
      stderr: errorMessage(error),
    }),
  )
  return { ...outcome, durationMs: performance.now() - startedAt }
}

/**
 * Matches the environment variables to hide from child processes: secrets, paths of secrets, and systemd's variables.
 */
const PRIVATE = /^HEARSAY_|^(?:SERF_RPC_AUTH|CONSUL_HTTP_(?:TOKEN|AUTH)|CREDENTIALS_DIRECTORY|NOTIFY_SOCKET)$/

/**
 * Returns the environment for a child process: `process.env` without private variables such as keys and credentials.
 */
export function inheritedEnvironment(): Record<string, string | undefined> {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !PRIVATE.test(name)))
}

function start({ command, env = inheritedEnvironment() }: ProgramOptions): Promise<ChildProcessWithoutNullStreams> {
  return new Promise((resolve, reject) => {
    const [program = '', ...args] = command
    const detached = process.platform !== 'win32' // there, it would open a console window
    const child = spawn(program, args, { detached, env })
    child.once('spawn', () => resolve(child))
    child.once('error', reject)
  })
}
