import { createServer } from 'node:http'
import * as os from 'node:os'
import type { HearsayNode } from 'hearsay'
import { waitUntil } from '../../support/wait-until.ts'
import { extras, hearsay, http, plugins } from './library.ts'

/** A node with the plugins that an excerpt may assume. */
export type FullNode = HearsayNode<
  ReturnType<
    (typeof plugins & typeof extras)[
      | 'cache'
      | 'catalog'
      | 'crdt'
      | 'mailbox'
      | 'payloads'
      | 'ring'
      | 'shardedMap'
      | 'singleton'
      | 'store']
  >[]
>

/** The `node` that an excerpt assumes, and the other member of its cluster. */
export interface Cluster {
  readonly node: FullNode
  readonly peer: FullNode
}

const TABLES = `
  CREATE TEMP TABLE inbox (id text PRIMARY KEY, text text);
  CREATE TEMP TABLE invoices AS SELECT '1' AS id, 'due' AS status;
  CREATE TEMP TABLE reports AS SELECT '' AS body, 0::bigint AS token`

/** Defines the globals that an excerpt uses. `blocks.test.ts` declares their types. */
export async function defineGlobals(source: string): Promise<Cluster | undefined> {
  const define = async (name: string, create: () => unknown): Promise<void> => {
    const isUsed =
      new RegExp(`\\b${name}[.,)]`).test(source) && !new RegExp(`const ${name}\\b|{ ${name} }`).test(source)
    if (isUsed) Object.assign(globalThis, { [name]: await create() })
  }
  const { mailbox, rumor, singleton } = { ...plugins, ...extras }
  const { signal } = new AbortController()
  Object.assign(globalThis, { createNode: hearsay.createNode, forwardToOwner: http.forwardToOwner })
  Object.assign(globalThis, { mailbox, rumor, singleton, os, signal, id: '42' })
  await define('db', async () => {
    const db = new (await import('pg')).Client()
    await db.connect()
    await db.query(TABLES)
    return db
  })
  await define('io', async () => new (await import('socket.io')).Server(createServer().listen(3000)))
  if (source.includes('createNode(') || !/\b(?:node|store|carts|mail)[.,)]/.test(source)) return undefined

  const peer = await startNode('big-machine', [])
  const node = await startNode('app', [peer.address])
  await waitUntil('the peer knows the node', () => peer.members().length === 2)
  Object.assign(globalThis, { node })
  await define('store', () => node.store('settings'))
  await define('carts', () => node.ring('carts', { state: new Map() }))
  await define('mail', () => node.mailbox('chat'))
  return { node, peer }
}

async function startNode(name: string, join: string[]): Promise<FullNode> {
  const { cache, catalog, crdt, mailbox, payloads, ring, shardedMap, singleton, store } = { ...plugins, ...extras }
  const node = await hearsay.createNode({
    name,
    bind: '127.0.0.1:0',
    join,
    tags: { http: '8080', role: 'game' },
    aggregation: { periodMs: 50, cycles: 12 },
    plugins: [cache(), catalog(), crdt(), mailbox(), payloads(), ring(), shardedMap(), singleton(), store()],
  })
  node.on('warning', (warning) => {
    console.error(name, warning)
    if (warning.code === 'ERR_CALLBACK') process.exit(1)
  })
  await node.ready()
  return node
}
