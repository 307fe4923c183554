import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { errorMessage } from 'hearsay-common'
import { CliError, EXIT } from '../exit-codes.ts'

/** The parameters for one run of the user's command. A watch runs that command whenever its result changes. */
export interface Run {
  readonly input: string
  readonly index: string | undefined
  readonly timeoutMs: number
  /** When this signal aborts, the command receives SIGTERM. */
  readonly signal: AbortSignal
}

/**
 * Runs a command without a shell, and waits for it to exit. A failure is reported on standard error.
 * @throws {CliError} If the program does not exist or is not executable.
 */
export async function runOnChange([program = '', ...args]: readonly string[], run: Run): Promise<void> {
  const { input, index, timeoutMs, signal } = run
  const env = { ...process.env, CONSUL_INDEX: index }
  const child = spawn(program, args, { env, stdio: ['pipe', 'inherit', 'inherit'] })
  const stop = (): void => void child.kill('SIGTERM')
  const report = (problem: string): void => void process.stderr.write(`hearsay: ${program} ${problem}\n`)
  const timer = setTimeout(() => {
    report(`did not finish within ${timeoutMs / 1000} s: see --run-timeout`)
    child.kill('SIGKILL')
  }, timeoutMs)
  signal.addEventListener('abort', stop)
  child.stdin?.on('error', () => {}).end(`${input}\n`) // the command need not read its input
  try {
    const [code, killedBy] = (await once(child, 'exit')) as [number | null, string | null]
    if (code !== 0) report(code === null ? `was killed by ${killedBy}` : `exited with code ${code}`)
  } catch (cause) {
    const problem = `cannot be started: ${errorMessage(cause)}`
    const { code } = cause as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'EACCES') throw new CliError(EXIT.usage, `${program} ${problem}`, { cause })
    report(problem)
  } finally {
    clearTimeout(timer)
    signal.removeEventListener('abort', stop)
    child.stdin?.destroy()
  }
}
