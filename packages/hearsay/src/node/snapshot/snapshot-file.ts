import { type FileHandle, open, rename } from 'node:fs/promises'

/** What a file needs of its node. */
export interface SnapshotContext {
  /** The fewest lines that say all that was appended so far. */
  whole(): string
  later(delayMs: number, action: () => void): () => void
  /** Virtual time stands still meanwhile. */
  outside<T>(work: Promise<T>): Promise<T>
  readonly onFailure: (reason: unknown) => void
}

/** A file is written anew when it is longer than this, and than twice what it would be then, bytes. Serf's threshold. */
const MIN_LIMIT = 128 << 10
/** After a failure nothing is written for so long, ms; as Serf. */
const RECOVERY_MS = 30_000

/**
 * A file that grows line by line and is written anew when it has become long, or when writing has failed. There is one
 * write at a time; what comes meanwhile goes with the next one, so that a slow disk stops nobody.
 */
export class SnapshotFile {
  readonly #path: string
  readonly #context: SnapshotContext
  #waiting = ''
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
    if (this.#isFailing) return // it will be in the whole
    this.#waiting += `${line}\n`
    this.#begin()
  }

  /** Resolves when all is on the disk, or cannot be. */
  async close(): Promise<void> {
    await this.#writing
    this.#stopRecovery()
    await this.#handle?.datasync().catch(this.#context.onFailure)
    await this.#handle?.close().catch(this.#context.onFailure)
    this.#handle = undefined
  }

  #begin(): void {
    this.#writing ??= this.#context.outside(this.#writeAll())
  }

  async #writeAll(): Promise<void> {
    try {
      do await this.#write()
      while (this.#waiting !== '')
    } catch (error) {
      await this.#fail(error)
    }
    this.#writing = undefined
  }

  async #write(): Promise<void> {
    await Promise.resolve() // the rest of what happens in this moment goes along
    const text = this.#waiting
    this.#waiting = ''
    if (this.#handle === undefined || this.#size > this.#limit) return this.#rewrite()
    await this.#handle.appendFile(text)
    this.#size += Buffer.byteLength(text)
  }

  /** Whoever reads the file finds the old one or the new one. */
  async #rewrite(): Promise<void> {
    const text = this.#context.whole()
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
    this.#limit = Math.max(MIN_LIMIT, 2 * this.#size)
  }

  /** What is there may end within a line: the next try begins anew. */
  async #fail(reason: unknown): Promise<void> {
    this.#isFailing = true
    this.#waiting = ''
    const handle = this.#handle
    this.#handle = undefined
    await handle?.close().catch(() => {}) // the first failure is told
    this.#context.onFailure(reason)
    this.#stopRecovery = this.#context.later(RECOVERY_MS, () => {
      this.#isFailing = false
      this.#begin()
    })
  }
}
