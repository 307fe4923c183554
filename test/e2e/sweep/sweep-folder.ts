import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { TestProcess } from '../../support/child-process.ts'
import { HEARSAY_LAB } from '../../support/project.ts'
import { type ProgramResult, runProgram } from '../../support/run-program.ts'

const TIMEOUT_MS = 600_000

/** A sweep in a temporary directory, run through the built CLI. */
export class SweepFolder implements Disposable {
  readonly points: number
  readonly #folder = mkdtempSync(join(tmpdir(), 'hearsay-sweep-'))
  readonly #signal: AbortSignal

  /** @param text - The contents of the sweep file. */
  constructor(text: string, points: number, signal: AbortSignal) {
    this.points = points
    this.#signal = signal
    writeFileSync(this.#sweep, text)
  }

  /** Runs the sweep to completion. */
  run(out: string, ...args: string[]): Promise<ProgramResult> {
    return runProgram(process.execPath, this.#command(out, args), { timeoutMs: TIMEOUT_MS, signal: this.#signal })
  }

  /** Starts the sweep as a process that the caller can interrupt. */
  start(out: string, ...args: string[]): TestProcess {
    return new TestProcess(process.execPath, this.#command(out, args))
  }

  read(out: string): string {
    return existsSync(this.path(out)) ? readFileSync(this.path(out), 'utf8') : ''
  }

  lines(out: string): number {
    return this.read(out).split('\n').length - 1
  }

  path(out: string): string {
    return join(this.#folder, out)
  }

  [Symbol.dispose](): void {
    rmSync(this.#folder, { recursive: true, force: true })
  }

  get #sweep(): string {
    return this.path('sweep.yaml')
  }

  #command(out: string, args: readonly string[]): string[] {
    return [HEARSAY_LAB, 'sweep', 'run', this.#sweep, '--out', this.path(out), '--json', ...args]
  }
}
