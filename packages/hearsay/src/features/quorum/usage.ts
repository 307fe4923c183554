import { parseAddress } from 'hearsay-common'
import type { Context } from '../../plugin-api/context.ts'
import { type DataDirectory, dataDirectory } from '../../plugin-api/data-directory.ts'
import { readJson, writeSecretJson } from '../../plugin-api/json-file.ts'

/** The time between two writes of the file, in milliseconds. */
export const USAGE_PERIOD_MS = 30_000

/** The contents of the file `usage`. */
interface UsageRecord {
  /** The identity that it describes. A record of another identity is ignored. */
  readonly machine: number
  /** For how long the directory has been in use, in total. */
  readonly seconds: number
  /** The address of the last process that has used it. */
  readonly address?: string
  /** The member of whose directory this one has proved to be a copy. It is never cleared. */
  readonly copyOf?: string | undefined
}

/** The interface that a {@link Usage} needs from the quorum. */
export interface UsageOwner {
  isCutOff(): boolean
  onChange(): void
}

/** Counts the time for which a data directory has been in use, which tells it from its copies. See README.md. */
export class Usage {
  /**
   * The wall-clock second since which the directory would have been in use without a break. It is constant while the
   * time counts, so that it causes no messages.
   */
  since = 0
  /** The record that this process has last read or stored. */
  stored: UsageRecord
  readonly #context: Context
  readonly #data: DataDirectory
  readonly #owner: UsageOwner
  readonly #path: string
  /** The same instant as {@link since}, by the host's `now()`. A step of the wall clock therefore adds no time. */
  #sinceMs = 0
  #copyOf: string | undefined
  /** The state of the latest write. There is at most one at a time. */
  #write: 'stored' | 'pending' | 'failed' = 'stored'
  #writing = Promise.resolve()

  /** @throws {HearsayError} `ERR_FILE` */
  constructor(context: Context, dataDir: string, machine: number, owner: UsageOwner) {
    this.#context = context
    this.#data = context.use(dataDirectory)
    this.#owner = owner
    this.#path = `${context.host.files.resolve(dataDir)}/usage`
    this.stored = this.#read(machine)
  }

  /** Lets the count continue from the stored one, without the time since then. */
  resume(): void {
    const { host } = this.#context
    this.since = Math.max(0, Math.floor(host.wallClock() / 1000) - this.stored.seconds)
    this.#sinceMs = host.now() - 1000 * this.stored.seconds
  }

  /** Stores the count from now on. Call it when the directory's maps are opened. */
  start(): void {
    const { host, node } = this.#context
    if (node.isClosed || this.stored.copyOf !== undefined) return
    // A process that is cut off, or whose disk has been taken away, must not outrank the one that has taken its place.
    const hasCounted = this.#write === 'stored' && !this.#owner.isCutOff()
    if (!hasCounted) this.resume()
    this.#store()
    host.schedule(USAGE_PERIOD_MS, () => this.start())
    if (!hasCounted) this.#owner.onChange()
  }

  /** Stores that the directory is a copy. @param original - The name of the member that has its original. */
  markAsCopy(original: string): void {
    if (this.#copyOf !== undefined) return
    this.#copyOf = original
    void this.#writing.then(() => this.#context.node.isClosed || this.#store())
  }

  /** Resolves when no write is under way. */
  close(): Promise<void> {
    return this.#writing
  }

  #read(machine: number): UsageRecord {
    const record = Object(readJson(this.#context.host.files, this.#path, undefined)) as UsageRecord
    const { seconds, address, copyOf = '' } = record
    const isValid = Number.isSafeInteger(seconds) && seconds >= 0 && typeof copyOf === 'string' && isAddress(address)
    return isValid && record.machine === machine ? record : { machine, seconds: 0 }
  }

  /** A failure is not reported, because the votes and the maps report the disk. The next period tries again. */
  #store(): void {
    if (this.#write === 'pending') return
    this.#write = 'pending'
    this.#writing = this.#replaceFile().then(
      () => void (this.#write = 'stored'),
      () => void (this.#write = 'failed'),
    )
  }

  async #replaceFile(): Promise<void> {
    const { host, node } = this.#context
    const { machine } = this.stored
    const slot = this.#data.slot()
    if (slot === undefined || this.#data.isRemoved()) throw new Error('this process may not write to the directory')
    const copyOf = this.#copyOf ?? this.#read(machine).copyOf // another worker may have found that out
    const seconds = Math.floor((host.now() - this.#sinceMs) / 1000)
    const record = { machine, seconds, address: node.address, copyOf }
    await writeSecretJson({ files: host.files, port: slot }, this.#path, record)
    this.stored = record
  }
}

function isAddress(value: unknown): boolean {
  try {
    return typeof value === 'string' && parseAddress(value).port > 0
  } catch {
    return false
  }
}
