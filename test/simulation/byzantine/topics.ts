import { encodeUtf8 } from 'hearsay-common'
import type { Env, PeerId } from '../../../packages/hearsay/src/core/env.ts'
import type { Layer } from '../../../packages/hearsay/src/core/layer.ts'
import type { Message } from '../../../packages/hearsay/src/core/message.ts'
import type { Protocol } from '../../../packages/hearsay/src/core/protocol.ts'
import {
  type TopicsApi,
  type TopicsPluginEvent,
  type TopicsStats,
  topics,
} from '../../../packages/hearsay/src/features/topics/index.ts'
import { joinPayloads, lastOf } from '../../../packages/hearsay/src/features/topics/protocol/batch.ts'
import {
  FLOW_PROTOCOL,
  FLOW_TAGS,
} from '../../../packages/hearsay/src/features/topics/protocol/flow-control/protocol.ts'
import {
  type Data,
  TOPIC_TAGS,
  type TopicProtocolMessage,
} from '../../../packages/hearsay/src/features/topics/protocol/messages.ts'
import { TOPIC_PROTOCOL } from '../../../packages/hearsay/src/features/topics/protocol/protocol.ts'
import { statementOf } from '../../../packages/hearsay/src/features/topics/protocol/signing.ts'
import type { Plugin, PluginContext, ProtocolPeers } from '../../../packages/hearsay/src/node/plugin.ts'

type Context = PluginContext<TopicsPluginEvent, TopicsStats>

/** The signature of a forged batch: that of a real batch, the attacker's own, or none. */
export type ForgedSignature = 'copied' | 'own' | 'none'

/**
 * Replaces the topics plugin with one that behaves well until a method of `node.topicAttack` is called. It works with
 * and without strict mode. The node must subscribe to a topic to attack it.
 */
export const topicAttacker: Plugin<TopicsApi & { topicAttack: TopicAttack }, TopicsPluginEvent, TopicsStats> = {
  name: 'topics',
  replacesDefault: true,
  setup(context) {
    const topicAttack = new TopicAttack(context)
    return { ...topics().setup(withMount(context, topicAttack.mount.bind(topicAttack))), topicAttack }
  },
}

/** Returns a plugin context with another `mount` method. */
export function withMount<C extends object>(context: C, mount: unknown): C {
  return new Proxy(context, {
    get(target, key) {
      const value: unknown = key === 'mount' ? mount : target[key as keyof C]
      return typeof value === 'function' ? value.bind(target) : value
    },
  })
}

/** The attacks of one member on topics. Recipients are given by name, and are all other members by default. */
export class TopicAttack {
  /** The batches that have arrived from other members, with the subscribers that they were to be forwarded to. */
  readonly captured: Data[] = []
  /** Changes what the node's own topic layer sends. `undefined` drops the message. */
  tamper: (message: TopicProtocolMessage, to: PeerId) => TopicProtocolMessage | undefined = (message) => message
  readonly #context: Context
  readonly #instance: number
  readonly #envs = new Map<number, Pick<Env, 'send'>>()
  readonly #seen = new Set<string>()
  #peers!: ProtocolPeers

  constructor(context: Context) {
    this.#context = context
    this.#instance = Number.parseInt(context.node.instance, 16)
  }

  /** Sends `text` as the next message of the publisher whose batch on a topic arrived last. Returns whether there is one. */
  forge(topic: string, text: string, signature: ForgedSignature = 'copied', to?: readonly string[]): boolean {
    const last = this.last(topic)
    if (last === undefined) return false
    const forged = withText({ ...last, first: lastOf(last) + 1, count: 1, hops: 2, forward: [] }, text)
    this.send({ copied: forged, own: this.sign(forged), none: { ...forged, signature: undefined } }[signature], to)
    return true
  }

