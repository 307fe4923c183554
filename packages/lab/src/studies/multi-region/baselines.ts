import type { HearsayNode } from 'hearsay'
import { defineProtocol, type PeerId, record, TEXT } from 'hearsay/core'
import type { Plugin } from 'hearsay/plugin-api'
import type { Random } from '../study.ts'
import type { Product, ProductOptions, Products } from './app.ts'

/** Sends invalidations to the other servers, and receives theirs. */
export interface Channel {
  send(key: string): unknown
  listen(listener: (key: string) => void): void
}

const TARGETS = 3
const FORWARD_PROBABILITY = 0.7
const PROTOCOL = defineProtocol<{ readonly tag: 0; readonly id: string; readonly key: string }>({
  name: 'sketch',
  id: 1000,
  version: 1,
  tags: { invalidate: 0 },
  codecs: { 0: record({ id: TEXT, key: TEXT }) },
})

/**
 * Spreads invalidations by the baseline's rule. The writer picks three random members and sends them the
 * invalidation. On first receipt, a member forwards it with probability 0.7.
 */
export function sketch(random: Random): Plugin<{ readonly sketch: Channel }> {
  return {
    name: 'sketch',
    setup(context) {
      const seen = new Set<string>()
      let onKey = (_key: string): void => {}
      const { layer } = context.mount(PROTOCOL, (env, peers) => {
        const gossip = (id: string, key: string, sender?: PeerId): void => {
          seen.add(id)
          const targets = peers.sample(TARGETS + 1).filter((peer) => peer !== sender)
          for (const peer of targets.slice(0, TARGETS)) env.send(peer, { tag: 0, id, key }, 'datagram')
        }
        const onMessage = (from: PeerId, { id, key }: { id: string; key: string }): void => {
          if (seen.has(id)) return
          seen.add(id)
          onKey(key)
          if (random.bool(FORWARD_PROBABILITY)) gossip(id, key, from)
        }
        return { start() {}, onTimer() {}, onEvent() {}, onMessage, gossip }
      })
      const send = (key: string): void => context.run(() => layer.gossip(`${context.node.name}/${seen.size}`, key))
      return { sketch: { send, listen: (listener) => void (onKey = listener) } }
    },
  }
}

/**
 * Returns a channel that sends invalidations on a topic. A topic delivers reliably, but its broadcast tree ignores
 * regions.
 */
export function topicChannel(node: HearsayNode): Channel {
  const topic = node.topic('invalidations', { order: 'none' })
  return { send: (key) => topic.publish(key), listen: (listener) => topic.on('message', ({ text }) => listener(text)) }
}

/**
 * The naive cache of the baselines. It has no staleness bound, and it caches a row even if the row was
 * invalidated while loading.
 */
export function naiveProducts(channel: Channel, { database, onChange }: ProductOptions): Products {
  const entries = new Map<string, Product>()
  channel.listen((key) => {
    entries.delete(key)
    onChange(key)
  })
  return {
    async read(key) {
      const product = entries.get(key) ?? (await database.load(key))
      entries.set(key, product)
      return product
    },
    async write(key) {
      await database.update(key)
      entries.delete(key)
      await channel.send(key)
    },
  }
}
