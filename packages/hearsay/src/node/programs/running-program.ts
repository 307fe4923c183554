import type { ChildProcessWithoutNullStreams } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import { ProcessGroup } from './process-group.ts'
import type { ProgramOptions, ProgramResult, ProgramTrouble } from './program-api.ts'

/** Who writes more than this is ended. What follows are our choices too. */
const MAX_WRITTEN = 1 << 20
const MAX_OUTPUT = 1 << 16
const MAX_COMPLAINT = 1000
/** How long what a program has started may outlive it, ms: the rest of a pipe ends a moment later. */
const SETTLE_MS = 500

/** A program that has begun. */
export class RunningProgram {
  readonly #child: ChildProcessWithoutNullStreams
  readonly #group: ProcessGroup
  readonly #closed: Promise<unknown>
  readonly #output: Buffer[] = []
  #outputLeft = MAX_OUTPUT
  #written = 0
  #complaint = Buffer.alloc(0)
  #trouble: ProgramTrouble | undefined

  constructor(child: ChildProcessWithoutNullStreams) {
    this.#child = child
    this.#group = new ProcessGroup(child.pid as number)
    this.#closed = new Promise((resolve) => child.once('close', resolve))
    child.stdout.on('data', (chunk: Buffer) => this.#onOutput(chunk))
    child.stderr.on('data', (chunk: Buffer) => this.#onComplaint(chunk))
    for (const stream of child.stdio) stream?.on('error', () => {}) // it need not read what it is given
  }

  /** Resolves when it is gone, and with it all that it has started. */
  async finish({ input, timeoutMs, signal }: ProgramOptions): Promise<Omit<ProgramResult, 'durationMs'>> {
    const onAbort = (): void => this.#stop('aborted')
    const limit = setTimeout(() => this.#stop('timeout'), timeoutMs)
    signal?.addEventListener('abort', onAbort, { once: true })
    if (signal?.aborted === true) onAbort()
    this.#child.stdin.end(input)
    const exitCode = await new Promise<number | null>((resolve) => this.#child.once('exit', resolve))
    clearTimeout(limit)
    signal?.removeEventListener('abort', onAbort)
    await this.#endOthers()
    if (exitCode !== 0) this.#trouble ??= 'exit'
    return {
      trouble: this.#trouble,
      exitCode: exitCode ?? undefined,
      output: Buffer.concat(this.#output),
      complaint: this.#complaint.toString().trim(),
    }
  }

  async #endOthers(): Promise<void> {
    if (await this.#group.lasts(SETTLE_MS)) this.#stop('left-behind')
    await this.#group.end()
    await Promise.race([this.#closed, sleep(SETTLE_MS, undefined, { ref: false })]) // who has left the group may hold its output for ever
    for (const stream of this.#child.stdio) stream?.destroy()
  }

  #stop(trouble: ProgramTrouble): void {
    this.#trouble ??= trouble
    void this.#group.end()
  }

  #onOutput(chunk: Buffer): void {
    const kept = chunk.subarray(0, this.#outputLeft)
    this.#outputLeft -= kept.length
    if (kept.length > 0) this.#output.push(Buffer.from(kept))
    this.#count(chunk)
  }

  #onComplaint(chunk: Buffer): void {
    this.#complaint = Buffer.concat([this.#complaint, chunk]).subarray(-MAX_COMPLAINT)
    this.#count(chunk)
  }

  /** A flood is not read to its end: its source finds the pipe closed. */
  #count({ length }: Buffer): void {
    this.#written += length
    if (this.#written <= MAX_WRITTEN) return
    this.#stop('flood')
    this.#child.stdout.destroy()
    this.#child.stderr.destroy()
  }
}
