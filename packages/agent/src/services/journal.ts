import { constants, open, readFile, rm, stat } from 'node:fs/promises'
import { HearsayError } from 'hearsay'
import { fileError, writeFileAtomically } from 'hearsay-common/io'
import { NODE_FILES } from 'hearsay-common/node'
import type { Faults } from '../faults.ts'

/**
 * The journal's format version. The file's first line is `{"format":1}`. Future formats must also state their version
 * in the first line, in the same form.
 */
const FORMAT = 1
const RETRY_MS = 2000
/** The journal is compacted when it grows beyond `2 × size after the last compaction + SLACK_BYTES`. */
const SLACK_BYTES = 1 << 20
/** The key under which a fallback copy names the version of the journal that it supersedes. */
const SUPERSEDES = 'supersedes'

/**
 * A durable map, stored as an append-only file. Each line is a JSON object of changes, in which `null` deletes a key. A
 * crash can damage only the last line. Losing that line is safe, because its changes were never reported as durable.
 *
 * While the file cannot be written, a fallback copy on another file system carries the records over a restart.
 */
export class Journal {
  readonly #path: string
  readonly #records: Map<string, unknown>
  readonly #onFailure: (error: HearsayError) => void
  readonly #faults: Faults | undefined
  readonly #fallback: string | undefined
  /** The file's version at startup, until the first write. A fallback copy must not supersede another agent's writes. */
  #loadedVersion: Promise<string> | undefined
  #isCopied = false
  #changes = new Map<string, unknown>()
  /**
   * The number of bytes that may still be appended before the file is rewritten. It is 0 at startup and after a failed
   * write, because the last line may then be damaged.
   */
  #spareBytes = 0
  #latest: Promise<void> = Promise.resolve()
  #isQueued = false
  #retry: NodeJS.Timeout | undefined
  #isClosed = false
  #isFailing = false

  constructor(
    path: string,
    records: Map<string, unknown>,
    onFailure: (error: HearsayError) => void,
    faults?: Faults,
    fallback?: string,
  ) {
    this.#faults = faults
    this.#path = path
    this.#records = records
    this.#onFailure = onFailure
    this.#fallback = fallback
    this.#loadedVersion = versionOf(path)
    this.set(SUPERSEDES, undefined) // saves records that came from the fallback copy
  }

