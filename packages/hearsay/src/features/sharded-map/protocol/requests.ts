import type { Env, PeerId, TimerId } from '../../../core/env.ts'
import type { RuntimeEvent } from '../../../core/event.ts'
import { type Field, repeatedText } from '../../../core/fields.ts'
import type { Layer } from '../../../core/layer.ts'
import type { Protocol } from '../../../core/protocol.ts'
import { PIECES, type Pieces } from './rope.ts'

/** The tags of the map messages. */
export const MAP_TAGS = { exchange: 0 } as const

/** The requests and replies of one map that a member has produced for another during one event-loop callback. */
export interface MapMessage {
  readonly tag: typeof MAP_TAGS.exchange
  readonly map: string
  /** `connections.ts` has their format. */
  readonly items: Pieces
}

/** The events of the {@link MapLayer}. */
export type MapEvent =
  | { readonly type: 'received'; readonly from: PeerId; readonly message: MapMessage }
  | { readonly type: 'unsent'; readonly to: PeerId }
  | { readonly type: 'timeout'; readonly key: number }

const MAP_NAME = repeatedText()
/** It is spelled out, because `record()` looks each field up by its name, which is several times slower. */
const EXCHANGE: Field<MapMessage> = {
  write(sink, { map, items }, addresses) {
    MAP_NAME.write(sink, map, addresses)
    PIECES.write(sink, items, addresses)
  },
  read: (reader, addresses) => ({
    tag: MAP_TAGS.exchange,
    map: MAP_NAME.read(reader, addresses),
    items: PIECES.read(reader, addresses),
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
    [MAP_TAGS.exchange]: EXCHANGE,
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
