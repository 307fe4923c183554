import { type Relay, relay } from 'hearsay-extras'
import { type Gossip, isSignedBy, parseGossip } from './bolt7.ts'
import { ChannelGraph } from './graph.ts'

const MAX_ORPHANS = 1000

/**
 * Keeps one node's channel graph current by set reconciliation. It applies and relays only correctly signed messages.
 *
 * @example
 * import { ChannelGossip } from './app.ts'
 * import { ChannelGraph } from './graph.ts'
 * const gossip = new ChannelGossip(new ChannelGraph(), 5000)
 * const peer = await createNode({ plugins: [gossip.plugin] })
 * gossip.start(peer.relay)
 * await gossip.publish(await readFile('channel-announcement.bin'))
 */
export class ChannelGossip {
  readonly graph: ChannelGraph
  readonly plugin: ReturnType<typeof relay>
  /** The number of signatures in the messages that this node has accepted. */
  verifiedSignatures = 0
  /** The updates that arrived before their channel was announced, oldest first. Maps each update to its channel id. */
  readonly #orphans = new Map<Uint8Array, string>()
  #relay: Relay | undefined

  constructor(snapshot: ChannelGraph, reconcileMs: number) {
    this.graph = new ChannelGraph(snapshot)
    this.plugin = relay({ reconcileMs, maxPayloadBytes: 65_535, validate: (bytes) => this.#accept(bytes) })
  }

  start(started: Relay): void {
    this.#relay = started
  }

  /**
   * Applies and sends a message. Resolves with `false` if the message is invalid or outdated, or if its channel has not
   * been announced yet.
   */
  async publish(bytes: Uint8Array): Promise<boolean> {
    if (this.#relay === undefined) throw new Error('call start() before publish()')
    if (!this.#accept(bytes)) return false
    await this.#relay.publish(bytes)
    return true
  }

  #accept(bytes: Uint8Array): boolean {
    let message: Gossip
    try {
      message = parseGossip(bytes)
    } catch {
      return false
    }
    const edge = this.graph.edge(message.channel, message.type === 'update' ? message.direction : 0)
    if (message.type === 'announcement') {
      if (edge !== undefined || !this.#verify(message, message.keys)) return false
      this.graph.add(message.channel, message.keys.slice(0, 2) as [string, string])
      queueMicrotask(() => this.#adoptOrphans(message.channel))
    } else if (edge === undefined) {
      this.#orphans.set(bytes, message.channel)
      if (this.#orphans.size > MAX_ORPHANS) this.#orphans.delete(this.#orphans.keys().next().value as Uint8Array)
      return false
    } else {
      if (message.policy.timestamp <= (edge.policy?.timestamp ?? -1) || !this.#verify(message, [edge.from]))
        return false
      this.graph.update(edge, message.policy)
    }
    return true
  }

  #verify(message: Gossip, keys: readonly string[]): boolean {
    const isValid = isSignedBy(message, keys)
    if (isValid) this.verifiedSignatures += keys.length
    return isValid
  }

  /**
   * Publishes the updates that arrived before this channel was announced. The relay rejected those updates on arrival,
   * so it never forwarded them.
   */
  #adoptOrphans(channel: string): void {
    for (const [bytes, awaited] of this.#orphans)
      if (awaited === channel && this.#orphans.delete(bytes)) this.publish(bytes).catch(() => {}) // the node is closing
  }
}
