import { checkValue } from 'hearsay-common'
import { detached } from 'hearsay-common/io'
import type { BaseNode } from '../../node/base-node.ts'
import type { AnyPlugin } from '../../node/plugin.ts'
import type { HearsayNode } from '../../plugins/plan-node.ts'
import { createNode } from '../create-node.ts'
import type { NodeOptions } from '../options.ts'

interface Started {
  readonly node: BaseNode
  readonly value: unknown
}

/** The state of the process, which outlives every copy of the modules. */
interface Slot {
  start: () => Promise<Started>
  /** The newest start. Each waits for the node of the previous one to leave. */
  current?: Promise<Started>
  hasFailed?: boolean
}

/** A peer that is reloading too should not delay the new code. */
const RELOAD_LEAVE_MS = 2000

/**
 * Keeps one node in a process that evaluates a module several times, as hot reloading does, or Next.js for each of its
 * bundles. Call it at the top level of one module.
 *
 * Unless `NODE_ENV` is `production`, each evaluation makes the running node leave, and starts another with the new options
 * and `setup`. Stop your own timers on the node's `close` event.
 *
 * @param setup - Opens the handles and registers the listeners of a new node. If it throws, that node leaves.
 * @returns A function that starts the node if necessary, and resolves with the result of the newest `setup`. Call it for
 *   each use, instead of keeping the result. It rejects as `createNode()` or `setup` does, and the next call tries again.
 * @example
 * const cluster = sharedNode({ bind: '127.0.0.1:0' }, (node) => ({ orders: node.topic('orders') }))
 * const { orders } = await cluster()
 * await orders.publish('order 42')
 */
export function sharedNode<T, const P extends readonly AnyPlugin[] = []>(
  options: NodeOptions<P>,
  setup: (node: HearsayNode<P>) => T | Promise<T>,
): () => Promise<T> {
  checkValue('setup', setup, 'function')
  const start = async (): Promise<Started> => {
    const node = await createNode(options)
    try {
      return { node, value: await setup(node) }
    } catch (error) {
      await node.leave({ timeoutMs: RELOAD_LEAVE_MS })
      throw error
    }
  }
  const slot = ((globalThis as Record<symbol, Slot | undefined>)[Symbol.for('hearsay.sharedNode')] ??= { start })
  if (process.env['NODE_ENV'] !== 'production') {
    slot.start = start
    if (slot.current !== undefined) restart(slot)
  }
  return async () => {
    if (slot.current === undefined || slot.hasFailed === true) restart(slot)
    for (;;) {
      const { current } = slot
      await current?.catch(() => {})
      if (current === slot.current) return (await current)?.value as T
    }
  }
}

function restart(slot: Slot): void {
  const previous = slot.current?.then(({ node }) => node.leave({ timeoutMs: RELOAD_LEAVE_MS })).catch(() => {})
  const current = Promise.resolve(previous).then(() => detached(() => slot.start())) // not part of the first request
  Object.assign(slot, { current, hasFailed: false })
  current.catch(() => slot.current === current && (slot.hasFailed = true))
}
