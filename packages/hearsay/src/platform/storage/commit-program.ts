import type { MessagePort } from 'node:worker_threads'
import type { RootDatabase, RootDatabaseOptions } from 'lmdb'

/** The start-up data of the commit thread. */
export interface CommitSetup {
  /** One word with the two flags. */
  readonly state: Int32Array
  readonly flags: { readonly busy: number; readonly exiting: number }
  /** The record length that marks a deleted key. */
  readonly deleted: number
  /** The files from which `lmdb` is searched. */
  readonly origins: readonly string[]
  /** The ES module of `lmdb`, if it is known. A standalone build has only that entry point. */
  readonly moduleFile: string | undefined
  /** The native modules that the main thread has loaded. */
  readonly addons: readonly string[]
}

/** A request to the commit thread. The second element identifies a database. */
export type CommitRequest =
  | readonly ['open', number, { readonly path: string; readonly inode: number; readonly options: RootDatabaseOptions }]
  | readonly ['commit', number, Uint8Array]
  | readonly ['close', number]

/** The response to a request that has failed. */
export interface CommitFailure {
  readonly message: string
  readonly code?: unknown
}

/**
 * The program of the commit thread. The thread runs this function's text, so that a bundle needs no extra file. The
 * function must therefore use only its parameters and globals, and must name no inner function, which a bundler could
 * wrap in a helper.
 *
 * @param load - The thread's `require`.
 */
export function commitProgram(load: NodeJS.Require, port: MessagePort, setup: CommitSetup): void {
  const { state, flags } = setup
  let entry = setup.moduleFile
  try {
    entry = load.resolve('lmdb', { paths: setup.origins.slice() })
  } catch (error) {
    if (entry === undefined) throw error
  }
  const lmdb = load(entry) as typeof import('lmdb')
  const { statSync } = load('node:fs') as typeof import('node:fs')
  // Two copies of the native module in one process would break each other's file locks.
  const second = Object.keys(load.cache).find(
    (file) => file.includes('lmdb') && file.endsWith('.node') && !setup.addons.includes(file),
  )
  if (second !== undefined) throw new Error(`it has found another copy of lmdb: ${second}`)
  const databases = new Map<number, RootDatabase<Uint8Array, Uint8Array>>()
  port.on('message', (request: CommitRequest) => {
    while (Atomics.compareExchange(state, 0, 0, flags.busy) !== 0) Atomics.wait(state, 0, flags.exiting)
    const database = databases.get(request[1])
    let failure: CommitFailure | undefined
    try {
      if (request[0] === 'open') {
        const { path, inode, options } = request[2]
        if (statSync(path).ino !== inode) throw new Error(`${path} has been replaced`)
        databases.set(request[1], lmdb.open(path, options))
      } else if (request[0] === 'close') {
        void database?.close()
        databases.delete(request[1])
      } else if (database === undefined) throw new Error('the database is not open')
      else {
        const bytes = request[2]
        const view = new DataView(bytes.buffer)
        database.transactionSync(() => {
          for (let at = 0; at < bytes.length; ) {
            const keyEnd = at + 8 + view.getInt32(at)
            const length = view.getInt32(at + 4)
            const key = bytes.subarray(at + 8, keyEnd)
            at = keyEnd + Math.max(0, length)
            if (length === setup.deleted) void database.remove(key)
            else void database.put(key, bytes.subarray(keyEnd, at))
          }
        })
      }
    } catch (error) {
      failure = { message: (error as CommitFailure).message, code: (error as CommitFailure).code }
    }
    Atomics.sub(state, 0, flags.busy)
    Atomics.notify(state, 0)
    port.postMessage(failure)
  })
}
