import type { Connection, Libp2p, PeerId as TheirPeerId, Stream } from '@libp2p/interface'
import { frameRpc, RpcFrameReader } from './codec/rpc-frames.ts'
import { signed } from './codec/signed-messages.ts'
import type { PeerId } from '../../../packages/hearsay/src/core/env.ts'
import type { LayerEvent } from '../../../packages/hearsay/src/core/event.ts'
import type { NeighborEvent, TopicMessageEvent } from '../../../packages/hearsay/src/core/ports.ts'
import { GossipSub } from '../../../packages/extras/src/gossipsub/protocol/gossip-sub.ts'
import type { Rpc } from '../../../packages/extras/src/gossipsub/protocol/messages.ts'
import { ed25519Signer } from '../../support/libp2p-signer.ts'
import { startHost } from './libp2p-host.ts'
import { LiveEnv } from './live-env.ts'

const PROTOCOL = '/meshsub/1.2.0'

/** A connected peer. libp2p's GossipSub uses one stream in each direction. */
interface PeerStream {
  readonly peer: PeerId
  readonly out: Stream
}

/** hearsay's GossipSub and codec, running on libp2p's transports. */
export class HearsayHost {
  readonly host: Libp2p
  readonly layer: GossipSub
  /** Decoding and stream errors. */
  readonly errors: string[] = []
  readonly #env: LiveEnv
  readonly #streams = new Map<PeerId, PeerStream>()
  readonly #numbers = new Map<string, PeerId>()

  private constructor(host: Libp2p, seed: Uint8Array, onMessage: (event: TopicMessageEvent) => void) {
    this.host = host
    this.#env = new LiveEnv(
      1,
      (to, message) => this.#streams.get(to)?.out.send(frameRpc(message as Rpc)),
      (event: LayerEvent) => {
        if (event.type === 'topic-message') onMessage(event as TopicMessageEvent)
      },
    )
    const sampler = { neighbors: [], sample: () => [] }
    this.layer = new GossipSub(this.#env, sampler, { policy: signed(ed25519Signer(seed), 'js') })
    this.#env.layer = this.layer
  }

  /** @param seed - The 32-byte seed of the node's Ed25519 key. */
  static async start(seed: Uint8Array, onMessage: (event: TopicMessageEvent) => void): Promise<HearsayHost> {
    const node = new HearsayHost(await startHost(seed), seed, onMessage)
    await node.host.handle(PROTOCOL, (stream, connection) => node.#read(stream, connection))
    await node.host.register(PROTOCOL, {
      onConnect: (peer, connection) => void node.#open(peer, connection),
      onDisconnect: (peer) => node.#close(peer),
    })
    node.layer.start()
    return node
  }

  /** Diagnostics for a timeout. */
  get state(): object {
    const streams = Array.from(
      this.#streams.values(),
      ({ out }) => `${out.status}, ${out.writeBufferLength} bytes wait`,
    )
    const { counters, sizes } = this.layer
    return { mesh: this.layer.meshOf('hearsay-interop'), streams, errors: this.errors, counters, sizes }
  }

  async stop(): Promise<void> {
    this.#env.stop()
    await this.host.stop()
  }

  async #open(peer: TheirPeerId, connection: Connection): Promise<void> {
    try {
      const number = this.#numberOf(peer)
      if (this.#streams.has(number)) return
      const out = await connection.newStream(PROTOCOL)
      this.#streams.set(number, { peer: number, out })
      this.#emitNeighbor(number, true)
    } catch (error) {
      this.errors.push(`no stream to ${peer.toString()}: ${String(error)}`)
    }
  }

  #close(peer: TheirPeerId): void {
    const number = this.#numberOf(peer)
    if (this.#streams.delete(number)) this.#emitNeighbor(number, false)
  }

  async #read(stream: Stream, connection: Connection): Promise<void> {
    const from = this.#numberOf(connection.remotePeer)
    const reader = new RpcFrameReader()
    try {
      for await (const chunk of stream) {
        for (const rpc of reader.push(chunk.subarray())) this.layer.onMessage(from, rpc)
      }
      reader.end()
    } catch (error) {
      this.errors.push(`a stream of peer ${from}: ${String(error)}`)
      stream.abort(error as Error)
    }
  }

  #emitNeighbor(peer: PeerId, isUp: boolean): void {
    const event: NeighborEvent = { type: 'neighbor', peer, isUp }
    this.layer.onEvent(event)
  }

  #numberOf(peer: TheirPeerId): PeerId {
    const name = peer.toString()
    const known = this.#numbers.get(name) ?? ((this.#numbers.size + 1) as PeerId)
    this.#numbers.set(name, known)
    return known
  }
}
