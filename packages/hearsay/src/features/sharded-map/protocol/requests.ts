import type { Env, PeerId, TimerId } from '../../../core/env.ts'
import type { RuntimeEvent } from '../../../core/event.ts'
import { BYTES, FLAG, list, record, repeatedText, TEXT, UINT } from '../../../core/fields.ts'
import type { Layer } from '../../../core/layer.ts'
import type { Protocol } from '../../../core/protocol.ts'
import { PACKED_TRACE_CONTEXT } from '../../../core/trace-context.ts'

/** The most requests, and the most replies, in one message. */
export const MAX_ITEMS = 256
/** The tags of the map messages. */
export const MAP_TAGS = { exchange: 0 } as const

/** The operations on one key of one map. */
export interface KeyRequest {
  readonly id: number
  readonly map: string
  readonly key: string
  /** Empty unless the request is traced. */
  readonly trace: string
  /** Whether the receiver must refuse the request until its copy has the writes that the sender has seen. */
  readonly needsMerge: boolean
  readonly batch: Uint8Array
}

/**
 * The answer to a request. The body is a read's response, the outcomes of a write's operations, or a failure's error.
 */
export interface Reply {
  /** One of the `STATUSES` in `wire.ts`. */
  readonly status: number
  readonly body: Uint8Array
}

/** The requests and replies that one member has produced for another during one event-loop callback. */
export interface MapMessage {
  readonly tag: typeof MAP_TAGS.exchange
  readonly requests: readonly KeyRequest[]
  readonly replies: readonly (Reply & { readonly id: number })[]
}

/** The events of the {@link MapLayer}. */
export type MapEvent =
  | { readonly type: 'received'; readonly from: PeerId; readonly message: MapMessage }
  | { readonly type: 'unsent'; readonly to: PeerId }
  | { readonly type: 'timeout'; readonly key: number }

/** The requests of all sharded maps. */
export const MAP_PROTOCOL: Protocol<MapMessage, MapEvent> = {
  name: 'map',
  id: 48,
  bypassesQuarantine: true,
  excludesVisitors: true,
  version: 1,
  tags: MAP_TAGS,
  codecs: {
    [MAP_TAGS.exchange]: record({
      requests: list(
        record({
          id: UINT,
          map: repeatedText(),
          key: TEXT,
          trace: PACKED_TRACE_CONTEXT,
          needsMerge: FLAG,
          batch: BYTES,
        }),
        MAX_ITEMS,
      ),
      replies: list(record({ id: UINT, status: UINT, body: BYTES }), MAX_ITEMS),
    }),
  },
  maxMessageBytes: 4 * 1024 * 1024,
}

/** Carries the messages of the maps, and runs their timers. */
export class MapLayer implements Layer<MapMessage> {
  readonly eventTypes: readonly string[] = []
  readonly #env: Env<MapMessage, MapEvent>

  constructor(env: Env<MapMessage, MapEvent>) {
    this.#env = env
  }

  send(to: PeerId, message: MapMessage): void {
    this.#env.send(to, message, 'connection')
  }

  setTimer(delayMs: number, key: number): TimerId {
    return this.#env.setTimer(delayMs, 0, key)
  }

  clearTimer(timer: TimerId): void {
    this.#env.clearTimer(timer)
  }

  start(): void {}

  onMessage(from: PeerId, message: MapMessage): void {
    this.#env.emit({ type: 'received', from, message })
  }

  onTimer(_kind: number, key: number): void {
    this.#env.emit({ type: 'timeout', key })
  }

  onEvent(event: RuntimeEvent<MapMessage>): void {
    if (event.type === 'undeliverable') this.#env.emit({ type: 'unsent', to: event.to })
  }
}
