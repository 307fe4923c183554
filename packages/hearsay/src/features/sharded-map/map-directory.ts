import { DecodeError, encodeUtf8, errorMessage, type HearsayError, randomUint48, toHex } from 'hearsay-common'
import { fileError } from 'hearsay-common/io'
import { sha256 } from '../../core/sha256.ts'
import type { ClosableStorage } from '../../host/host.ts'
import type { Context } from '../../plugin-api/context.ts'
import type { DataDirectory } from '../../plugin-api/data-directory.ts'
import type { DiskMonitor } from '../../plugin-api/disk-monitor.ts'
import type { Finding } from '../../transport/ports.ts'
import type { Directory } from './protocol/disk.ts'
import type { Replication } from './protocol/replication.ts'
import { readCopy, type StoredCopy } from './protocol/stored-copy.ts'

/** A release that knows only earlier versions of the data directory would take today's shards for damaged ones. */
const DIRECTORY_VERSION = 3
/** The name of a copy's folder is its id. */
const COPY_NAME = /^\d+$/
/** The file of a copy on a real disk. A simulated disk has only the folder. */
const RECORDS_FILE = 'records.mdb'
/** Follows the id in the name of a copy that has been set aside. */
const DAMAGED = '.damaged-'
/** How often a process checks that its copy still exists. */
const CHECK_MS = 5000
/** How many pages of records are checked in one turn of the event loop. */
const PAGES_PER_TURN = 64

/**
 * The stored copies of one map in the node's data directory. Each process opens one copy as its own. It also opens the
 * copies that no process is using, when the protocol needs their data. A copy is never removed, because another process
 * may be about to open it.
 */
export class MapDirectory implements Directory {
  /**
   * The path of a copy that was in use at the last search, by a process that is not among the map's current members.
   */
  busy: string | undefined
  /**
   * Set while this process's copy is not at its path, after a removal, for example by a deploy that cleans the application's
   * folder.
   */
  finding: Finding | undefined
  hasDamagedCopy = false
  readonly #data: Pick<DataDirectory, 'group' | 'requireVersion'>
  readonly #context: Context
  readonly #monitor: DiskMonitor
  readonly #subject: string
  readonly #folders: readonly [parent: string, own: string]
  readonly #open = new Map<StoredCopy, { readonly path: string; readonly storage: ClosableStorage }>()
  #replication: Replication | undefined
  /** The end of the task queue. Tasks are chained to this promise, so that they run one after another. */
  #tasks: Promise<unknown> = Promise.resolve()
  #isClosed = false
  /** The file of this process's copy, as it was when it was opened. */
  #watched: { readonly path: string; readonly id: string | undefined } | undefined

  constructor(
    context: Context,
    monitor: DiskMonitor,
    data: Pick<DataDirectory, 'group' | 'requireVersion'>,
    dataDir: string,
    name: string,
    subject: string,
  ) {
    const parent = `${context.host.files.resolve(dataDir)}/maps`
    // The folder's name includes a hash of the map's name. The name alone is not enough, because it may have characters
    // that a folder cannot have, or differ from another map's name only in case.
    const hash = toHex(sha256(encodeUtf8(name)).subarray(0, 4))
    this.#data = data
    this.#context = context
    this.#monitor = monitor
    this.#subject = subject
    this.#folders = [parent, `${parent}/${name.replace(/[^\w-]/g, '_').slice(0, 40)}-${hash}`]
  }

  group(): string {
    return this.#data.group()
  }

