import { fstatSync, write, writeSync } from 'node:fs'

const STDERR = 2
/** The maximum number of buffered characters. Beyond it, the oldest lines are dropped. */
const MAX_WAITING = 1 << 20
const RETRY_MS = 50
/**
 * At exit, the reader has `backlogMs` for all waiting lines. It then has `tailMs` for the last `tailLength` characters,
 * which say why the process stopped. The wait ends early if the reader takes nothing for `idleMs`.
 */
const EXIT_LIMITS = { backlogMs: 3000, tailMs: 2000, tailLength: 3072, idleMs: 2000 }

/**
 * Writes lines to standard error. It never blocks, even if the reader has stalled or exited, or the disk is full.
 * Node.js streams are avoided because they can block, buffer without limit, and stop working after an error.
 */
export class LogOutput {
  /** The output of this process's log, if one is open. Other text for standard error must queue behind its lines. */
  static current: LogOutput | undefined
  /** The number of lines that were dropped. */
  dropped = 0
  readonly #describeGap: (lines: number) => string
  /** Whether standard error is a file. Files have no non-blocking mode, so they are written by the thread pool. */
  readonly #isFile = fstatSync(STDERR, { bigint: true }).isFile() // exitOnClosedOutput() explains `bigint`
  readonly #waiting: string[] = []
  #waitingLength = 0
  #reported = 0
  #unwritten = Buffer.alloc(0)
  #isBusy = false

  /** @param describeGap - Returns a log line that reports how many lines were dropped. */
  constructor(describeGap: (lines: number) => string) {
    this.#describeGap = describeGap
    process.stderr.on('error', () => {})
    process.prependListener('exit', () => this.#flushAtExit())
    LogOutput.current = this
  }

  /** Whether the thread pool is writing to the file. If the process exited now, later lines could overtake that write. */
  get isWriting(): boolean {
    return this.#isBusy && this.#unwritten.length === 0
  }

  write(line: string): void {
    this.#waiting.push(line)
    this.#waitingLength += line.length
    this.#dropOldest(MAX_WAITING)
    if (!this.#isBusy) this.#flush()
  }

  #dropOldest(maxLength: number): void {
    for (; this.#waitingLength > maxLength && this.#waiting.length > 1; this.dropped++)
      this.#waitingLength -= this.#waiting.shift()?.length ?? 0
  }

  #flush(): void {
    this.#isBusy = this.#isFile ? this.#fill() : this.#writeNow() !== undefined
    if (!this.#isBusy) return
    const retry = (): void => void setTimeout(() => this.#flush(), RETRY_MS).unref()
    if (!this.#isFile) return retry()
    const bytes = this.#unwritten
    this.#unwritten = Buffer.alloc(0) // so that an exit does not write them again
    write(STDERR, bytes, (error, written) => {
      this.#unwritten = bytes.subarray(error ? 0 : written)
      if (error) retry()
      else this.#flush()
    })
  }

  /**
   * Refills the write buffer from the waiting lines, if the buffer is empty. Returns whether there is anything to
   * write.
   */
  #fill(): boolean {
    if (this.#unwritten.length > 0) return true
    const gap = this.dropped > this.#reported ? this.#describeGap(this.dropped - this.#reported) : ''
    // A pipe or terminal gets one line at a time, because its reader may be slow, and lines can no longer be dropped
    // once they are in the write buffer.
    const batch = this.#waiting.splice(0, this.#isFile ? Infinity : 1).join('')
    this.#unwritten = Buffer.from(gap + batch)
    this.#reported = this.dropped
    this.#waitingLength -= batch.length
    return this.#unwritten.length > 0
  }

  /** Writes as many bytes as standard error accepts. Returns the error code if a write fails. */
  #writeNow(): string | undefined {
    try {
      // Set non-blocking mode before every write, because other processes that share the pipe or terminal can change
      // the mode. Blocking mode is never restored, because that could block another agent in the middle of its write.
      const handle = Reflect.get(process.stderr, '_handle') as { setBlocking?(isBlocking: boolean): void } | undefined
      handle?.setBlocking?.(false)
      while (this.#fill()) this.#unwritten = this.#unwritten.subarray(writeSync(STDERR, this.#unwritten))
      return undefined
    } catch (error) {
      return (error as NodeJS.ErrnoException).code ?? ''
    }
  }

  #flushAtExit(): void {
    const { backlogMs, tailMs, tailLength, idleMs } = EXIT_LIMITS
    const neverSet = new Int32Array(new SharedArrayBuffer(4))
    const startedAt = performance.now()
    let writtenAt = startedAt
    for (let before = this.#unwritten; this.#writeNow() === 'EAGAIN'; before = this.#unwritten) {
      const now = performance.now()
      if (this.#unwritten !== before) writtenAt = now
      if (now - writtenAt > idleMs || now - startedAt > backlogMs + tailMs) return
      if (now - startedAt > backlogMs) this.#dropOldest(tailLength)
      Atomics.wait(neverSet, 0, 0, 1) // briefly, because a terminal takes only a few kilobytes at a time
    }
  }
}
