import type { EventEmitter } from 'node:events'
import type { Mailbox } from 'hearsay-extras'
import type { TopicMessage } from '../../../packages/hearsay/src/index.ts'
import type { Catalog, CatalogApi, ServiceInstance } from '../../../packages/hearsay/src/plugins.ts'
import type { PlantedBug, Sabotage } from './cluster.ts'
import type { Gap } from './history.ts'
import type { MailboxNode } from './mailbox.ts'
import { type Plan, planWith, SECOND } from './plan.ts'
import { SHARDING_BUGS } from './sharding/planted-bugs.ts'
import { STATE_BUGS } from './state/planted-bugs.ts'
import { wrap } from './wrap.ts'
import type { DataNetwork, DataNode } from '../../support/data-node.ts'
import { disableRefutation } from '../../support/no-refutation.ts'

const SHORT_PARTITION = planWith('partition', 40)
const LONG_PARTITION = planWith('partition', 100)
const RESTART = planWith('graceful leave', 5)
const LATE_SUBSCRIBER = planWith('late subscriber', 10)
const MAIL: Plan = planWith('late subscriber', 10, { workload: 'everything', nodes: 2, seed: 2 })

/** Members do not refute suspicions, so one that was declared failed never returns. */
export const NO_REFUTATION: Sabotage = {
  patch: disableRefutation,
  options: { swim: { gossipToTheDeadMs: 3_600_000 } }, // a member that is forgotten could join again
}

type Listener<T> = (value: T) => void
type Wrapper<T> = (listener: Listener<T>) => Listener<T>

/** Wraps each listener that is added for an event from now on. */
function intercept<T>(target: object, type: string, wrapper: Wrapper<T>): void {
  const emitter = target as EventEmitter
  const on = emitter.on.bind(emitter)
  emitter.on = (added: string, listener: Listener<T>) => on(added, added === type ? wrapper(listener) : listener)
}

/** Wraps the listeners of each topic that is opened from now on. */
function interceptTopics<T>(node: DataNode, type: 'message' | 'gap', wrapper: Wrapper<T>): void {
  const open = node.topic.bind(node) as (...args: unknown[]) => object
  Object.assign(node, {
    topic(...args: unknown[]) {
      const topic = open(...args)
      intercept(topic, type, wrapper)
      return topic
    },
  })
}

function catalogOf(node: DataNode): Catalog {
  return (node as DataNode & CatalogApi).catalog
}

type Instances = readonly ServiceInstance[]

/** Lets each catalog watch yield a wrong result before a right one, given all results so far. */
function interceptWatches(node: DataNode, wrong: (results: readonly Instances[]) => Instances | undefined): void {
  const catalog = catalogOf(node)
  const watch = catalog.watch.bind(catalog)
  catalog.watch = async function* (...args) {
    const results: Instances[] = []
    for await (const instances of watch(...args)) {
      results.push(instances)
      yield wrong(results) ?? instances
      yield instances
    }
  }
}

/** Changes each mailbox that is opened from now on. */
function wrapMailboxes(node: DataNode, change: (mailbox: Mailbox) => unknown): void {
  wrap(node as MailboxNode, 'mailbox', async (open, name, options) => {
    const mailbox = await open(name, options)
    change(mailbox)
    return mailbox
  })
}

/** Passes on every fifth value twice. */
function stutter<T>(listener: Listener<T>): Listener<T> {
  let count = 0
  return (value) => {
    if (count++ % 5 === 0) listener(value)
    listener(value)
  }
}

/** Delays the messages that match. */
function delay(net: DataNetwork, ms: number, matches: (message: TopicMessage) => boolean): Wrapper<TopicMessage> {
  return (listener) => (message) => (matches(message) ? net.setTimeout(() => listener(message), ms) : listener(message))
}

