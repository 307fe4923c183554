import { writeFile } from 'node:fs/promises'
import { createNode } from '../../packages/hearsay/src/node/create-node.ts'
import type { ReplicatedStore } from '../../packages/hearsay/src/node/stores/replicated-store.ts'
import type { StoreInfo } from '../../packages/hearsay/src/node/stores/store-api.ts'
import { waitUntil } from '../support/wait-until.ts'
import { keyOf, valueOf, type Written } from './written.ts'

/** What a process does that has a copy of the store. */
export interface ReplicaPlan {
  readonly name: string
  /** Rises with each start. */
  readonly life: number
  readonly address: string
  readonly join: readonly string[]
  /** How many must have what others had, itself included, before it writes. */
  readonly writers: number
  /** Where its copy is. */
  readonly folder: string
  /** Of all together: those who write share them. */
  readonly writesPerSecond: number
}

/** A line that such a process writes. */
export type ReplicaLine =
  /** It heeds signals; before that they would end it. */
  | { readonly type: 'up' }
  /** It has what others had when it came. */
  | { readonly type: 'ready'; readonly ms: number; readonly fetched: StoreInfo['fetched'] }
  /** So much is durable here and on another node. */
  | ({ readonly type: 'acknowledged' } & Written)
  /** It writes no more, and nothing of what it wrote is open. */
  | { readonly type: 'ended' }
  | { readonly type: 'state'; readonly digest: string }

const TICK_MS = 50
const STATE_MS = 100
/** Batches that wait for the disk at a time. */
const MAX_OPEN = 20
/** Tag of a node that does not write yet. */
const FETCHING = 'fetching'

/** Writes until SIGUSR2. At SIGTERM it writes down all that it has, beside its folder, and ends. */
export async function runReplica(plan: ReplicaPlan): Promise<void> {
  const started = performance.now()
  const stop = new AbortController()
  process.once('SIGUSR2', () => stop.abort())
  tell({ type: 'up' })
  const node = await createNode({ name: plan.name, bind: plan.address, join: plan.join, tags: { [FETCHING]: 'yes' } })
  const store = await node.store('orders', { durable: plan.folder })
  process.once(
    'SIGTERM',
    () =>
      void writeDown(store, plan.folder)
        .then(() => node.close())
        .then(() => process.exit()),
  )
  await store.ready()
  const [info] = node.stores() as [StoreInfo]
  tell({ type: 'ready', ms: performance.now() - started, fetched: info.fetched })
  setInterval(() => tell({ type: 'state', digest: store.digest }), STATE_MS)
  node.setTags({})
  const writers = (): number =>
    node.members().filter(({ status, tags }) => status === 'alive' && tags[FETCHING] === undefined).length
  await waitUntil('enough can write', () => stop.signal.aborted || writers() >= plan.writers)
  await write(store, plan, writers, stop.signal)
  tell({ type: 'ended' })
}

/** What is due is written at once: so writes share a flush, and those that wait do not keep others waiting. */
async function write(
  store: ReplicatedStore,
  plan: ReplicaPlan,
  writers: () => number,
  stop: AbortSignal,
): Promise<void> {
  const writer = `${plan.name}.${plan.life}`
  const open = new Set<Promise<void>>()
  let [due, next, last] = [0, 0, performance.now()]
  await waitUntil(
    'it is to stop',
    () => {
      const now = performance.now()
      due += ((now - last) * plan.writesPerSecond) / 1000 / writers()
      last = now
      const to = Math.floor(due)
      if (stop.aborted || to === next || open.size >= MAX_OPEN) return stop.aborted
      const batch = writeBatch(store, writer, { from: next, to }).finally(() => open.delete(batch))
      open.add(batch)
      next = to
      return false
    },
    { limitMs: Number.POSITIVE_INFINITY, everyMs: TICK_MS },
  )
  await Promise.all(open)
}

async function writeBatch(store: ReplicatedStore, writer: string, { from, to }: Written): Promise<void> {
  const numbers = Array.from({ length: to - from }, (_, i) => from + i)
  const writes = numbers.map((number) => ({ key: keyOf(writer, number), value: valueOf(number) }))
  await store.batch(writes, { copies: 2 }) // one disk may be lost
  tell({ type: 'acknowledged', from, to })
}

async function writeDown(store: ReplicatedStore, folder: string): Promise<void> {
  const lines = [...store.entries()].map(([key, { text }]) => `${key} ${text}\n`)
  await writeFile(`${folder}.txt`, lines.join(''))
}

function tell(line: ReplicaLine): void {
  process.stdout.write(`${JSON.stringify(line)}\n`)
}
