import { statSync } from 'node:fs'
import { resolve } from 'node:path'
import { scheduler } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { isMainThread, Worker } from 'node:worker_threads'
import { errorMessage } from 'hearsay-common'
import { detached } from 'hearsay-common/io'
import { setTimeout } from 'hearsay-common/node'
import type { RootDatabaseOptions } from 'lmdb'
import { type CommitFailure, commitProgram, type CommitRequest, type CommitSetup } from './commit-program.ts'
import { DELETED, type FileWrite, pack } from './packed-writes.ts'

/** A database that is open on the commit thread. */
export interface ThreadWriter {
  /** Commits writes in one transaction, and resolves once they are flushed. Returns undefined if the thread has died. */
  commit(writes: readonly FileWrite[]): Promise<void> | undefined
  close(): Promise<void>
}

/** The flags in the word that both threads share. */
const BUSY = 1
const EXITING = 2
/** How long a thread that was started in advance waits for its first database. */
const UNUSED_MS = 10_000

const SOURCE = `const { parentPort, workerData } = require('node:worker_threads')
;(${String(commitProgram)})(require, parentPort, workerData)`

let running: CommitThread | undefined
let lastId = 0
let hasWarned = false

/**
 * Opens a database on the commit thread, which starts if necessary. The caller must already have the database open.
 * Warns and returns undefined if the thread cannot be used. See "The commit thread" in `README.md`.
 */
export async function openOnThread(path: string, options: RootDatabaseOptions): Promise<ThreadWriter | undefined> {
  try {
    if (!isMainThread) throw new Error('the node itself runs in a worker thread')
    const inode = statSync(path).ino
    running ??= new CommitThread()
    return await running.open({ path: resolve(path), inode, options })
  } catch (error) {
    warnOfPool(error)
    return undefined
  }
}

/**
 * Starts the commit thread in advance, so that it loads `lmdb` while the node starts. The caller must have loaded
 * `lmdb` already. The thread does not keep the process alive, and ends if no database is opened soon.
 */
export function startCommitThread(): void {
  if (!isMainThread || running !== undefined) return
  try {
    const thread = (running = detached(() => new CommitThread()))
    detached(() => setTimeout(() => void thread.endIfUnused(), UNUSED_MS).unref())
  } catch {
    // Opening a database tries again, and warns.
  }
}

function lmdbModule(): string | undefined {
  try {
    return fileURLToPath(import.meta.resolve('lmdb'))
  } catch {
    return undefined // this is the CommonJS build, or a bundle
  }
}

function warnOfPool(cause: unknown): void {
  const problem = `writes to the disk share libuv's thread pool, where password hashing can delay them`
  const warning = `${problem}, because hearsay cannot use its commit thread: ${errorMessage(cause)}`
  if (!hasWarned) process.emitWarning(warning, { type: 'HearsayWarning', code: 'ERR_UNSUPPORTED' })
  hasWarned = true
}

/** A thread that commits for all databases of the process. It ends when the last one closes. */
class CommitThread {
  readonly #state = new Int32Array(new SharedArrayBuffer(4))
  readonly #worker: Worker
  /** The callbacks of the unanswered requests, in order. */
  readonly #pending: ((failure: CommitFailure | undefined) => void)[] = []
  #databases = 0

  constructor() {
    const url = import.meta.url as string | undefined // some bundlers leave it out
    const library = url?.startsWith('file:') === true ? fileURLToPath(url) : undefined
    const { cache } = process.getBuiltinModule('module').createRequire(process.execPath)
    const workerData: CommitSetup = {
      state: this.#state,
      flags: { busy: BUSY, exiting: EXITING },
      deleted: DELETED,
      origins: [library, process.argv[1], '.'].filter((origin) => origin !== undefined),
      moduleFile: lmdbModule(),
      addons: Object.keys(cache).filter((file) => file.endsWith('.node')),
    }
    this.#worker = new Worker(SOURCE, {
      eval: true,
      workerData,
      // The application's preloaded modules must not run again.
      execArgv: [],
      env: {},
      resourceLimits: { maxYoungGenerationSizeMb: 2 },
    })
    this.#worker.on('message', (failure: CommitFailure | undefined) => {
      this.#pending.shift()?.(failure)
      if (this.#pending.length === 0) this.#worker.unref()
    })
    this.#worker.on('error', ({ message }) => {
      warnOfPool(message)
      this.#retire()
      for (const settle of this.#pending.splice(0)) settle({ message })
    })
    this.#worker.unref()
    process.prependListener('exit', this.#pause) // another listener could end the process at once
  }

  async open(file: Extract<CommitRequest, { 0: 'open' }>[2]): Promise<ThreadWriter> {
    const id = ++lastId
    this.#databases++
    const commit = (writes: readonly FileWrite[]): Promise<void> | undefined => {
      if (running !== this) return undefined
      const bytes = pack(writes)
      return this.#request(['commit', id, bytes], [bytes.buffer])
    }
    return this.#request(['open', id, file]).then(
      () => ({ commit, close: () => this.#close(id) }),
      (error: unknown) => this.#close(id).then(() => Promise.reject(error)),
    )
  }

  async endIfUnused(): Promise<void> {
    if (this.#databases > 0) return
    this.#retire()
    await this.#worker.terminate()
  }

  async #close(id: number): Promise<void> {
    if (running === this) await this.#request(['close', id]).catch(() => {})
    this.#databases--
    await this.endIfUnused()
  }

  #request(message: CommitRequest, transfer?: ArrayBuffer[]): Promise<void> {
    return new Promise((done, fail) => {
      this.#worker.postMessage(message, transfer)
      this.#worker.ref()
      this.#pending.push((failure) => (failure === undefined ? done() : fail(Object.assign(new Error(), failure))))
    })
  }

  #retire(): void {
    if (running === this) running = undefined
    process.off('exit', this.#pause)
  }

  /** Waits for the running command, and holds back the others. lmdb deadlocks if Node stops it in a transaction. */
  readonly #pause = (): void => {
    Atomics.or(this.#state, 0, EXITING)
    Atomics.wait(this.#state, 0, EXITING | BUSY)
    // This runs only if the application has emitted the event without exiting.
    void scheduler.yield().then(() => {
      Atomics.and(this.#state, 0, ~EXITING)
      return Atomics.notify(this.#state, 0)
    })
  }
}
