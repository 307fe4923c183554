import { type HearsayNode, PnCounter } from 'hearsay'
import { cache, catalog, crdt, ring, singleton, store } from 'hearsay/plugins'
import type { VirtualNodeOptions } from 'hearsay/testing'
import { endpointState, gossipsub, mailbox, rumor } from 'hearsay-extras'
import type { AnyPlugin } from '../../../packages/hearsay/src/node/plugin.ts'

/** How every member uses one feature. */
export interface Feature {
  readonly name: string
  /** Larger clusters take too long to simulate. */
  readonly maxSize: number
  options(size: number): VirtualNodeOptions<readonly AnyPlugin[]>
  /** Runs when a node starts. Resolves once the feature is ready, and has been used once. */
  use(node: HearsayNode, position: number): unknown
}

const VALUE = 'x'.repeat(100)
const CALLED_MEMBERS = 8

/** The features, in the order of the table. */
export const FEATURES: readonly Feature[] = [
  feature('membership', [], () => {}),
  feature('topic, one publisher', [], (node, position) => useTopic(node, position === 0)),
  feature('topic, all publish', [], (node) => useTopic(node, true), 100),
  feature('requests', [], async (node, position) => {
    node.handle('echo', (payload) => payload)
    if (position === 0) return // it starts before the others
    await node.ready()
    const live = node.members().filter(({ status }) => status === 'alive')
    const called = [...live.slice(position + 1), ...live].slice(0, CALLED_MEMBERS)
    await Promise.all(called.map((member) => node.request(member, 'echo', VALUE)))
  }),
  feature('aggregate', [], (node, position) => node.aggregate('load').set(position % 10), 300),
  feature('cache', [cache()], async (node) => {
    const prices = node.cache('prices')
    await prices.ready()
    await prices.invalidate(node.name)
  }),
  feature(
    'catalog',
    [catalog()],
    async (node) => {
      node.catalog.register({ name: 'orders', port: 8080 })
      await node.catalog.ready()
    },
    300,
  ),
  feature('store', [store()], async (node, position) => {
    const settings = await node.store('settings')
    await settings.ready()
    if (position === 0) for (let i = 0; i < 100; i++) await settings.set(`key-${i}`, VALUE)
  }),
  feature('CRDT', [crdt()], async (node, position) => {
    const visits = node.crdt('visits', PnCounter)
    await visits.ready()
    if (position === 0) visits.value.add()
  }),
  feature('ring', [ring()], (node) => node.ring('jobs').ready(), 300),
  feature('singleton', [singleton()], (node) => node.singleton('job', untilAborted).ready(), 100),
  { ...feature('partition option', [], () => {}, 30), options: (expected) => ({ partition: { expected } }) },
  feature('GossipSub', [gossipsub()], (node) => void node.gossipsub.subscribe('prices'), 100),
  feature('rumor', [rumor()], () => {}, 100),
  feature('mailbox', [mailbox()], async (node) => (await node.mailbox('chat')).ready(), 100),
  feature('endpoint state', [endpointState()], (node) => node.endpointState.set('schema', 'v42'), 100),
]

function feature<const P extends readonly AnyPlugin[]>(
  name: string,
  plugins: P,
  use: (node: HearsayNode<P>, position: number) => unknown,
  maxSize = 1000,
): Feature {
  return { name, maxSize, options: () => ({ plugins }), use }
}

async function useTopic(node: HearsayNode, isPublisher: boolean): Promise<void> {
  const topic = node.topic('orders').on('message', () => {})
  await node.ready()
  if (isPublisher) await topic.publish(VALUE)
}

function untilAborted({ signal }: { readonly signal: AbortSignal }): Promise<void> {
  return new Promise((resolve) => signal.addEventListener('abort', () => resolve()))
}
