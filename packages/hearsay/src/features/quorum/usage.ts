import { parseAddress } from 'hearsay-common'
import type { Context } from '../../plugin-api/context.ts'
import { type DataDirectory, dataDirectory } from '../../plugin-api/data-directory.ts'
import { readJson, writeSecretJson } from '../../plugin-api/json-file.ts'

/** The time between two writes of the file, and the time after which one is overdue, in milliseconds. */
const WRITES = { everyMs: 30_000, overdueMs: 35_000 } as const
/** A process that could not run for this long counts as frozen, in milliseconds. */
const FROZEN_MS = 2000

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

/** Counts the time for which a data directory has been in use, which tells it from its copies. See README.md. */
export class Usage {
  /** The record that this process has last read or stored. Its count never decreases. */
  stored: UsageRecord
  readonly #context: Context
  readonly #data: DataDirectory
  readonly #path: string
  readonly #isCutOff: () => boolean
  /** When this process took the stored count, by the host's two clocks. It is undefined if an earlier process did. */
  #countedAt: { readonly elapsed: number; readonly now: number } | undefined
  /** The verdict that the next write stores. */
  #copyOf: string | undefined
  /** The write that is under way. */
  #writing: Promise<void> | undefined

  /** @throws {HearsayError} `ERR_FILE` */
  constructor(context: Context, dataDir: string, machine: number, isCutOff: () => boolean) {
    this.#context = context
    this.#data = context.use(dataDirectory)
    this.#path = `${context.host.files.resolve(dataDir)}/usage`
    this.#isCutOff = isCutOff
    this.stored = this.#read(machine)
  }

  /**
   * The present count. A process that is cut off or frozen, or whose volume has been taken away, adds nothing, so it
   * cannot outrank the one that has taken its place.
   */
  get seconds(): number {
    const { host } = this.#context
    if (this.#countedAt === undefined) return this.stored.seconds
    const recentMs = host.elapsed() - this.#countedAt.elapsed
    const pausedMs = recentMs - (host.now() - this.#countedAt.now)
    const isInUse = recentMs < WRITES.overdueMs && pausedMs < FROZEN_MS && !this.#isCutOff()
    return this.stored.seconds + (isInUse ? Math.round(recentMs / 1000) : 0)
  }

  /** Counts from now on. Call it when the directory's maps are opened. */
  start(): void {
    if (this.stored.copyOf !== undefined || this.#context.node.isClosed) return
    this.#store()
    this.#context.host.schedule(WRITES.everyMs, () => this.start())
  }

  /** Stores that the directory is a copy. @param original - The name of the member that has its original. */
  markAsCopy(original: string): void {
    if (this.#copyOf !== undefined) return
    this.#copyOf = original
    void Promise.resolve(this.#writing).then(() => this.#store())
  }

  /** Stores the final count, which tells the directory from a snapshot of its last seconds. */
  async close(): Promise<void> {
    await this.#writing
    if (this.#countedAt !== undefined) this.#store()
    await this.#writing
  }

  #read(machine: number): UsageRecord {
    const record = Object(readJson(this.#context.host.files, this.#path, undefined)) as UsageRecord
    const { seconds, address, copyOf = '' } = record
    const isValid = Number.isSafeInteger(seconds) && seconds >= 0 && typeof copyOf === 'string' && isAddress(address)
    return isValid && record.machine === machine ? record : { machine, seconds: 0 }
  }

  /** A failure is not reported, because the votes and the maps report the disk. The next period tries again. */
  #store(): void {
    if (this.#context.isHalted()) return
    this.#writing ??= this.#replaceFile()
      .catch(() => {})
      .finally(() => (this.#writing = undefined))
  }

  async #replaceFile(): Promise<void> {
    const { host, node } = this.#context
    const { machine } = this.stored
    const slot = this.#data.slot()
    if (slot === undefined || this.#data.isRemoved()) return
    const countedAt = { elapsed: host.elapsed(), now: host.now() }
    const shared = this.#read(machine) // another worker may have counted further, or have met the original
    const seconds = Math.max(this.seconds, shared.seconds)
    const record = { machine, seconds, address: node.address, copyOf: this.#copyOf ?? shared.copyOf }
    await writeSecretJson({ files: host.files, port: slot }, this.#path, record)
    this.stored = record
    this.#countedAt = countedAt
  }
}

function isAddress(value: unknown): boolean {
  try {
    return typeof value === 'string' && parseAddress(value).port > 0
  } catch {
    return false
  }
}
