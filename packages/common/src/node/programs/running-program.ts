import type { ChildProcessWithoutNullStreams } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import { ProcessGroup } from './process-group.ts'
import type { ProgramOptions, ProgramResult, ProgramFailure } from './program-api.ts'

/** A program that writes more bytes than this is terminated. */
const MAX_WRITTEN_BYTES = 1 << 20
const MAX_STDOUT_BYTES = 1 << 16
const MAX_STDERR_BYTES = 1000
/** How long a program's child processes may keep running after the program exits, in milliseconds. */
const SETTLE_MS = 500

/** The process groups of the running programs. They are killed when this process exits. */
const running = new Set<ProcessGroup>()
const killRunning = (): void => running.forEach((group) => group.kill())

/** Supervises a spawned program and collects its output. */
export class RunningProgram {
  readonly #child: ChildProcessWithoutNullStreams
  readonly #group: ProcessGroup
  readonly #closed: Promise<unknown>
  readonly #output: Buffer[] = []
  #outputLeft = MAX_STDOUT_BYTES
  #written = 0
  #stderr = Buffer.alloc(0)
  #failure: ProgramFailure | undefined

  constructor(child: ChildProcessWithoutNullStreams) {
    this.#child = child
    this.#group = new ProcessGroup(child.pid as number)
    this.#closed = new Promise((resolve) => child.once('close', resolve))
    child.stdout.on('data', (chunk: Buffer) => this.#onStdout(chunk))
    child.stderr.on('data', (chunk: Buffer) => this.#onStderr(chunk))
    for (const stream of child.stdio) stream?.on('error', () => {}) // the program may exit without reading its input
  }

  /** Resolves once the program and its process group have exited. */
  async finish({ input, timeoutMs, signal }: ProgramOptions): Promise<Omit<ProgramResult, 'durationMs'>> {
    const onAbort = (): void => this.#stop('aborted')
    const timer = setTimeout(() => this.#stop('timeout'), timeoutMs)
    signal?.addEventListener('abort', onAbort, { once: true })
    if (signal?.aborted === true) onAbort()
    if (running.add(this.#group).size === 1) process.on('exit', killRunning)
    this.#child.stdin.end(input)
    const exitCode = await new Promise<number | null>((resolve) => this.#child.once('exit', resolve))
    clearTimeout(timer)
    signal?.removeEventListener('abort', onAbort)
    await this.#terminateGroup()
    if (running.delete(this.#group) && running.size === 0) process.off('exit', killRunning)
    if (exitCode !== 0) this.#failure ??= 'exit'
    return {
      failure: this.#failure,
      exitCode: exitCode ?? undefined,
      output: Buffer.concat(this.#output),
      stderr: this.#stderr.toString().trim(),
    }
  }

  async #terminateGroup(): Promise<void> {
    if (await this.#group.isRunningAfter(SETTLE_MS)) this.#stop('orphaned-children')
    await this.#group.terminate()
    await Promise.race([this.#closed, sleep(SETTLE_MS, undefined, { ref: false })]) // a process that left the group may keep the pipes open forever
    for (const stream of this.#child.stdio) stream?.destroy()
  }

  #stop(failure: ProgramFailure): void {
    this.#failure ??= failure
    void this.#group.terminate()
  }

  #onStdout(chunk: Buffer): void {
    const kept = chunk.subarray(0, this.#outputLeft)
    this.#outputLeft -= kept.length
    if (kept.length > 0) this.#output.push(Buffer.from(kept))
    this.#count(chunk)
  }

  #onStderr(chunk: Buffer): void {
    this.#stderr = Buffer.concat([this.#stderr, chunk]).subarray(-MAX_STDERR_BYTES)
    this.#count(chunk)
  }

  /** Enforces the output limit by terminating the program and closing its pipes. */
  #count({ length }: Buffer): void {
    this.#written += length
    if (this.#written <= MAX_WRITTEN_BYTES) return
    this.#stop('output-limit')
    this.#child.stdout.destroy()
    this.#child.stderr.destroy()
  }
}
