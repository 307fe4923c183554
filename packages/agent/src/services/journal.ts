import { constants, open, readFile } from 'node:fs/promises'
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

/**
 * A durable map, stored as an append-only file. Each line is a JSON object of changes, in which `null` deletes a key. A
 * crash can damage only the last line. Losing that line is safe, because its changes were never reported as durable.
 */
export class Journal {
  readonly #path: string
  readonly #records: Map<string, unknown>
  readonly #onFailure: (error: HearsayError) => void
  readonly #faults: Faults | undefined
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

  constructor(path: string, records: Map<string, unknown>, onFailure: (error: HearsayError) => void, faults?: Faults) {
    this.#faults = faults
    this.#path = path
    this.#records = records
    this.#onFailure = onFailure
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
    this.#changes = new Map()
    this.#spareBytes -= line.length
    try {
      await (this.#spareBytes < 0 ? this.#rewrite() : this.#append(line))
      this.#faults?.delete(this)
      this.#isFailing = false
    } catch (cause) {
      this.#spareBytes = 0
      if (!this.#isClosed) this.#retry = setTimeout(() => this.#queue(), RETRY_MS)
      const { code, message } = cause instanceof HearsayError ? cause : fileError(cause, this.#path)
      const problem = `the change is in effect, but would not survive a restart, because it could not be saved: ${message}`
      const error = new HearsayError(code === 'ERR_DISK_FULL' ? code : 'ERR_FILE', problem, { cause })
      const advice = 'free up space or repair the disk; the agent keeps trying'
      this.#faults?.set(this, { code: error.code, message: `registrations cannot be saved: ${message}`, advice })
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
    const records = [['format', FORMAT] as const, ...this.#records]
    let size = 0
    await writeFileAtomically(NODE_FILES, this.#path, Date.now(), async (write) => {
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
    this.#spareBytes = size + SLACK_BYTES
  }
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
    if (error.code === 'ENOENT') return ''
    throw fileError(error, path)
  })
  const records = new Map<string, unknown>()
  const lines = text.trimEnd().split('\n')
  for (const [index, line] of lines.entries()) {
    const changes = parseLine(line)
    if (changes === undefined && index < lines.length - 1)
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
