import { statSync } from 'node:fs'
import { resolve } from 'node:path'
import { scheduler } from 'node:timers/promises'
import { isMainThread, Worker } from 'node:worker_threads'
import type { StorageWrite } from '../../core/record-storage.ts'
import { keyEncoder } from './lmdb-codec.ts'
import type { WriteBuffer } from './write-buffer.ts'

/** A database that is open on the commit thread. */
export interface ThreadWriter {
  /** Commits writes in one transaction, and resolves once they are flushed. Returns undefined if the thread has died. */
  commit(writes: WriteBuffer): Promise<void> | undefined
  close(): Promise<void>
}

/** The flags in the word that both threads share. */
const BUSY = 1
const EXITING = 2

/** The record length that marks a deleted key. */
const DELETED = -1

/**
 * The thread's program. It is text, so that a bundle needs no extra file. It refuses a second copy of the native module,
 * because two copies in one process would break each other's file locks.
 */
const SOURCE = `
const { parentPort, workerData: { state, url, script, envs } } = require('node:worker_threads')
const databases = new Map()
const commands = {
  open(id, { path, inode, options }) {
    const library = url?.startsWith('file:') && require('node:url').fileURLToPath(url)
    const lmdb = require(require.resolve('lmdb', { paths: [library, script, '.'].filter(Boolean) }))
    if (envs === undefined || envs !== globalThis.__lmdb_envs__) throw new Error('found another copy of lmdb')
    if (require('node:fs').statSync(path).ino !== inode) throw new Error('the file was replaced')
    databases.set(id, lmdb.open(path, { ...options, encoding: 'binary', keyEncoding: 'binary' }))
  },
  commit(id, bytes) {
    const database = databases.get(id)
    const view = new DataView(bytes.buffer)
    database.transactionSync(() => {
      for (let at = 0; at < bytes.length; ) {
        const keyLength = view.getInt32(at)
        const length = view.getInt32(at + 4)
        const key = bytes.subarray((at += 8), (at += keyLength))
        if (length === ${DELETED}) database.remove(key)
        else database.put(key, bytes.subarray(at, (at += length)))
      }
    })
  },
  close(id) {
    databases.get(id)?.close()
    databases.delete(id)
  },
}
parentPort.on('message', ([command, id, argument]) => {
  while (Atomics.compareExchange(state, 0, 0, ${BUSY}) !== 0) Atomics.wait(state, 0, ${EXITING})
  let failure
  try {
    commands[command](id, argument)
  } catch (error) {
    failure = { message: error.message, code: error.code }
  }
  Atomics.sub(state, 0, ${BUSY})
  Atomics.notify(state, 0)
  parentPort.postMessage(failure)
})`

let running: CommitThread | undefined
let lastId = 0

/**
 * Opens a database on the commit thread, which starts if necessary. The caller must already have the database open.
 * Returns undefined if the thread cannot be used. See "The commit thread" in `README.md`.
 */
export async function openOnThread(path: string, options: object): Promise<ThreadWriter | undefined> {
  if (!isMainThread) return undefined
  try {
    const inode = statSync(path).ino
    running ??= new CommitThread()
    return await running.open({ path: resolve(path), inode, options })
  } catch {
    return undefined
  }
}

/** A thread that commits for all databases of the process. It ends when the last one closes. */
class CommitThread {
  readonly #state = new Int32Array(new SharedArrayBuffer(4))
  readonly #worker: Worker
  /** The callbacks of the unanswered requests, in order. */
  readonly #pending: ((failure: object | undefined) => void)[] = []
  #databases = 0

  constructor() {
    const envs: unknown = Reflect.get(globalThis, '__lmdb_envs__') // an address in the native module
    this.#worker = new Worker(SOURCE, {
      eval: true,
      workerData: { state: this.#state, url: import.meta.url, script: process.argv[1], envs },
      // The application's preloaded modules must not run again.
      execArgv: [],
      env: {},
      resourceLimits: { maxYoungGenerationSizeMb: 2 },
    })
    this.#worker.on('message', (failure: object | undefined) => {
      this.#pending.shift()?.(failure)
      if (this.#pending.length === 0) this.#worker.unref()
    })
    this.#worker.on('error', ({ message }) => {
      this.#retire()
      for (const settle of this.#pending.splice(0)) settle({ message })
    })
    process.prependListener('exit', this.#pause) // another listener could end the process at once
  }

  async open(file: object): Promise<ThreadWriter | undefined> {
    const id = ++lastId
    this.#databases++
    const commit = (writes: WriteBuffer): Promise<void> | undefined => {
      if (running !== this) return undefined
      const bytes = pack(writes)
      return this.#request(['commit', id, bytes], [bytes.buffer])
    }
    return this.#request(['open', id, file]).then(
      () => ({ commit, close: () => this.#close(id) }),
      () => this.#close(id).then(() => undefined),
    )
  }

  async #close(id: number): Promise<void> {
    if (running === this) await this.#request(['close', id]).catch(() => {})
    if (--this.#databases > 0) return
    this.#retire()
    await this.#worker.terminate()
  }

  #request(message: readonly unknown[], transfer?: ArrayBuffer[]): Promise<void> {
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

/** Copies writes into one buffer. Each write has the lengths of its key and record, and then their bytes. */
function pack({ deleted, records }: WriteBuffer): Uint8Array<ArrayBuffer> {
  const writes: StorageWrite[] = Array.from(deleted, (key) => [key, undefined])
  for (const entry of records.entries('')) writes.push(entry)
  let maxLength = 0
  for (const [key, record] of writes) maxLength += 9 + 3 * key.length + (record?.length ?? 0)
  const bytes = new Uint8Array(maxLength)
  const view = new DataView(bytes.buffer)
  let at = 0
  for (const [key, record] of writes) {
    const keyEnd = keyEncoder.writeKey(key, bytes, at + 8)
    view.setInt32(at, keyEnd - at - 8)
    view.setInt32(at + 4, record?.length ?? DELETED)
    if (record !== undefined) bytes.set(record, keyEnd)
    at = keyEnd + (record?.length ?? 0)
  }
  return bytes.subarray(0, at)
}
