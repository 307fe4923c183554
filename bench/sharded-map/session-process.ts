/** A server of the benchmark `durable-sessions`, which times the calls of its session store. */
import { promisify } from 'node:util'
import { RedisStore } from 'connect-redis'
import type { SessionData, Store } from 'express-session'
import { createNode } from 'hearsay'
import { SessionStore } from 'hearsay/express-session'
import { shardedMap } from 'hearsay/plugins'
import { createClient } from 'redis'
import { serveParent } from '../support/forked-process.ts'

const SESSIONS = 1000

/** `address` is that of Redis, or of a seed. */
export type Command =
  | { readonly type: 'hearsay'; readonly address: string | undefined; readonly dataDir: string | undefined }
  | { readonly type: 'redis'; readonly address: string; readonly waitsForReplica: boolean }
  | { readonly type: 'save' | 'read'; readonly count: number }

/** The node's address, or the latency of each call. */
export interface Result {
  readonly address?: string
  readonly latenciesMs?: readonly number[]
}

let save: (id: string, session: SessionData) => Promise<unknown>
let read: (id: string) => Promise<unknown>

function use(store: Store): void {
  save = promisify(store.set.bind(store))
  read = promisify(store.get.bind(store))
}

serveParent<Command, Result>(async (command) => {
  if (command.type === 'hearsay') {
    const { address: join = [], dataDir } = command
    const options = { bind: '127.0.0.1:0', key: Buffer.alloc(32, 1), join, ...(dataDir && { dataDir }) }
    const node = await createNode({ ...options, plugins: [shardedMap()] })
    const sessions = node.shardedMap('sessions')
    await sessions.ready()
    use(new SessionStore(sessions))
    return { address: node.address }
  }
  if (command.type === 'redis') {
    const client = await createClient({ url: `redis://${command.address}` }).connect()
    use(new RedisStore({ client }))
    const set = save
    // Both commands leave in one write. With `appendfsync always`, the replica flushes before it acknowledges.
    if (command.waitsForReplica) save = (id, session) => Promise.all([set(id, session), client.wait(1, 0)])
    return {}
  }
  const latenciesMs: number[] = []
  for (let i = 0; i < command.count; i++) {
    const id = `${(i * 7919) % SESSIONS}`.padStart(32, 's')
    const session = { cookie: { originalMaxAge: 3_600_000 }, user: id, csrf: 'c'.repeat(64), seen: Math.random() }
    const startedAt = performance.now()
    if (command.type === 'save') await save(id, session)
    else if (!(await read(id))) throw new Error(`the session ${id} is missing`)
    latenciesMs.push(performance.now() - startedAt)
  }
  return { latenciesMs }
})
