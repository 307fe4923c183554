import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { open, openSync } from 'node:fs'
import { scheduler } from 'node:timers/promises'
import { isMainThread, Worker } from 'node:worker_threads'
import { startCommitThread } from '../../../../packages/hearsay/src/platform/storage/commit-thread.ts'
import { loadLmdb } from '../../../../packages/hearsay/src/platform/storage/lmdb-file.ts'
import { LmdbStorage } from '../../../../packages/hearsay/src/platform/storage/lmdb-storage.ts'

/** Runs a scenario in which a storage commits, and prints `done` at its end. */
const [, , scenario = '', folder = ''] = process.argv
const RECORD = Uint8Array.of(1)
const openStorage = (name = 'a'): Promise<LmdbStorage> =>
  LmdbStorage.open(`${folder}/${name}`, { onFailure: console.error })
const write = (storage: LmdbStorage, keys = 1): Promise<void> =>
  new Promise((resolve) =>
    storage.write(
      Array.from({ length: keys }, (_, i) => [`${i}`, RECORD]),
      resolve,
    ),
  )

const scenarios: Record<string, () => Promise<void>> = {
  async 'busy pool'() {
    const [closed, storage] = await Promise.all([openStorage('b'), openStorage()])
    await closed.close()
    const fifo = `${folder}/fifo`
    execFileSync('mkfifo', [fifo])
    for (let i = 0; i < Number(process.env['UV_THREADPOOL_SIZE']); i++) open(fifo, 'r', () => {}) // waits for a writer
    await write(storage)
    openSync(fifo, 'r+')
  },
  async exit() {
    void write(await openStorage(), 200_000)
    await scheduler.yield()
    await scheduler.wait(20) // the transaction has probably started
    console.log('done')
    process.exit()
  },
  async 'false exit'() {
    const storage = await openStorage()
    process.emit('exit', 0)
    await write(storage)
  },
  async early() {
    await loadLmdb()
    const started = once(process, 'worker')
    startCommitThread()
    await started
    process.on('worker', () => console.log('a second thread has started'))
    await write(await openStorage())
  },
  async unused() {
    await loadLmdb()
    startCommitThread()
    setTimeout(() => console.log('the thread keeps the process alive'), 5000).unref()
  },
  async worker() {
    if (isMainThread) {
      const worker = new Worker(new URL(import.meta.url), { argv: [scenario, folder] })
      return new Promise((resolve) => worker.on('exit', () => resolve()))
    }
    const storage = await openStorage()
    await write(storage)
    await storage.close()
  },
}

await scenarios[scenario]?.()
if (isMainThread) console.log('done')