  /**
   * Sends captured batches again, and asks each recipient to forward them to four others.
   * @param options.isRenumbered - Moves the batches to the end of their streams, which only a signature reveals.
   * @param options.last - How many of the latest batches to send. Default: all.
   */
  replay(options: { isRenumbered?: boolean; last?: number; to?: readonly string[] } = {}): void {
    const { isRenumbered = false, last = Number.POSITIVE_INFINITY, to } = options
    for (const data of this.captured.slice(-last)) {
      const stream = this.captured.filter(
        ({ publisher, topic }) => publisher === data.publisher && topic === data.topic,
      )
      const first = data.first + (isRenumbered ? Math.max(...stream.map(lastOf)) : 0)
      this.send({ ...data, first, hops: 2, forward: this.#peers.sample(4) }, to)
    }
  }

  /** From now on, every second recipient gets `text` in place of what this node publishes on a topic, validly signed. */
  equivocate(topic: string, text: string): void {
    this.#alter((data, to) => {
      const isTarget = data.publisher === this.#instance && data.topic === topic
      return isTarget && this.#peers.neighbors.indexOf(to) % 2 === 1 ? this.sign(withText(data, text)) : data
    })
  }

  /** From now on, neither forwards nor retransmits the selected batches of other publishers, but acknowledges them. */
  withhold(isSelected: (data: Data) => boolean = () => true): void {
    this.#alter((data) => (data.publisher !== this.#instance && isSelected(data) ? undefined : data))
  }

  /** Asks publishers to pause a topic for 10 seconds. */
  pause(topic: string, to?: readonly string[]): void {
    this.#send(FLOW_PROTOCOL.id, { tag: FLOW_TAGS.pause, topic, forMs: 10_000 } as Message, to)
  }

  /** Returns the batch on a topic that arrived last. */
  last(topic: string): Data | undefined {
    return this.captured.findLast((data) => data.topic === topic)
  }

  /** Signs a batch with the attacker's own key, in strict mode. */
  sign(data: Data): Data {
    const { trust } = this.#context
    return { ...data, signature: trust?.signStatement(statementOf(trust, data)) }
  }

  /** Sends any message of the topic protocol. */
  send(message: TopicProtocolMessage, to?: readonly string[]): void {
    this.#send(TOPIC_PROTOCOL.id, message, to)
  }

  peerOf(name: string): PeerId {
    return this.#peers.peerOf(name) as PeerId
  }

  /** Mounts a protocol for the topics plugin, and taps the topic layer's input and output. */
  mount(protocol: Protocol, create: (env: Env, peers: ProtocolPeers) => Layer): unknown {
    return this.#context.mount(protocol, (env, peers) => {
      const send = env.send.bind(env)
      this.#envs.set(protocol.id, { send })
      if (protocol.id !== TOPIC_PROTOCOL.id) return create(env, peers)
      this.#peers = peers
      env.send = (to, message, channel) => {
        const tampered = this.tamper(message as TopicProtocolMessage, to)
        if (tampered !== undefined) send(to, tampered, channel)
      }
      const layer = create(env, peers)
      const receive = layer.onMessage.bind(layer)
      layer.onMessage = (from, message) => {
        if (message.tag === TOPIC_TAGS.data) this.#capture(message as Data)
        receive(from, message)
      }
      return layer
    })
  }

  #capture(data: Data): void {
    const key = [data.publisher, data.first, data.isBestEffort, data.topic].join(' ')
    if (data.publisher === this.#instance || this.#seen.has(key)) return
    this.#seen.add(key)
    this.captured.push({ ...data, payloads: data.payloads.slice() })
  }

  #alter(change: (data: Data, to: PeerId) => Data | undefined): void {
    const { tamper } = this
    this.tamper = (original, to) => {
      const message = tamper(original, to)
      return message?.tag === TOPIC_TAGS.data ? change(message, to) : message
    }
  }

  #send(protocol: number, message: Message, to: readonly string[] | undefined): void {
    const peers = to?.flatMap((name) => this.#peers.peerOf(name) ?? []) ?? this.#peers.neighbors
    this.#context.run(() => {
      for (const peer of peers) this.#envs.get(protocol)?.send(peer, message, 'connection')
    })
  }
}

/** Replaces each payload of a batch. */
export function withText(data: Data, text: string): Data {
  return { ...data, payloads: joinPayloads(Array.from({ length: data.count }, () => encodeUtf8(text))) }
}
