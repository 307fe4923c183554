import type { PeerId } from '../../packages/hearsay/src/core/env.ts'
import type { TopicMessageEvent } from '../../packages/hearsay/src/core/ports.ts'
import { RecordingEnv, type RecordingOptions } from '../../packages/hearsay/src/core/recording-env.ts'
import { GossipSub, type GossipSubConfig } from '../../packages/extras/src/gossipsub/protocol/gossip-sub.ts'
import { unsignedPolicy } from '../../packages/extras/src/gossipsub/protocol/message-policies.ts'
import {
  type Control,
  PUBSUB_TAGS,
  type PubSubMessage,
  type Rpc,
} from '../../packages/extras/src/gossipsub/protocol/messages.ts'

/** GossipSub node 0 with neighbors 1, 2, 3, …. Records the messages that it sends and the events that it emits. */
export class PubSubNode {
  readonly env: RecordingEnv
  readonly layer: GossipSub

  constructor(neighbors: number, config: GossipSubConfig = {}, recording: RecordingOptions = {}) {
    this.env = new RecordingEnv(recording)
    const peers = Array.from({ length: neighbors }, (_, i) => (i + 1) as PeerId)
    const policy = unsignedPolicy(Uint8Array.of(0))
    this.layer = new GossipSub(this.env, { neighbors: peers, sample: () => [] }, { policy, ...config })
    this.layer.start()
  }

  /** Delivers a subscription to the topic from each peer. */
  subscribePeers(topic: string, ...peers: readonly number[]): void {
    for (const peer of peers) this.receive(peer, { subscriptions: [{ isOn: true, topic }] })
  }

  receive(from: number, rpc: Omit<Rpc, 'tag'>): void {
    this.layer.onMessage(from as PeerId, { tag: PUBSUB_TAGS.rpc, ...rpc })
  }

  control(from: number, control: Control): void {
    this.receive(from, { control })
  }

  /** Subscribes to the topic and grafts the peers into its mesh. */
  meshWith(topic: string, ...peers: readonly number[]): void {
    this.layer.subscribe(topic)
    this.subscribePeers(topic, ...peers)
    for (const peer of peers) this.control(peer, { graft: [{ topic }] })
    this.sent()
  }

  advance(ms: number): void {
    this.env.advance(this.layer, ms)
  }

  /** Returns the RPCs sent since the last call. */
  sent(): (readonly [number, Omit<Rpc, 'tag'>])[] {
    return this.env.takeSent().map(({ to, message }) => {
      const { tag: _, ...rest } = message as Rpc
      return [to, rest] as const
    })
  }

  /** Returns the recipients of the messages published since the last call. */
  publishedTo(): number[] {
    return this.sent().flatMap(([to, { publish }]) => (publish ?? []).map(() => to))
  }

  /** Returns the control messages of one kind sent since the last call, with their recipients. */
  controls<K extends keyof Control>(kind: K): (readonly [number, NonNullable<Control[K]>])[] {
    return this.sent().flatMap(([to, { control }]) => {
      const found = control?.[kind]
      return found === undefined ? [] : [[to, found] as const]
    })
  }

  /** Returns the first byte of each message delivered since the last call. */
  delivered(): (number | undefined)[] {
    return this.env.takeEvents().map((event) => (event as TopicMessageEvent).data[0])
  }
}

/** Creates a message from a publisher with a sequence number. */
export function messageOf(
  publisher: number,
  number: number,
  topic = 't',
  data: Uint8Array = Uint8Array.of(number),
): PubSubMessage {
  const seqno = new Uint8Array(8)
  seqno[7] = number
  return { topic, data, from: Uint8Array.of(publisher), seqno }
}

/** Returns the id of a message from {@link messageOf}: its publisher followed by its sequence number. */
export function idOf(publisher: number, number: number): string {
  return String.fromCharCode(publisher, 0, 0, 0, 0, 0, 0, 0, number)
}
