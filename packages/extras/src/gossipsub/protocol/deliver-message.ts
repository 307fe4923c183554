import type { PeerId, TopicMessageEvent } from 'hearsay/core'
import type { MessageId, PubSubMessage } from './messages.ts'
import type { GossipSubRouter } from './router.ts'

/** Delivers a message to the application by emitting a `topic-message` event. */
export function deliverMessage(router: GossipSubRouter, id: MessageId, message: PubSubMessage, via: PeerId): void {
  const { topic = '', data = EMPTY, from, seqno, hops } = message
  router.counters.delivered++
  const isOwn = via === router.env.self
  const counted = router.modes.countHops ? { hops: isOwn ? 0 : (hops ?? 1) } : {}
  const event: TopicMessageEvent = {
    type: 'topic-message',
    topic,
    id,
    data,
    via,
    ...(from !== undefined && { publisher: from }),
    ...(seqno !== undefined && { seqno }),
    ...counted,
  }
  router.env.emit(event)
}

const EMPTY = new Uint8Array(0)
