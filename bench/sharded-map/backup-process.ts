/** A member of the benchmark `map-backup`. */
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { createNode } from 'hearsay'
import { type ShardedMap, shardedMap } from 'hearsay/plugins'
import { serveParent } from '../support/forked-process.ts'

/** A command of the parent. Between `watch` and `report`, the process sends requests, and measures itself. */
export type Command =
  | { readonly type: 'start'; readonly address: string | undefined }
  | { readonly type: 'fill'; readonly from: number; readonly count: number }
  | { readonly type: 'backup' | 'restore'; readonly path: string }
  | { readonly type: 'watch' | 'report' | 'clear' }

/** The response. Each command fills some of the fields. */
export interface Result {
  readonly address?: string
  readonly keys?: number
  /** The peak of the resident memory, above that at `watch`. */
  readonly addedMB?: number
  readonly slowestMs?: number
  /** The most CPU time that the main thread has used without running a timer. Other processes do not inflate it. */
  readonly turnMs?: number
}

const VALUE = randomBytes(100).toString('hex')
const TTL = { ttlMs: 3_600_000 }
let map: ShardedMap
let report: () => Promise<Result>

serveParent<Command, Result>(async (command) => {
  switch (command.type) {
    case 'start': {
      const options = { bind: '127.0.0.1:0', key: Buffer.alloc(32, 1), join: command.address ?? [] }
      const node = await createNode({ ...options, plugins: [shardedMap()] })
      map = node.shardedMap('bench', { maxBytes: 2 ** 30 })
      await map.ready()
      return { address: node.address }
    }
    case 'fill': {
      let next = 0
      const work = async (): Promise<void> => {
        while (next < command.count) await map.set(`session:${command.from + next++}`, VALUE, TTL)
      }
      await Promise.all(Array.from({ length: 256 }, work))
      return {}
    }
    case 'backup':
      return map.backup(command.path)
    case 'restore':
      return { keys: (await map.restore(command.path, { mode: 'overwrite' })).restored }
    case 'clear':
      return map.clear().then(() => ({}))
    case 'watch':
      report = await watch()
      return {}
    case 'report':
      return report()
  }
})

async function watch(): Promise<() => Promise<Result>> {
  gc?.()
  await sleep(3000) // pages are returned in the background
  const cpuMs = (): number => Object.values(process.threadCpuUsage()).reduce((sum, us) => sum + us / 1000, 0)
  const before = process.memoryUsage.rss()
  const result = { addedMB: 0, slowestMs: 0, turnMs: 0 }
  let lastMs = cpuMs()
  const stop = new AbortController()
  const timer = setInterval(() => {
    result.turnMs = Math.max(result.turnMs, cpuMs() - lastMs)
    result.addedMB = Math.max(result.addedMB, (process.memoryUsage.rss() - before) / 1e6)
    lastMs = cpuMs()
  }, 1)
  const load = async (): Promise<void> => {
    for (let i = 0; !stop.signal.aborted; i++) {
      const startedAt = performance.now()
      await (i % 2 === 0 ? map.get(`session:${i}`) : map.set(`session:${i}`, VALUE, TTL))
      result.slowestMs = Math.max(result.slowestMs, performance.now() - startedAt)
      await sleep(2)
    }
  }
  const loading = load()
  return async () => {
    stop.abort()
    clearInterval(timer)
    await loading
    return result
  }
}
