/**
 * Message tags, grouped by layer. Each number identifies one message type across the process, so the stack can route by
 * table lookup. Tags are internal: the codec maps them to wire types.
 */

/** SWIM's messages. Tag 0 is the packet itself (core/message.ts). */
export const SWIM_TAGS = {
  ping: 1,
  indirectPing: 2,
  ack: 3,
  nack: 4,
  suspect: 5,
  alive: 6,
  dead: 7,
  pushPull: 8,
  pushPullReply: 9,
  streamPing: 10,
  streamAck: 11,
  refusal: 12,
  userData: 13,
  foreignState: 14,
} as const

/** Serf's messages, which are piggybacked on membership gossip. */
export const SERF_TAGS = {
  joinIntent: 20,
  leaveIntent: 21,
  userEvent: 22,
  state: 23,
  query: 24,
  queryResponse: 25,
  relay: 26,
} as const

/** Heartbeats for accrual detectors. */
export const HEARTBEAT_TAGS = {
  heartbeat: 27,
} as const

/** HyParView's overlay. */
export const HYPARVIEW_TAGS = {
  join: 32,
  forwardJoin: 33,
  neighbor: 34,
  neighborReply: 35,
  disconnect: 36,
  shuffle: 37,
  shuffleReply: 38,
} as const

/** Cyclon's overlay. */
export const CYCLON_TAGS = {
  join: 39,
  walk: 40,
  place: 41,
  shuffle: 42,
  shuffleReply: 43,
} as const

/** Plumtree's broadcasts. */
export const PLUMTREE_TAGS = {
  gossip: 44,
  ihave: 45,
  graft: 46,
  prune: 47,
} as const

/** Repair of missed broadcasts. */
export const REPAIR_TAGS = {
  digest: 72,
  request: 73,
  publications: 74,
} as const

/** Chunked transfer of large payloads. */
export const BULK_TAGS = {
  have: 76,
  received: 77,
  want: 78,
  part: 79,
  request: 80,
  manifest: 81,
  end: 82,
} as const

/** Rendezvous: discovery of members that share an interest. */
export const RENDEZVOUS_TAGS = {
  lookup: 83,
  peers: 84,
} as const

/** Tracing of the path that a message took. */
export const TRACE_TAGS = {
  request: 88,
  response: 89,
} as const

/** Flow control: slow subscribers ask publishers to pause. */
export const FLOW_TAGS = {
  pause: 90,
} as const

/** Synchronization of open replicated values. */
export const VALUES_TAGS = {
  digest: 91,
  part: 92,
  more: 93,
} as const

/** Eager push gossip, without repair. */
export const EAGER_PUSH_TAGS = {
  gossip: 120,
} as const

/** Scuttlebutt reconciliation. Tag 71 is unused. */
export const SCUTTLEBUTT_TAGS = {
  digest: 68,
  digestReply: 69,
  deltas: 70,
} as const

/** Cluster-wide aggregates, such as averages and counts. */
export const AGGREGATION_TAGS = {
  push: 96,
  response: 97,
} as const

/** Partition detection: which members are reachable, and which configurations have been agreed. */
export const PARTITION_TAGS = {
  request: 100,
  response: 101,
  more: 102,
  configurations: 103,
} as const

/** Cassandra-style gossip of endpoint states. */
export const ENDPOINT_TAGS = {
  syn: 104,
  ack: 105,
  ack2: 106,
} as const

/** The replicated store. */
export const STORE_TAGS = {
  writeAck: 99,
  updates: 107,
  request: 108,
  response: 109,
  want: 110,
  batch: 111,
} as const

/** Messages shared by all stores: "this store is not open here", and fragments of messages too large for a packet. */
export const STORES_TAGS = {
  closed: 94,
  part: 95,
  more: 98,
} as const

/** The star overlay. */
export const STAR_TAGS = {
  request: 112,
  response: 113,
  detach: 114,
} as const

/** Relaying by announcement and request, or reconciliation. */
export const ANNOUNCE_TAGS = {
  announce: 56,
  request: 57,
  item: 58,
  notFound: 59,
  compare: 115,
  sketch: 116,
  extend: 117,
  settle: 118,
} as const

/** Relaying of batches, by short ids or in full. */
export const BATCH_TAGS = {
  header: 60,
  mode: 61,
  compact: 62,
  batchRequest: 63,
  itemsRequest: 64,
  items: 65,
  batch: 66,
} as const

/** Relaying along Dandelion stems. */
export const STEM_TAGS = {
  stem: 67,
} as const

/** The tags of all relay protocols. */
export const RELAY_TAGS: typeof ANNOUNCE_TAGS & typeof BATCH_TAGS & typeof STEM_TAGS = {
  ...ANNOUNCE_TAGS,
  ...BATCH_TAGS,
  ...STEM_TAGS,
}

/** Rumor mongering. */
export const RUMOR_TAGS = {
  call: 48,
  response: 49,
  feedback: 50,
  bodies: 51,
} as const

/** GossipSub, which keeps one mesh per topic. */
export const PUBSUB_TAGS = {
  rpc: 54,
} as const

/** The highest possible tag plus one. */
export const TAG_COUNT = 128
