import { Slab } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import type { MountedProtocol, PluginContext } from '../../node/plugin.ts'
import { isLarge, RPC_TAGS, type RpcEvent, type RpcLayer, type RpcMessage } from './protocol.ts'

const SLAB = new Slab()
/** A node's requests to itself need no I/O, so a loop of them would keep timers and sockets from ever running. */
const LOCAL_MESSAGES_PER_TURN = 256

/**
 * Queues outgoing messages until the transport has room for them, so that a burst of requests waits instead of failing.
 */
export class Outbox {
  readonly #context: Pick<PluginContext, 'run' | 'membership' | 'host'>
  readonly #mounted: MountedProtocol<RpcLayer, RpcEvent>
  /**
   * For each send queue, the messages that are waiting, in order. Each peer has two queues: one for small messages and
   * one for large messages.
   */
  readonly #queues = new Map<number, Set<RpcMessage>>()
  readonly #responseBytes = new Map<PeerId, number>()
  #localMessages = 0

  constructor(
    context: Pick<PluginContext, 'run' | 'membership' | 'host'>,
    mounted: MountedProtocol<RpcLayer, RpcEvent>,
  ) {
    this.#context = context
    this.#mounted = mounted
  }

  /** Sends a message. The caller may reuse its payload afterwards. */
  send(to: PeerId, message: RpcMessage): void {
    const waiting = this.#queues.get(queueOf(to, message))
    const isEncodedAtOnce = waiting === undefined && to !== this.#context.membership.self
    if (!isEncodedAtOnce && 'payload' in message) message.payload = SLAB.copy(message.payload)
    if (waiting === undefined) return void this.#drain(to, message)
    waiting.add(message)
    this.#countResponse(to, responseBytes(message))
  }

  /** Returns the memory used by the responses that are queued for a peer, in bytes. */
  waitingResponseBytes(to: PeerId): number {
    return this.#responseBytes.get(to) ?? 0
  }

  #countResponse(to: PeerId, bytes: number): void {
    const total = this.waitingResponseBytes(to) + bytes
    if (total > 0) this.#responseBytes.set(to, total)
    else this.#responseBytes.delete(to)
  }

  /** Removes a message that is still waiting. Returns false if it has been sent. */
  withdraw(to: PeerId, message: RpcMessage): boolean {
    return this.#queues.get(queueOf(to, message))?.delete(message) === true
  }

  /** Discards the messages that are waiting for a peer. */
  clear(to: PeerId): void {
    this.#responseBytes.delete(to)
    this.#queues.get(2 * to)?.clear()
    this.#queues.get(2 * to + 1)?.clear()
  }

  async #drain(to: PeerId, first: RpcMessage): Promise<void> {
    const waiting = new Set<RpcMessage>().add(first)
    this.#queues.set(queueOf(to, first), waiting)
    for (const message of waiting) {
      waiting.delete(message)
      if (message !== first) this.#countResponse(to, -responseBytes(message))
      this.#context.run(() => this.#mounted.layer.send(to, message))
      if (to === this.#context.membership.self && ++this.#localMessages % LOCAL_MESSAGES_PER_TURN === 0)
        await new Promise<void>((resolve) => this.#context.host.defer(resolve))
      await this.#mounted.drained({ to, key: Number(isLarge(first)) })
    }
    this.#queues.delete(queueOf(to, first))
  }
}

function queueOf(to: PeerId, message: RpcMessage): number {
  return 2 * to + Number(isLarge(message))
}

/**
 * Estimates how many bytes of memory a queued response or failure uses. Requests count as 0, because the application
 * controls how many it sends.
 */
function responseBytes(message: RpcMessage): number {
  if (message.tag === RPC_TAGS.response) return 256 + message.payload.length
  if (message.tag === RPC_TAGS.flushed) return 256
  return message.tag === RPC_TAGS.failure ? 256 + message.message.length : 0
}