/** At least one bug for each checker. Each is a bad setting, or a wrapper that changes what the node does. */
export const PLANTED_BUGS: readonly PlantedBug[] = [
  { checker: 'member lists converge', plan: SHORT_PARTITION, tamper: (node) => Object.assign(node, { setTags() {} }) },
  {
    checker: 'member lists converge',
    plan: planWith('partition', 20, { workload: 'membership', nodes: 4 }),
    ...NO_REFUTATION,
  },
  {
    checker: 'incarnations never decrease',
    plan: SHORT_PARTITION,
    tamper: (node) => wrap(node, 'members', (members) => members().map((member) => ({ ...member, incarnation: 0 }))),
  },
  {
    checker: 'gossip queues drain',
    plan: RESTART,
    tamper: (node) => wrap(node, 'stats', (stats) => ({ ...stats(), queues: { ...stats().queues, members: 1 } })),
  },
  {
    checker: 'only an unreachable member fails',
    plan: planWith('broken link', 40),
    options: {
      swim: {
        indirectChecks: 0,
        streamPing: false,
        gossipNodes: 0,
        notifySuspects: false,
        suspicionMult: 1,
        pauseToleranceMs: 0,
        suspicionMaxTimeoutMult: 1,
        probeIntervalMs: 200,
        probeTimeoutMs: 100,
      },
    },
  },
  { checker: 'one member event per change', plan: RESTART, tamper: (node) => intercept(node, 'join', stutter) },
  {
    checker: 'only an unreachable member fails',
    plan: planWith('graceful leave', 30),
    tamper: (node) => Object.assign(node, { leave: () => node.close().then(() => ({ unconfirmed: [] })) }),
  },
  {
    checker: 'user events arrive at most once',
    plan: SHORT_PARTITION,
    tamper: (node) => intercept(node, 'event', stutter),
  },
  { checker: 'user events arrive after a heal', plan: LONG_PARTITION, options: { serf: { eventBuffer: 2 } } },
  { checker: 'queries run at most once', plan: SHORT_PARTITION, tamper: (node) => intercept(node, 'query', stutter) },
  {
    checker: 'messages arrive at most once',
    plan: RESTART,
    tamper: (node) => interceptTopics(node, 'message', stutter),
  },
  {
    checker: 'publisher order',
    plan: SHORT_PARTITION,
    tamper: (node, net) => {
      const isOdd = ({ sequence }: TopicMessage): boolean => sequence % 2 === 1
      interceptTopics(node, 'message', delay(net, 10, isOdd))
    },
  },
  {
    checker: 'causal order',
    plan: SHORT_PARTITION,
    tamper: (node, net) => {
      const isOwn = ({ from }: TopicMessage): boolean => from === node.name
      interceptTopics(node, 'message', delay(net, 5 * SECOND, isOwn))
    },
  },
  {
    checker: 'a message or a gap',
    plan: LONG_PARTITION,
    tamper: (node) => interceptTopics(node, 'gap', () => () => {}),
  },
  {
    checker: 'gap counts are exact',
    plan: LONG_PARTITION,
    tamper: (node) =>
      interceptTopics<Gap>(node, 'gap', (listener) => (gap) => listener({ ...gap, missed: (gap.missed ?? 0) + 1 })),
  },
  { checker: 'every gap has a cause', plan: SHORT_PARTITION, options: { broadcasts: { retentionMs: 10 * SECOND } } },
  {
    checker: 'prompt delivery',
    plan: SHORT_PARTITION,
    tamper: (node, net) => {
      const isRemote = ({ from }: TopicMessage): boolean => from !== node.name
      interceptTopics(node, 'message', delay(net, 4 * SECOND, isRemote))
    },
  },
  {
    checker: 'no history for a late subscriber',
    plan: LATE_SUBSCRIBER,
    tamper: (node) => {
      const backlog: TopicMessage[] = []
      for (const name of ['sender', 'none']) node.topic(name).on('message', (message) => backlog.push(message))
      interceptTopics<TopicMessage>(node, 'message', (listener) => {
        for (const message of backlog) listener(message)
        return listener
      })
    },
  },
  {
    checker: 'catalogs converge',
    plan: LONG_PARTITION,
    tamper: (node) => Object.assign(catalogOf(node), { deregister() {} }),
  },
  {
    checker: 'a catalog never goes back',
    plan: LONG_PARTITION,
    tamper: (node) => interceptWatches(node, (results) => (results.length % 3 === 0 ? results.at(-3) : undefined)),
  },
  {
    checker: 'healthy instances stay listed',
    plan: RESTART,
    tamper: (node) => interceptWatches(node, (results) => (results.length === 1 ? [] : undefined)),
  },
  ...STATE_BUGS,
  ...SHARDING_BUGS,
  {
    checker: 'accepted mail is never dropped',
    plan: MAIL,
    tamper: (node) => wrapMailboxes(node, (mailbox) => Object.assign(mailbox, { send: () => Promise.resolve({}) })),
  },
  {
    checker: 'mail is delivered or reported',
    plan: MAIL,
    tamper: (node) => wrapMailboxes(node, (mailbox) => Object.assign(mailbox, { expired: () => [] })),
  },
  {
    checker: 'acknowledged mail does not return',
    plan: MAIL,
    tamper: (node) => wrapMailboxes(node, (mailbox) => Object.assign(mailbox, { ack: () => Promise.resolve() })),
  },
  {
    checker: 'every warning has a cause',
    plan: RESTART,
    tamper: (node, net) => net.disk(node).fail(),
  },
  {
    checker: 'no honest member is blamed',
    plan: SHORT_PARTITION,
    tamper: (node) => node.on('fail', ({ name }) => node.reputation.convict(name, 'it timed out')),
  },
  { checker: 'no errors', plan: SHORT_PARTITION, tamper: (node) => node.once('fail', () => void node.close()) },
  {
    checker: 'every promise settles',
    plan: RESTART,
    tamper: (node) => Object.assign(node, { broadcast: () => new Promise(() => {}) }),
  },
]
