import { closeSync, ftruncateSync, openSync, readSync, writeSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { lock } from 'proper-lockfile'
import { SweepError } from '../plan/sweep-error.ts'
import { type PointRange, pointAt, type SweepPlan } from '../plan/sweep-plan.ts'
import { linePrefix } from './result-line.ts'

/** The maximum length of a result line. A file with a longer line is not a result file. */
const MAX_LINE_BYTES = 1 << 20
const CHUNK_BYTES = 1 << 16

/**
 * The file lock's timing, in milliseconds. If the holder is killed, its lock expires after `stale`. A new process must
 * therefore keep retrying for longer than `stale`.
 */
const LOCK_OPTIONS = { update: 1000, stale: 5000 }
const LOCK_RETRIES = 26
const LOCK_RETRY_MS = 250

/**
 * A sweep's append-only result file: one JSON line per point, in plan order. The line count shows how many points are
 * done.
 */
export class ResultFile {
  readonly #fd: number
  readonly #path: string
  #release: (() => Promise<void>) | undefined
  #points = 0

  private constructor(path: string) {
    this.#path = path
    this.#fd = openFile(path)
  }

  /**
   * Opens or creates the file, locks it, and truncates an incomplete last line.
   *
   * @param options - `fresh` discards the existing contents. `signal` cancels the wait for the lock.
   * @throws The signal's reason if it aborts before the file is locked. The file is then left unchanged.
   * @throws SweepError if another process is writing the file, or if its contents are not a prefix of the points in
   *   `range`. The file is then left unchanged.
   */
  static async open(
    path: string,
    plan: SweepPlan,
    range: PointRange,
    { fresh = false, signal }: { readonly fresh?: boolean; readonly signal?: AbortSignal } = {},
  ): Promise<ResultFile> {
    const file = new ResultFile(path)
    try {
      await file.#lock(signal)
      signal?.throwIfAborted()
      if (fresh) ftruncateSync(file.#fd, 0)
      const { points, bytes } = verifyExistingLines(file.#fd, path, plan, range)
      ftruncateSync(file.#fd, bytes)
      file.#points = points
      return file
    } catch (error) {
      await file.close()
      throw error
    }
  }

  /** The number of points that the file contained when it was opened. */
  get points(): number {
    return this.#points
  }

  /** Appends complete lines. @throws SweepError if the lock has been lost */
  append(lines: string): void {
    if (this.#release === undefined)
      throw new SweepError(this.#path, 'its lock was removed or taken by another process')
    const bytes = Buffer.from(lines)
    for (let offset = 0; offset < bytes.length; ) offset += writeSync(this.#fd, bytes, offset)
  }

  async close(): Promise<void> {
    closeSync(this.#fd)
    await this.#release?.()
  }

  async #lock(signal: AbortSignal | undefined): Promise<void> {
    for (let retries = 0; !(await this.#tryLock()); retries++) {
      if (retries === LOCK_RETRIES) throw new SweepError(this.#path, 'is being written by another process')
      await sleep(LOCK_RETRY_MS, undefined, { signal }).catch(() => signal?.throwIfAborted())
    }
  }

  /** Returns false if another process holds the lock. */
  async #tryLock(): Promise<boolean> {
    const onCompromised = (): void => (this.#release = undefined)
    try {
      this.#release = await lock(this.#path, { ...LOCK_OPTIONS, onCompromised })
      return true
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException
      if (code === 'ELOCKED') return false
      throw new SweepError(this.#path, `cannot be locked: ${message}`, { cause: error })
    }
  }
}

function openFile(path: string): number {
  try {
    return openSync(path, 'a+')
  } catch (error) {
    throw new SweepError(path, `cannot be written: ${(error as Error).message}`, { cause: error })
  }
}

/**
 * Checks the existing lines against the plan. Returns the number of complete lines, and their total length in bytes.
 */
function verifyExistingLines(
  fd: number,
  path: string,
  plan: SweepPlan,
  range: PointRange,
): { points: number; bytes: number } {
  let points = 0
  let bytes = 0
  for (const { text, isComplete } of linesOf(fd, path)) {
    const index = range.from + points
    const isOurs =
      index < range.to && (isComplete ? isLineOf : isPartialLine)(text, linePrefix(plan.task, pointAt(plan, index)))
    if (!isOurs) throw new SweepError(`${path}:${points + 1}`, FOREIGN_LINE_MESSAGE)
    if (!isComplete) break
    points++
    bytes += Buffer.byteLength(text) + 1
  }
  return { points, bytes }
}

const FOREIGN_LINE_MESSAGE = 'does not belong to this sweep; choose another --out, or pass --fresh to start over'

function isLineOf(line: string, prefix: string): boolean {
  if (!line.startsWith(prefix)) return false
  try {
    JSON.parse(line)
    return true
  } catch {
    return false
  }
}

/** Returns whether `text` could be a truncated result line. The complete line would begin with `prefix`. */
function isPartialLine(text: string, prefix: string): boolean {
  return text.startsWith(prefix) || prefix.startsWith(text)
}

/** Yields the file's lines without their newlines. Text after the last newline is marked incomplete. */
function* linesOf(fd: number, path: string): Generator<{ readonly text: string; readonly isComplete: boolean }> {
  const chunk = Buffer.alloc(CHUNK_BYTES)
  let rest = Buffer.alloc(0)
  for (let at = 0, read = 0; (read = readSync(fd, chunk, 0, CHUNK_BYTES, at)) > 0; at += read) {
    let text = Buffer.concat([rest, chunk.subarray(0, read)])
    for (let end = text.indexOf(10); end !== -1; end = text.indexOf(10)) {
      yield { text: text.toString('utf8', 0, end), isComplete: true }
      text = text.subarray(end + 1)
    }
    if (text.length > MAX_LINE_BYTES) throw new SweepError(path, FOREIGN_LINE_MESSAGE)
    rest = text
  }
  if (rest.length > 0) yield { text: rest.toString('utf8'), isComplete: false }
}