  /**
   * Opens a stored copy that no process is using, or else creates one, and attaches it to `replication`. Waits while
   * the disk is full, and calls `onFull` if it has to.
   * @throws {HearsayError}
   */
  open(replication: Replication, onFull: () => void): Promise<void> {
    const { host } = this.#context
    const step = async (): Promise<void> => {
      if (this.#isClosed) return
      await this.#data.requireVersion(DIRECTORY_VERSION)
      for (const folder of this.#folders)
        await host.files.createFolder(folder).then(() => host.files.syncFolderOf(folder))
      for (const ids = await this.#list(); this.#replication === undefined; ) {
        const copy = await this.#read(ids.shift() ?? randomUint48(() => host.random()))
        if (this.#isClosed) return
        if (typeof copy !== 'object') continue
        this.#replication = replication
        this.#run(() => replication.attach(copy, this))
        const path = this.#pathOf(copy.ids[0] as number)
        this.#watch(host.files.statSync(`${path}/${RECORDS_FILE}`) ? `${path}/${RECORDS_FILE}` : path)
      }
    }
    return new Promise((resolve, reject) => {
      const attempt = (): Promise<void> => this.#enqueue(step).then(resolve)
      this.#monitor.attempt(this.#subject, this.#folders[1], attempt).then(() => this.#replication ?? onFull(), reject)
    })
  }

  search(known: Set<number>, onDone: (isBusy: boolean) => void): void {
    const step = async (): Promise<void> => {
      let busy: string | undefined
      for (const id of await this.#list()) {
        if (this.#isClosed || known.has(id) || [...this.#open.keys()].some(({ ids }) => ids[0] === id)) continue
        const copy = await this.#read(id)
        if (copy === 'busy') busy = this.#pathOf(id)
        else if (copy?.ids.length === 1) await this.#close(copy).then(() => known.add(id))
        else if (copy !== undefined) this.#run(() => this.#replication?.adopt(copy))
      }
      this.busy = busy
    }
    void this.#enqueue(step)
      .catch((error: unknown) => (this.#warn('its other copies cannot be read', error), (this.busy = this.#folders[1])))
      .then(() => this.#run(() => onDone(this.busy !== undefined)))
  }

  release(copy: StoredCopy): void {
    const step = async (): Promise<void> => this.#open.get(copy)?.storage.clear?.()
    // A failure to empty the copy is harmless, because its content is recognized as obsolete when it is next loaded.
    void this.#enqueue(() => step().finally(() => this.#close(copy))).catch(() => {})
  }

  /** Resolves when all writes are on the disk, and the copies are free for other processes. Never rejects. */
  close(): Promise<unknown> {
    this.#isClosed = true
    this.#monitor.clear(this.#folders[1])
    return this.#enqueue(() => Promise.allSettled([...this.#open.keys()].map((copy) => this.#close(copy))))
  }

  /** Checks at once whether this process's copy is gone, and returns the result. It blocks on a hung disk. */
  checkRemoved(): boolean {
    const watched = this.#watched
    try {
      if (watched !== undefined && this.#context.host.files.statSync(watched.path)?.id !== watched.id)
        this.#onRemoved(watched.path)
    } catch {
      // The disk monitor reports a failing disk.
    }
    return this.finding !== undefined
  }

  /**
   * Checks periodically that the copy's file still exists. The storage notices a removal only when it writes.
   */
  #watch(path: string, id = this.#context.host.files.statSync(path)?.id): void {
    const { host } = this.#context
    this.#watched = { path, id }
    const check = async (): Promise<void> => {
      const status = await host.files.stat(path).catch(() => ({ id }))
      if (this.#isClosed) return
      if (status?.id === id) this.finding = undefined
      else this.#onRemoved(path)
      this.#watch(path, id)
    }
    host.schedule(CHECK_MS, () => void check())
  }

  #onRemoved(path: string): void {
    if (this.finding !== undefined) return
    const subject = this.#subject
    const message = `${subject} would not be found by a restart, because ${path} has been removed, renamed or replaced`
    const advice =
      'keep the data directory outside the folders that a deploy replaces; a restart then stores the map again, but loses the keys that no other host has'
    this.finding = { code: 'ERR_FILE', message, advice }
    this.#context.warn({ code: 'ERR_MAP_FILE', subject, message: `${message}: ${advice}` })
  }

  async #list(): Promise<number[]> {
    const names = await this.#context.host.files.list(this.#folders[1])
    this.hasDamagedCopy ||= names.some((name) => name.includes(DAMAGED))
    return names.filter((name) => COPY_NAME.test(name)).map(Number)
  }

  #pathOf(id: number): string {
    return `${this.#folders[1]}/${id}`
  }

  /** Opens a stored copy. If the copy is damaged, renames its folder and returns undefined. */
  async #read(id: number): Promise<StoredCopy | 'busy' | undefined> {
    const { host } = this.#context
    const path = this.#pathOf(id)
    let storage: ClosableStorage | undefined
    try {
      const opened = (storage = await host.openStorage(path, (error) => this.#onFailure(path, opened, error)))
      const reading = readCopy(this.#guarded(opened), id)
      for (let pages = 1; ; pages++) {
        const { done, value } = reading.next()
        if (done === true) return this.#open.set(value, { path, storage }) && value
        if (pages % PAGES_PER_TURN === 0 && !this.#isClosed) await new Promise<void>((resolve) => host.defer(resolve))
      }
    } catch (error) {
      const { code } = error as HearsayError
      await storage?.close?.()
      if (code === 'ERR_BUSY') return 'busy'
      if (code !== 'ERR_CORRUPT' && !(error instanceof DecodeError)) throw error
      const target = `${path}${DAMAGED}${Math.floor(host.wallClock())}`
      this.hasDamagedCopy = true
      await host.files.rename(path, target).catch(() => {}) // another process may have been faster
      this.#warn(`it goes on without a damaged copy, which is now ${target}`, error)
      return undefined
    }
  }

  async #close(copy: StoredCopy): Promise<void> {
    const { path = '', storage } = this.#open.get(copy) ?? {}
    this.#open.delete(copy)
    this.#monitor.clear(path)
    await storage?.close?.()
  }

  /**
   * Wraps a storage, so that the callbacks of its writes run within the plugin's `run()`, and never after `close()`.
   */
  #guarded(storage: ClosableStorage): StoredCopy['storage'] {
    return {
      get: (key) => storage.get(key),
      entries: (from, to) => storage.entries(from, to),
      write: (batch, onDurable) => storage.write(batch, () => this.#run(onDurable)),
    }
  }

  #onFailure(path: string, storage: ClosableStorage, cause: Error): void {
    const subject = this.#subject
    const { code, message } = fileError(cause, path)
    if (this.#isClosed) return
    this.#context.warn({ code, subject, message: `${subject} cannot be written: ${message}; the node keeps trying` })
    this.#monitor.report(subject, path, cause, async () => storage.retry?.())
    this.#run(() => this.#replication?.onDiskFailure())
  }

  #enqueue<T>(task: () => Promise<T>): Promise<T> {
    const result = this.#tasks.then(task)
    this.#tasks = result.catch(() => {})
    return result
  }

  #run(action: () => void): void {
    if (!this.#isClosed) this.#context.run(action)
  }

  #warn(problem: string, cause: unknown): void {
    const subject = this.#subject
    const message = `${subject}: ${problem}: ${errorMessage(cause)}`
    if (!this.#context.node.isClosed) this.#context.warn({ code: 'ERR_MAP_FILE', subject, message, cause })
  }
}
