import type { ReplicatedStore } from '../../../../packages/hearsay/src/index.ts'
import type { PlantedBug } from '../cluster.ts'
import { type Plan, planWith, SECOND } from '../plan.ts'
import { wrap } from '../wrap.ts'
import type { DataNode } from '../../../support/data-node.ts'

const STATE = { workload: 'state', nodes: 2 } as const
const SHORT_JOBS = planWith('short jobs', 0, STATE)
const CALM: Plan = { ...SHORT_JOBS, faults: [] }
const GAUGES: Plan = { ...CALM, workload: 'mixed', hasGauges: true }
const MIXED_JOBS: Plan = { ...SHORT_JOBS, workload: 'mixed' }
const LIMITS = planWith('limits', 0, { ...STATE, workload: 'mixed' })
const FULL_DISK = planWith('full disk', 10, STATE)

/** Changes each store that is opened from now on. */
function wrapStores(node: DataNode, change: (store: ReplicatedStore) => unknown): void {
  wrap(node, 'store', async (open, name, options) => {
    const store = await open(name, options)
    await change(store)
    return store
  })
}

/** Gives the `take()` of each escrow counter a fixed result. */
function fixSales(node: DataNode, granted: boolean): void {
  const open = node.crdt.bind(node) as (...args: unknown[]) => { value: object } | Promise<{ value: object }>
  Object.assign(node, {
    async crdt(...args: unknown[]) {
      const handle = await open(...args)
      Object.assign(handle.value, { take: () => ({ granted }) })
      return handle
    },
  })
}

/** One bug for each checker of replicated state. */
export const STATE_BUGS: readonly PlantedBug[] = [
  {
    checker: 'stores converge',
    plan: MIXED_JOBS,
    tamper: (node) => wrapStores(node, (store) => Object.defineProperty(store, 'digest', { value: node.name })),
  },
  {
    checker: 'CRDTs converge',
    plan: MIXED_JOBS,
    tamper: (node) => wrap(node, 'crdt', (open, name, type) => open(`${name}-${node.name}`, type)),
  },
  {
    checker: 'no acknowledged write is lost',
    plan: MIXED_JOBS,
    tamper: (node) => wrap(node, 'leave', () => node.close().then(() => ({ unconfirmed: [] }))),
  },
  {
    checker: 'no deleted value returns',
    plan: SHORT_JOBS,
    tamper: (node, net) =>
      wrapStores(node, (store) =>
        wrap(store, 'batch', (batch, writes, options) => {
          const old = writes.map(({ key }) => ({ key, value: store.get(key)?.value }))
          const undo = old.filter(({ value }) => value !== undefined)
          net.setTimeout(() => void batch(undo).catch(() => {}), SECOND)
          return batch(writes, options)
        }),
      ),
  },
  {
    checker: 'every value was written',
    plan: MIXED_JOBS,
    tamper: (node) => wrapStores(node, (store) => store.set('stray', 'value')),
  },
  {
    checker: 'every quarantine has a cause',
    plan: MIXED_JOBS,
    tamper: (node) => wrapStores(node, (store) => wrap(store.quarantine, 'entries', () => store.entries())),
  },
  {
    checker: 'a reachable peer confirms everything',
    plan: MIXED_JOBS,
    tamper: (node) => wrap(node, 'leave', (leave) => leave({ timeoutMs: 1 })),
  },
  {
    checker: 'unknown is never empty',
    plan: planWith('paused holders', 30, { ...STATE, workload: 'mixed' }),
    tamper: (node, net) =>
      wrapStores(node, (store) => wrap(store, 'ready', (ready) => Promise.race([ready(), net.sleep(10 * SECOND)]))),
  },
  {
    checker: 'a failing disk is reported',
    plan: FULL_DISK,
    tamper: (node) => Object.assign(node, { findings: () => [] }),
  },
  {
    checker: 'findings end with their cause',
    plan: FULL_DISK,
    tamper: (node) => {
      let latest = node.findings()
      wrap(node, 'findings', (findings) => (latest = latest.length > 0 ? latest : findings()))
    },
  },
  { checker: 'nothing is oversold', plan: SHORT_JOBS, tamper: (node) => fixSales(node, true) },
  { checker: 'all stock can be sold', plan: SHORT_JOBS, tamper: (node) => fixSales(node, false) },
  {
    checker: 'limits apply when writing',
    plan: LIMITS,
    tamper: (node) => wrap(node, 'store', (open, name, options) => open(name, { ...options, maxKeys: 1000 })),
  },
  {
    checker: 'aggregates are right',
    plan: GAUGES,
    tamper: (node) =>
      wrap(node, 'aggregate', (open, name) => {
        const gauge = open(name)
        wrap(gauge, 'set', (set) => set(1))
        return gauge
      }),
  },
  {
    checker: 'payloads arrive intact',
    plan: SHORT_JOBS,
    tamper: (node, net) =>
      wrap(node, 'fetch', async (fetch, id, path, options) => {
        await fetch(id, path, options)
        net.disk(node).writeFile(path, 'damaged')
      }),
  },
]