  /**
   * Sets a record, or deletes it if `value` is undefined. Changes with no `await` between them are written together,
   * atomically.
   */
  set(key: string, value: unknown): void {
    if (this.#isClosed || JSON.stringify(value) === JSON.stringify(this.#records.get(key))) return
    if (value === undefined) this.#records.delete(key)
    else this.#records.set(key, value)
    this.#changes.set(key, value ?? null)
    this.#queue()
  }

  /** Resolves when all changes are durable. @throws {HearsayError} `ERR_FILE` or `ERR_DISK_FULL` */
  flushed(): Promise<void> {
    if (this.#retry !== undefined) this.#queue()
    return this.#latest
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.flushed().catch(() => {}) // reported through onFailure
  }

  #queue(): void {
    if (this.#isQueued) return
    this.#isQueued = true
    const write = (): Promise<void> => this.#write()
    this.#latest = this.#latest.then(write, write)
    this.#latest.catch(() => {}) // reported through onFailure
  }

  async #write(): Promise<void> {
    clearTimeout(this.#retry)
    this.#retry = undefined
    this.#isQueued = false
    const line = Buffer.from(toLine(this.#changes))
    this.#isCopied &&= this.#changes.size === 0
    this.#changes = new Map()
    this.#spareBytes -= line.length
    try {
      await (this.#spareBytes < 0 ? this.#rewrite() : this.#append(line))
      this.#faults?.delete(this)
      this.#isFailing = false
    } catch (cause) {
      this.#spareBytes = 0
      await this.#copy().catch(() => {}) // the journal's own failure is reported
      if (!this.#isClosed) this.#retry = setTimeout(() => this.#queue(), RETRY_MS)
      const { code: causeCode, message } = cause instanceof HearsayError ? cause : fileError(cause, this.#path)
      const problem = `the change is in effect, but may not survive a restart, because it could not be saved: ${message}`
      const code = causeCode === 'ERR_DISK_FULL' ? causeCode : 'ERR_FILE'
      const error = new HearsayError(code, problem, { cause })
      const advice = 'free up space or repair the disk; the agent keeps trying'
      this.#faults?.set(this, { code, message: `registrations cannot be saved: ${message}`, advice })
      if (!this.#isFailing) this.#onFailure(error) // once, and not for each retry
      this.#isFailing = true
      throw error
    }
  }

  async #append(line: Uint8Array): Promise<void> {
    const file = await open(this.#path, constants.O_WRONLY | constants.O_APPEND)
    try {
      await file.appendFile(line)
      await file.datasync()
    } finally {
      await file.close()
    }
  }

  async #rewrite(): Promise<void> {
    this.#spareBytes = (await this.#writeAll(this.#path)) + SLACK_BYTES
    this.#loadedVersion = undefined
    if (this.#fallback !== undefined) await rm(this.#fallback).catch(() => {}) // an outdated copy is ignored
  }

  async #copy(): Promise<void> {
    if (this.#fallback === undefined || this.#isCopied) return
    await this.#writeAll(this.#fallback, [SUPERSEDES, await (this.#loadedVersion ?? versionOf(this.#path))])
    this.#isCopied = true
  }

  /** Replaces a file with all records, and returns its size. */
  async #writeAll(path: string, ...more: [string, unknown][]): Promise<number> {
    const records = [['format', FORMAT] as const, ...more, ...this.#records]
    let size = 0
    await writeFileAtomically(NODE_FILES, path, Date.now(), async (write) => {
      for (let start = 0; start < records.length; start += 500) {
        const lines = Buffer.from(
          records
            .slice(start, start + 500)
            .map((record) => toLine([record]))
            .join(''),
        )
        size += lines.length
        await write(lines)
      }
    })
    return size
  }
}

/** Returns a text that changes whenever the file does. */
export async function versionOf(path: string): Promise<string> {
  const stats = await stat(path).catch(() => undefined)
  return [stats?.size, stats?.mtimeMs].join()
}

/** Returns the records in a {@link Journal}'s fallback copy, unless the journal has changed or been removed since. */
export async function readFallback(path: string, fallback?: string): Promise<Map<string, unknown> | undefined> {
  const records = fallback === undefined ? undefined : await readJournal(fallback).catch(() => undefined)
  return records?.get(SUPERSEDES) === (await versionOf(path)) ? records : undefined
}

function toLine(changes: Iterable<readonly [string, unknown]>): string {
  return `${JSON.stringify(Object.fromEntries(changes))}\n`
}

/**
 * Returns the records in a {@link Journal}'s file. A missing file is not an error.
 * @throws {HearsayError} `ERR_CORRUPT`, `ERR_FILE` or `ERR_UNSUPPORTED`.
 */
export async function readJournal(path: string): Promise<Map<string, unknown>> {
  const text = await readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined
    throw fileError(error, path)
  })
  const records = new Map<string, unknown>()
  if (text === undefined) return records
  const lines = text.trimEnd().split('\n')
  for (const [index, line] of lines.entries()) {
    const changes = parseLine(line)
    const mayBeTorn = index > 0 && index === lines.length - 1 // the first line is written atomically
    if (changes === undefined && !mayBeTorn)
      throw new HearsayError('ERR_CORRUPT', `line ${index + 1} of ${path} is damaged: remove that line, or the file`)
    for (const [key, value] of changes ?? []) {
      if (key === 'format') assertFormat(value, path, FORMAT)
      else if (value === null) records.delete(key)
      else records.set(key, value)
    }
  }
  return records
}

/** @throws {HearsayError} `ERR_UNSUPPORTED` if the file's format is not supported. */
export function assertFormat(format: unknown, path: string, supported: number): void {
  if (format === supported) return
  const versions = `format ${JSON.stringify(format)}, supported format ${supported}`
  throw new HearsayError('ERR_UNSUPPORTED', `${path} was written by a newer hearsay (${versions}): upgrade hearsay`)
}

function parseLine(line: string): [string, unknown][] | undefined {
  try {
    return Object.entries(JSON.parse(line) as object)
  } catch {
    return undefined
  }
}
