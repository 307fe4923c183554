import type { HearsayNode } from '../../../../packages/hearsay/src/index.ts'
import type { Ring, RingOptions } from '../../../../packages/hearsay/src/plugins.ts'
import { Ownership } from '../../../../packages/hearsay/src/features/ring/protocol/ownership.ts'
import type { ShardingNode } from '../../../features/ring/workload.ts'
import type { PlantedBug } from '../cluster.ts'
import { planWith, SECOND, withFault } from '../plan.ts'
import { wrap } from '../wrap.ts'

const RESTART = planWith('graceful leave', 2, { workload: 'sharding' })
const PARTITION = planWith('partition', 20, { workload: 'sharding' })
const EXCLUSIVE = { workload: 'sharding', hasQuorum: true } as const
const EXCLUSIVE_PARTITION = planWith('partition', 30, EXCLUSIVE)
/** A member joins while another is alive, but cannot answer the ring. A relay hides a mere broken link. */
const SILENT_OWNER = withFault(planWith('blocked streams', 50, { ...EXCLUSIVE, seed: 1 }), 'late joiner', 2 * SECOND, 0)

type Task = Parameters<ShardingNode['singleton']>[1]

/** Changes each ring that is opened from now on. */
function wrapRings(node: HearsayNode, change: (ring: Ring, options: RingOptions) => unknown): void {
  wrap(node as typeof node & ShardingNode, 'ring', (open, name, options = {}) => {
    const ring = open(name, options)
    change(ring, options)
    return ring
  })
}

/** Changes the options of each ring that is opened from now on. */
function changeRingOptions(node: HearsayNode, change: (options: RingOptions) => RingOptions): void {
  wrap(node as typeof node & ShardingNode, 'ring', (open, name, options = {}) => open(name, change(options)))
}

/** Changes the task of each singleton that is started from now on. */
function changeTasks(node: HearsayNode, change: (task: Task) => Task): void {
  wrap(node as typeof node & ShardingNode, 'singleton', (start, name, task, options) =>
    start(name, change(task), options),
  )
}

/** A member that has not answered within the handoff timeout is taken to have agreed. */
function takeTimeoutForConsent(): () => void {
  const { prototype } = Ownership
  const original = Object.getOwnPropertyDescriptor(prototype, 'onTimer') as TypedPropertyDescriptor<() => void>
  prototype.onTimer = function (this: Ownership): void {
    original.value?.call(this)
    for (const { peer, isOverdue } of this.awaited) if (isOverdue) this.onMemberGone(peer)
  }
  return () => Object.defineProperty(prototype, 'onTimer', original)
}

/** Turns `requireQuorum` off, so that each side of a partition serves everything. */
function ignoreQuorum(node: HearsayNode): void {
  changeRingOptions(node, (options) => ({ ...options, requireQuorum: false }))
  wrap(node as typeof node & ShardingNode, 'singleton', (start, name, task) =>
    start(name, task, { requireQuorum: false }),
  )
}

/** At least one bug for each checker of the ring, the singleton and the cache. */
export const SHARDING_BUGS: readonly PlantedBug[] = [
  { checker: 'one member serves a key', plan: SILENT_OWNER, patch: takeTimeoutForConsent },
  { checker: 'state moves with its key', plan: SILENT_OWNER, patch: takeTimeoutForConsent },
  { checker: 'one member serves a key', plan: EXCLUSIVE_PARTITION, tamper: ignoreQuorum },
  { checker: 'singletons overlap only after an absence', plan: EXCLUSIVE_PARTITION, tamper: ignoreQuorum },
  {
    checker: 'requests settle by their deadline',
    plan: PARTITION,
    tamper: (node, net) =>
      wrapRings(node, (ring) =>
        wrap(ring, 'request', (request, ...args) => request(...args).finally(() => net.sleep(15 * SECOND))),
      ),
  },
  {
    checker: 'requests run at most once',
    plan: planWith('one-way partition', 20, { workload: 'sharding' }),
    tamper: (node) =>
      wrapRings(node, (ring) =>
        wrap(ring, 'request', (request, key, value, options) => request(key, value, { ...options, idempotent: true })),
      ),
  },
  {
    checker: 'requests fail only with a fault',
    plan: RESTART,
    tamper: (node) => changeRingOptions(node, (options) => ({ ...options, maxWaiting: 1 })),
  },
  {
    checker: 'one member serves a key',
    plan: RESTART,
    tamper: (node) =>
      wrapRings(node, (ring, { handle }) =>
        wrap(ring, 'request', (request, key, value, options) => {
          void handle?.(key, value, { signal: new AbortController().signal } as never)
          return request(key, value, options)
        }),
      ),
  },
  {
    checker: 'state moves with its key',
    plan: RESTART,
    tamper: (node) => changeRingOptions(node, (options) => ({ ...options, state: undefined, merge: undefined })),
  },
  {
    checker: 'members agree on owners',
    plan: RESTART,
    tamper: (node) => wrapRings(node, (_, { state }) => Object.assign(state ?? {}, { delete() {} })),
  },
  {
    checker: 'only a crash loses state',
    plan: PARTITION,
    tamper: (node) => changeRingOptions(node, (options) => ({ ...options, merge: (local) => local })),
  },
  {
    checker: 'exactly one singleton runs',
    plan: PARTITION,
    tamper: (node) =>
      changeTasks(node, (task) => (context) => task({ ...context, signal: new AbortController().signal })),
  },
  {
    checker: 'singletons overlap only after an absence',
    plan: planWith('rolling replacement', 0, { workload: 'sharding' }),
    tamper: (node) =>
      changeTasks(node, (task) => (context) => {
        void task(context)
        return new Promise<void>((resolve) => context.signal.addEventListener('abort', () => resolve()))
      }),
  },
  {
    checker: 'a singleton stays on its member',
    plan: RESTART,
    tamper: (node, net) =>
      changeTasks(node, (task) => (context) => {
        const controller = new AbortController()
        net.setTimeout(() => controller.abort(), SECOND)
        return task({ ...context, signal: controller.signal })
      }),
  },
  {
    checker: 'no stale fill',
    plan: planWith('late subscriber', 30, { workload: 'sharding', seed: 2 }),
    tamper: (node) =>
      wrap(node as typeof node & ShardingNode, 'cache', (open, name) => {
        const cache = open(name)
        // The value is loaded before the cache knows of the load, so an invalidation cannot revoke it.
        wrap(cache, 'wrap', async (read, key, load, options) => {
          const value = cache.get(key) ?? (await load({ key, signal: new AbortController().signal }))
          return read(key, () => value, options)
        })
        return cache
      }),
  },
  {
    checker: 'stale reads are bounded',
    plan: PARTITION,
    tamper: (node) =>
      wrap(node as typeof node & ShardingNode, 'cache', (open, name) => open(name, { maxStaleMs: 60 * SECOND })),
  },
]
