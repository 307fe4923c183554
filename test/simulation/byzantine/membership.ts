import type { Plugin, PluginContext } from 'hearsay/plugin-api'
import { PacketCodec } from '../../../packages/hearsay/src/codec/index.ts'
import type { Env, Message, PeerId } from '../../../packages/hearsay/src/core/index.ts'
import type { Channel } from '../../../packages/hearsay/src/core/env.ts'
import type { MemberView } from '../../../packages/hearsay/src/core/ports.ts'
import type { NodeHost } from '../../../packages/hearsay/src/host/host.ts'
import { type Query, SERF_TAGS } from '../../../packages/hearsay/src/membership/serf/messages.ts'
import { type Alive, SWIM_TAGS, type UserData } from '../../../packages/hearsay/src/membership/swim/messages.ts'
import { attachSignature } from '../../../packages/hearsay/src/transport/packet-signer.ts'

/** Sends any SWIM or Serf message. In strict mode it signs with its own key, whichever origin the message names. */
export class Liar {
  /** The Lamport time and id of the latest query. */
  lastQuery = { ltime: 0, id: 0 }
  /** Called with each query that is addressed to any member. */
  onQuery: ((query: Query) => void) | undefined
  readonly #context: PluginContext
  readonly #codec: PacketCodec
  readonly #env: Env

  constructor(context: PluginContext) {
    const { network } = context.host as NodeHost
    const layer = (env: Env) => ({ env, start() {}, onMessage() {}, onTimer() {}, onEvent() {} })
    this.#context = context
    this.#codec = new PacketCodec({ book: network.book, bindPort: () => network.port, compress: false })
    this.#env = context.mountLocal(layer).layer.env
    context.membership.serf.on('query', ({ query }) => (this.lastQuery = query))
    const serf = context.membership.serf.layer
    const onMessage = serf.onMessage.bind(serf)
    serf.onMessage = (from, message) => {
      if (message.tag === SERF_TAGS.query) this.onQuery?.(message)
      onMessage(from, message)
    }
  }

  /** Returns a member's record as the liar has received it. {@link replay} can send it later, with its signature. */
  recordOf(name: string): Alive {
    const { node, peer, meta, incarnation, versions } = this.#context.membership.swim.layer.find(name) as MemberView
    return { tag: SWIM_TAGS.alive, node, peer, meta, incarnation, versions }
  }

  /**
   * Signs a message, and sends it to a member.
   * @param alter - In strict mode, changes the encoded message before it is signed.
   */
  send<M extends Message>(
    to: string | PeerId,
    message: M,
    channel: Channel = 'datagram',
    alter = (bytes: Uint8Array): Uint8Array => bytes,
  ): void {
    const { trust } = this.#context
    if (trust === undefined) return this.replay(to, message, channel)
    const bytes = alter(this.#codec.encode(message))
    const { incarnation = 0 } = message as Partial<Alive>
    const statement = { stream: 'member', first: incarnation, last: incarnation, digest: trust.hash(bytes) }
    const signature = message.tag === SWIM_TAGS.alive ? trust.signStatement(statement) : trust.sign('membership', bytes)
    this.replay<UserData>(to, { tag: SWIM_TAGS.userData, payload: attachSignature(signature, bytes) }, channel)
  }

  /** Sends a message as an honest node would pass it on. */
  replay<M extends Message>(to: string | PeerId, message: M, channel: Channel = 'datagram'): void {
    const peer = typeof to === 'string' ? (this.#context.membership.peerOf(to) as PeerId) : to
    this.#context.run(() => this.#env.send(peer, message, channel))
  }

  /** Answers the pings that are meant for any member. */
  answerAllPings(): void {
    const swim = this.#context.membership.swim.layer
    const onMessage = swim.onMessage.bind(swim)
    swim.onMessage = (from, message) => {
      const isPing = message.tag === SWIM_TAGS.ping || message.tag === SWIM_TAGS.streamPing
      onMessage(from, isPing ? { ...message, node: '' } : message)
    }
  }

  /** Reports a member as suspect or dead, in the liar's name or in another. */
  accuse(to: string, node: string, state: 'suspect' | 'dead', from: string = this.#context.node.name): void {
    this.send(to, { tag: SWIM_TAGS[state], incarnation: this.recordOf(node).incarnation, node, from })
  }
}

/** Adds `node.liar`. */
export function liar(): Plugin<{ liar: Liar }> {
  return { name: 'liar', setup: (context) => ({ liar: new Liar(context) }) }
}
