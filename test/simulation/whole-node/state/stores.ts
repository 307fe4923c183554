import { randomInt } from 'hearsay-common'
import type { ReplicatedStore, StoredEntry } from '../../../../packages/hearsay/src/index.ts'
import { DAY, HOUR, pick, SECOND } from '../plan.ts'
import { type Contents, isDurable, type Update } from './ledger.ts'
import type { Choice, Operation, Replica } from './replica.ts'
import type { DataNode } from '../../../support/data-node.ts'

/** The prefix of the keys that keep all concurrent values. */
const ALL = 'all/'
const HOT_KEYS = 3
const TTLS_MS = [2 * SECOND, 20 * SECOND, HOUR, 10 * DAY, 45 * DAY]

/** Opens a store with both conflict policies. */
export async function openStore(node: DataNode, name: string): Promise<Replica> {
  const store = await node.store(name, { conflicts: { [ALL]: 'all' }, ...(isDurable(name) && { durable: name }) })
  const { quarantine } = store
  return {
    name,
    ready: () => store.ready(),
    read: () => ({
      contents: contentsOf(store.entries()),
      quarantined: contentsOf(quarantine.entries()),
      digest: store.digest,
    }),
    choose: (choice) => chooseWrite(store, choice),
    emptyQuarantine: (updates) => ({
      updates,
      run: () => Promise.all([...updates.map(({ key }) => quarantine.restore({ keys: [key] })), quarantine.discard()]),
    }),
  }
}

function contentsOf(entries: Iterable<[string, StoredEntry]>): Contents {
  return new Map(
    Array.from(entries, ([key, { values }]) => [key, values.map((value) => Buffer.from(value).toString())]),
  )
}

function chooseWrite(store: ReplicatedStore, choice: Choice): Operation {
  const { random } = choice
  const chosen = Array.from({ length: pick([1, 1, 1, 4], random) }, () => chooseUpdate(choice))
  const updates = [...new Map(chosen.map((update) => [update.key, update])).values()]
  const writes = updates.map(({ key, value, ttlMs }) => ({ key, value, ...(ttlMs !== undefined && { ttlMs }) }))
  const replicas = pick([1, 1, 1, 1, 2], random)
  return { updates, replicas, run: () => store.batch(writes, { replicas }) }
}

/** Hot keys cause conflicts. The others are rarely written again, so a lost write or deletion stays visible for months. */
function chooseUpdate({ contents, random, unique }: Choice): Update {
  const prefix = pick(['', '', ALL], random)
  const hot = `${prefix}hot-${randomInt(random, HOT_KEYS)}`
  const existing = contents.size === 0 ? hot : pick([...contents.keys()], random)
  const value = unique()
  const key = pick([hot, existing, prefix + value], random)
  const isLastWriter = !key.startsWith(ALL)
  if (key !== prefix + value && randomInt(random, 3) === 0) return { key, value: undefined, isLastWriter }
  const hasTtl = isLastWriter && randomInt(random, 3) === 0
  return { key, value, isLastWriter, ...(hasTtl && { ttlMs: pick(TTLS_MS, random) }) }
}
