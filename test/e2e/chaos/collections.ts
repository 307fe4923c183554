import { join } from 'node:path'
import { LwwMap, OrSet, type ReplicatedStore } from '../../../packages/hearsay/src/index.ts'
import type { Collection, KeyWrite } from './state-history.ts'
import type { DataNode } from '../../support/data-node.ts'

const MAX_STORE_VALUE_BYTES = 100_000
const MAX_CRDT_BYTES = 8 * 1024 * 1024
const REPLICATION_TIMEOUT_MS = 5000

/** The content of a write. */
interface Content {
  readonly id: string
  /** The value is padded to this size. */
  readonly valueBytes: number
  readonly ttlMs: number | undefined
}

/** A store, set or map whose values are the ids of the writes that set them. */
interface KeyedCollection {
  readonly kind: 'store' | 'set' | 'map'
  readonly maxValueBytes: number
  ready(): Promise<void>
  keys(): string[]
  get(key: string): string | undefined
  /** Applies the write at once, and resolves when it is acknowledged. */
  write(write: KeyWrite, content: Content): Promise<void>
  /** Calls `onFound` with the ids of the quarantined values, if there are any, and discards them. */
  discardQuarantine?(onFound: (ids: string[]) => void): Promise<void>
}

/** The collections of one client. */
export type Collections = Readonly<Record<Collection, KeyedCollection>>

const valueOf = ({ id, valueBytes }: Pick<Content, 'id' | 'valueBytes'>): string => id.padEnd(valueBytes, ` ${id}`)

function idOf(value: string): string {
  const [id = ''] = value.split(' ', 1)
  return value === valueOf({ id, valueBytes: value.length }) ? id : `${id} (corrupt)`
}

/** Opens the collections, the durable ones in the folder `disk`. */
export async function openCollections(node: DataNode, disk: string, tombstoneMs?: number): Promise<Collections> {
  const options = { tombstoneMs, maxValueBytes: MAX_STORE_VALUE_BYTES }
  return {
    sessions: storeCollection(await node.store('sessions', options)),
    orders: storeCollection(await node.store('orders', { ...options, durable: join(disk, 'orders') })),
    tags: openSet(node),
    prices: await openMap(node, join(disk, 'prices')),
  }
}

function storeCollection(store: ReplicatedStore): KeyedCollection {
  let discarding: Promise<unknown> | undefined
  return {
    kind: 'store',
    maxValueBytes: MAX_STORE_VALUE_BYTES,
    ready: () => store.ready(),
    keys: () => Array.from(store.entries(), ([key]) => key),
    get(key) {
      const entry = store.get(key)
      return entry && idOf(entry.text)
    },
    write({ key, removal, isReplicated }, { ttlMs, ...content }) {
      const options = { replicas: isReplicated === true ? 2 : 1, timeoutMs: REPLICATION_TIMEOUT_MS }
      return removal === 'delete' ? store.delete(key, options) : store.set(key, valueOf(content), { ...options, ttlMs })
    },
    async discardQuarantine(onFound) {
      if (discarding !== undefined) return void (await discarding)
      const ids = Array.from(store.quarantine.entries(), ([, { text }]) => idOf(text))
      if (ids.length === 0) return
      onFound(ids)
      discarding = store.quarantine.discard().finally(() => (discarding = undefined))
      await discarding
    },
  }
}

/** An element is its own key and value. */
function openSet(node: DataNode): KeyedCollection {
  const handle = node.crdt('tags', OrSet)
  const set = handle.value
  return {
    kind: 'set',
    maxValueBytes: MAX_CRDT_BYTES,
    ready: () => handle.ready(),
    keys: () => set.values() as string[],
    get: (key) => (set.has(key) ? key : undefined),
    async write({ key, removal }) {
      if (removal === 'delete') set.delete(key)
      else set.add(key)
    },
  }
}

async function openMap(node: DataNode, durable: string): Promise<KeyedCollection> {
  const handle = await node.crdt('prices', LwwMap, { durable })
  const map = handle.value
  return {
    kind: 'map',
    maxValueBytes: MAX_CRDT_BYTES,
    ready: () => handle.ready(),
    keys: () => Array.from(map.entries(), ([key]) => key),
    get: (key) => map.get(key) as string | undefined,
    async write({ key, removal }, { id, valueBytes }) {
      if (removal === 'delete') map.delete(key)
      else map.set(key, valueBytes === 0 ? id : new Uint8Array(valueBytes))
      await handle.flush()
    },
  }
}
