import type { Env, PeerId, TimerId } from '../../../core/env.ts'
import type { RuntimeEvent } from '../../../core/event.ts'
import { type Field, FLAG, list, record, repeatedText, TEXT, UINT } from '../../../core/fields.ts'
import type { Layer } from '../../../core/layer.ts'
import type { Protocol } from '../../../core/protocol.ts'
import { PACKED_TRACE_CONTEXT } from '../../../core/trace-context.ts'
import { PIECES, type Pieces } from './rope.ts'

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
  readonly batch: Pieces
}

/**
 * The answer to a request. The body is a read's response, the outcomes of a write's operations, or a failure's error.
 */
export interface Reply {
  /** One of the `STATUSES` in `wire.ts`. */
  readonly status: number
  readonly body: Pieces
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

const MAP_NAME = repeatedText()
// These two are spelled out, because `record()` looks each field up by its name, which is several times slower.
const REQUEST: Field<KeyRequest> = {
  write(sink, { id, map, key, trace, needsMerge, batch }, addresses) {
    UINT.write(sink, id, addresses)
    MAP_NAME.write(sink, map, addresses)
    TEXT.write(sink, key, addresses)
    PACKED_TRACE_CONTEXT.write(sink, trace, addresses)
    FLAG.write(sink, needsMerge, addresses)
    PIECES.write(sink, batch, addresses)
  },
  read: (reader, addresses) => ({
    id: UINT.read(reader, addresses),
    map: MAP_NAME.read(reader, addresses),
    key: TEXT.read(reader, addresses),
    trace: PACKED_TRACE_CONTEXT.read(reader, addresses),
    needsMerge: FLAG.read(reader, addresses),
    batch: PIECES.read(reader, addresses),
  }),
}
const REPLY: Field<MapMessage['replies'][number]> = {
  write(sink, { id, status, body }, addresses) {
    UINT.write(sink, id, addresses)
    UINT.write(sink, status, addresses)
    PIECES.write(sink, body, addresses)
  },
  read: (reader, addresses) => ({
    id: UINT.read(reader, addresses),
    status: UINT.read(reader, addresses),
    body: PIECES.read(reader, addresses),
  }),
}

/** The requests of all sharded maps. */
export const MAP_PROTOCOL: Protocol<MapMessage, MapEvent> = {
  name: 'map',
  id: 48,
  bypassesQuarantine: true,
  excludesVisitors: true,
  version: 2,
  tags: MAP_TAGS,
  codecs: {
    [MAP_TAGS.exchange]: record({ requests: list(REQUEST, MAX_ITEMS), replies: list(REPLY, MAX_ITEMS) }),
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
