import { type FileHandle, open, rename } from 'node:fs/promises'

/** The node functions that a {@link SnapshotFile} needs. */
export interface SnapshotContext {
  /** Returns the current state as a minimal set of lines. */
  compactedText(): string
  schedule(delayMs: number, action: () => void): () => void
  /** Pauses virtual time while real I/O is pending. */
  trackExternal<T>(work: Promise<T>): Promise<T>
  readonly onFailure: (reason: unknown) => void
}

/**
 * The file is compacted when it exceeds both this many bytes and twice its last compacted size. The threshold is
 * Serf's.
 */
const MIN_COMPACTION_BYTES = 128 << 10
/** How long writing is suspended after a failure, in milliseconds, as in Serf. */
const RECOVERY_MS = 30_000

/**
 * An append-only file that is rewritten when it grows too large or after a write fails. One write is in flight at a
 * time, and lines appended meanwhile are batched into the next, so a slow disk does not block the node.
 */
export class SnapshotFile {
  readonly #path: string
  readonly #context: SnapshotContext
  #pending = ''
  #handle: FileHandle | undefined
  #size = 0
  #limit = 0
  #writing: Promise<void> | undefined
  #isFailing = false
  #stopRecovery: () => void = () => {}

  constructor(path: string, context: SnapshotContext) {
    this.#path = path
    this.#context = context
  }

  append(line: string): void {
    if (this.#isFailing) return // the rewrite after recovery includes this line
    this.#pending += `${line}\n`
    this.#startWriting()
  }

  /** Resolves once pending lines have been flushed to disk or have failed. */
  async close(): Promise<void> {
    await this.#writing
    this.#stopRecovery()
    await this.#handle?.datasync().catch(this.#context.onFailure)
    await this.#handle?.close().catch(this.#context.onFailure)
    this.#handle = undefined
  }

  #startWriting(): void {
    this.#writing ??= this.#context.trackExternal(this.#writeAll())
  }

  async #writeAll(): Promise<void> {
    try {
      do await this.#write()
      while (this.#pending !== '')
    } catch (error) {
      await this.#fail(error)
    }
    this.#writing = undefined
  }

  async #write(): Promise<void> {
    await Promise.resolve() // batch the lines appended in the same tick
    const text = this.#pending
    this.#pending = ''
    if (this.#handle === undefined || this.#size > this.#limit) return this.#rewrite()
    await this.#handle.appendFile(text)
    this.#size += Buffer.byteLength(text)
  }

  /** Replaces the file atomically with the compacted state. */
  async #rewrite(): Promise<void> {
    const text = this.#context.compactedText()
    const temporary = `${this.#path}.compact`
    const handle = await open(temporary, 'w', 0o644)
    try {
      await handle.writeFile(text)
      await handle.datasync()
      await rename(temporary, this.#path)
    } catch (error) {
      await handle.close()
      throw error
    }
    await this.#handle?.close()
    this.#handle = handle
    this.#size = Buffer.byteLength(text)
    this.#limit = Math.max(MIN_COMPACTION_BYTES, 2 * this.#size)
  }

  /** Schedules a full rewrite, because the file may now end in a partial line. */
  async #fail(reason: unknown): Promise<void> {
    this.#isFailing = true
    this.#pending = ''
    const handle = this.#handle
    this.#handle = undefined
    await handle?.close().catch(() => {}) // report the original error instead
    this.#context.onFailure(reason)
    this.#stopRecovery = this.#context.schedule(RECOVERY_MS, () => {
      this.#isFailing = false
      this.#startWriting()
    })
  }
}
