import type { Env, PeerId, TimerId } from '../../core/env.ts'
import type { RuntimeEvent } from '../../core/event.ts'
import { BYTES, FLAG, record, TEXT, UINT } from '../../core/fields.ts'
import type { Layer } from '../../core/layer.ts'
import type { Protocol } from '../../core/protocol.ts'
import { PACKED_TRACE_CONTEXT } from '../../core/trace-context.ts'

/** The largest request or response payload, in bytes. */
export const MAX_PAYLOAD_BYTES: number = 16 * 1024 * 1024
/** A payload above this size uses the bulk queue, so that it does not delay small payloads. */
const LARGE_PAYLOAD_BYTES = 65_536

/** The tags of the rpc messages. */
export const RPC_TAGS = {
  request: 0,
  response: 1,
  failure: 2,
  cancel: 3,
  flush: 4,
  flushed: 5,
  tracedRequest: 6,
} as const

/** The reasons for which a member declines to run a request. */
export const REFUSALS = ['ERR_NO_HANDLER', 'ERR_BUSY', 'ERR_UNAVAILABLE'] as const

/** An rpc message. The caller picks the `id`, which is unique among its pending requests. */
export type RpcMessage = { readonly id: number } & (
  | { readonly tag: typeof RPC_TAGS.request; readonly method: string; payload: Uint8Array }
  | {
      readonly tag: typeof RPC_TAGS.tracedRequest
      readonly method: string
      payload: Uint8Array
      readonly trace: string
    }
  | { readonly tag: typeof RPC_TAGS.response; payload: Uint8Array }
  | {
      readonly tag: typeof RPC_TAGS.failure
      readonly code: string
      readonly message: string
      /** True if the error came from the handler, and false if it came from the rpc plugin. */
      readonly isFromHandler: boolean
    }
  /**
   * Cancels a request. `isLarge` puts the cancellation in the same send queue as the request, so that it cannot
   * overtake the request.
   */
  | { readonly tag: typeof RPC_TAGS.cancel; readonly isLarge: boolean }
  /**
   * Asks the receiver to reply with `flushed`. The reply confirms that the receiver has all of the sender's earlier
   * responses. Small and large messages use separate queues, so a leaving node ends each queue with a `flush`.
   */
  | { readonly tag: typeof RPC_TAGS.flush; readonly isLarge: boolean }
  | { readonly tag: typeof RPC_TAGS.flushed }
)

/** A request, with or without a trace context. */
export type RpcRequest = Extract<RpcMessage, { readonly method: string }>

/** Returns whether a message is a request. */
export function isRequest(message: RpcMessage): message is RpcRequest {
  return message.tag === RPC_TAGS.request || message.tag === RPC_TAGS.tracedRequest
}

/** The events of the {@link RpcLayer}. */
export type RpcEvent =
  | { readonly type: 'received'; readonly from: PeerId; readonly message: RpcMessage }
  | { readonly type: 'unsent'; readonly to: PeerId; readonly message: RpcMessage; readonly reason: string }
  | { readonly type: 'timeout'; readonly id: number }

/** Returns whether a message belongs in the bulk queue. */
export function isLarge(message: RpcMessage): boolean {
  if ('isLarge' in message) return message.isLarge
  return 'payload' in message && message.payload.length > LARGE_PAYLOAD_BYTES
}

/** Requests and responses between two members, over their connection. */
export const RPC_PROTOCOL: Protocol<RpcMessage, RpcEvent> = {
  name: 'rpc',
  id: 14,
  version: 2,
  tags: RPC_TAGS,
  codecs: {
    [RPC_TAGS.request]: record({ id: UINT, method: TEXT, payload: BYTES }),
    [RPC_TAGS.tracedRequest]: record({ id: UINT, method: TEXT, payload: BYTES, trace: PACKED_TRACE_CONTEXT }),
    [RPC_TAGS.response]: record({ id: UINT, payload: BYTES }),
    [RPC_TAGS.failure]: record({ id: UINT, code: TEXT, message: TEXT, isFromHandler: FLAG }),
    [RPC_TAGS.cancel]: record({ id: UINT, isLarge: FLAG }),
    [RPC_TAGS.flush]: record({ id: UINT, isLarge: FLAG }),
    [RPC_TAGS.flushed]: record({ id: UINT }),
  },
  bypassesQuarantine: true, // but only for the methods of `crossesQuarantine()`
  maxMessageBytes: MAX_PAYLOAD_BYTES + 2048,
  trafficClass: (message) => (isLarge(message) ? 'bulk' : 'messages'),
  queueKey: (message) => Number(isLarge(message)),
}

/**
 * Returns whether an rpc method is allowed despite a quarantine. These methods are allowed:
 * - Ring and map methods, because a quarantined member still owns its keys.
 * - The agent's `kv` method, because a quarantined agent still grants locks, and must learn if another strong store
 *   exists.
 */
export function crossesQuarantine(method: string): boolean {
  return /^hearsay\.(?:ring\.|map\.|agent\.kv$)/.test(method)
}

/** The layer that carries rpc messages and runs request timeouts. The rpc plugin keeps the promises and handlers. */
export class RpcLayer implements Layer<RpcMessage> {
  readonly eventTypes: readonly string[] = []
  readonly #env: Env<RpcMessage, RpcEvent>

  constructor(env: Env<RpcMessage, RpcEvent>) {
    this.#env = env
  }

  send(to: PeerId, message: RpcMessage): void {
    if (to === this.#env.self) this.onMessage(to, message)
    else this.#env.send(to, message, 'connection')
  }

  startTimer(id: number, timeoutMs: number): TimerId {
    return this.#env.setTimer(timeoutMs, 0, id)
  }

  clearTimer(timer: TimerId): void {
    this.#env.clearTimer(timer)
  }

  start(): void {}

  onMessage(from: PeerId, message: RpcMessage): void {
    this.#env.emit({ type: 'received', from, message })
  }

  onTimer(_kind: number, id: number): void {
    this.#env.emit({ type: 'timeout', id })
  }

  onEvent(event: RuntimeEvent<RpcMessage>): void {
    if (event.type !== 'undeliverable') return
    this.#env.emit({ type: 'unsent', to: event.to, message: event.message, reason: event.reason })
  }
}
