import type { Channel } from '../core/env.ts'
import { type Message, PACKET, type Packet } from '../core/message.ts'
import {
  AGGREGATION_TAGS,
  BULK_TAGS,
  FLOW_TAGS,
  HEARTBEAT_TAGS,
  HYPARVIEW_TAGS,
  PARTITION_TAGS,
  PLUMTREE_TAGS,
  RENDEZVOUS_TAGS,
  REPAIR_TAGS,
  SERF_TAGS,
  STORE_TAGS,
  STORES_TAGS,
  SWIM_TAGS,
  TAG_COUNT,
  TRACE_TAGS,
  VALUES_TAGS,
} from '../core/tags.ts'

/** Message counts by channel and by type, such as `swim_ping`. Types with a count of zero are omitted. */
export type MessageTotals = Readonly<Partial<Record<Channel, Readonly<Record<string, number>>>>>

const LAYERS: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  swim: SWIM_TAGS,
  serf: SERF_TAGS,
  heartbeat: HEARTBEAT_TAGS,
  overlay: HYPARVIEW_TAGS,
  tree: PLUMTREE_TAGS,
  repair: REPAIR_TAGS,
  payload: BULK_TAGS,
  rendezvous: RENDEZVOUS_TAGS,
  trace: TRACE_TAGS,
  flow: FLOW_TAGS,
  values: VALUES_TAGS,
  aggregation: AGGREGATION_TAGS,
  partition: PARTITION_TAGS,
  store: STORE_TAGS,
  stores: STORES_TAGS,
}

const NAMES: ReadonlyMap<number, string> = new Map(
  Object.entries(LAYERS).flatMap(([layer, tags]) =>
    Object.entries(tags).map(([name, tag]) => [tag, `${layer}_${snakeCase(name)}`] as const),
  ),
)

/** Counts messages by channel and type. Each message in a packet is counted separately. */
export class MessageCounts {
  readonly #counts: Readonly<Record<Channel, Float64Array>> = {
    datagram: new Float64Array(TAG_COUNT),
    stream: new Float64Array(TAG_COUNT),
    connection: new Float64Array(TAG_COUNT),
  }

  add(message: Message, channel: Channel): void {
    const counts = this.#counts[channel]
    if (message.tag === PACKET) for (const { tag } of (message as Packet).parts) counts[tag] = (counts[tag] ?? 0) + 1
    else counts[message.tag] = (counts[message.tag] ?? 0) + 1
  }

  get totals(): MessageTotals {
    const channels = Object.entries(this.#counts).map(([channel, counts]) => [channel, byName(counts)] as const)
    return Object.fromEntries(channels.filter(([, counts]) => Object.keys(counts).length > 0))
  }
}

function byName(counts: Float64Array): Record<string, number> {
  const named: Record<string, number> = {}
  for (let tag = 0; tag < counts.length; tag++) {
    const count = counts[tag] as number
    if (count > 0) named[NAMES.get(tag) ?? `other_${tag}`] = count
  }
  return named
}

function snakeCase(name: string): string {
  return name.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)
}
