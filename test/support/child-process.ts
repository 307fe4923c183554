import { type ChildProcess, spawn } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { tracked } from './tracked-child.ts'
import { waitUntil } from './wait-until.ts'

/** A child process that never outlives the test process. */
export class TestProcess {
  readonly child: ChildProcess
  /** Resolves when the process exits. Its output may not have been read completely. */
  readonly exited: Promise<void>
  /** Resolves when the process has exited and all output, including its children's, has been read. */
  readonly closed: Promise<void>
  /** The tail of its output, for failure messages. */
  output = ''

  /** @param onLine - Receives every line of stdout and stderr. */
  constructor(
    command: string,
    args: readonly string[],
    env: Readonly<Record<string, string | undefined>> = {},
    onLine?: (line: string) => void,
  ) {
    this.child = tracked(spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'], env: { ...process.env, ...env } }))
    this.exited = new Promise((resolve) => {
      this.child.once('error', () => resolve())
      this.child.once('exit', () => resolve())
    })
    this.closed = new Promise((resolve) => {
      this.child.once('error', () => resolve())
      this.child.once('close', () => resolve())
    })
    for (const stream of [this.child.stdout, this.child.stderr]) {
      if (stream !== null && onLine !== undefined) createInterface({ input: stream }).on('line', onLine)
      stream?.setEncoding('utf8').on('data', (text: string) => {
        this.output = (this.output + text).slice(-20_000)
      })
    }
  }

  get pid(): number {
    return this.child.pid ?? 0
  }

  /** Sends SIGKILL and waits for the process to exit. */
  kill(): Promise<void> {
    this.child.kill('SIGKILL')
    return this.exited
  }

  /** Sends SIGSTOP and waits until it has reached every thread, because a thread can still work until then. Needs Linux. */
  async pause(): Promise<void> {
    this.child.kill('SIGSTOP')
    const tasks = `/proc/${this.pid}/task`
    const isStopped = (id: string): boolean => /^State:\s+T/m.test(readFileSync(`${tasks}/${id}/status`, 'utf8'))
    await waitUntil('the process has stopped', () => readdirSync(tasks).every(isStopped))
  }

  signal(signal: NodeJS.Signals): void {
    this.child.kill(signal)
  }
}
