/** GossipSub counters, for metrics. */
export interface GossipSubCounters {
  /** Messages sent, counting each copy. */
  messagesSent: number
  /** Messages received, counting each copy. */
  messagesReceived: number
  /** Messages received more than once. */
  duplicates: number
  /** Messages delivered to the application. */
  delivered: number
  /** IHAVE announcements sent, one per topic and peer. */
  ihaves: number
  /** IWANT requests sent, one per batch of ids. */
  iwants: number
  grafts: number
  prunes: number
  dontWants: number
  chokes: number
  /** Local messages queued because the topic had no peers. */
  queued: number
  /** Messages that violated the message policy or were rejected by the application. */
  invalid: number
  /** Messages that reuse a known id with different data. */
  conflicts: number
  /** The number of messages received for topics that this node does not subscribe to. */
  unwanted: number
  /** Messages dropped because too many were awaiting validation. */
  throttled: number
  /** The number of messages, topics and lists that exceeded a limit. */
  tooLarge: number
  /** IHAVE announcements ignored because of the rate limit or a low score. */
  ihavesIgnored: number
  /** Requested ids that were not in the cache. */
  unknownWants: number
  /** The number of grafts received for topics that this node does not subscribe to. */
  unknownGrafts: number
  /** Grafts received during a backoff. */
  earlyGrafts: number
  brokenPromises: number
  /** RPCs ignored because the sender was below the graylist threshold. */
  graylisted: number
}

/** Returns counters that are all zero. */
export function createCounters(): GossipSubCounters {
  return {
    messagesSent: 0,
    messagesReceived: 0,
    duplicates: 0,
    delivered: 0,
    ihaves: 0,
    iwants: 0,
    grafts: 0,
    prunes: 0,
    dontWants: 0,
    chokes: 0,
    queued: 0,
    invalid: 0,
    conflicts: 0,
    unwanted: 0,
    throttled: 0,
    tooLarge: 0,
    ihavesIgnored: 0,
    unknownWants: 0,
    unknownGrafts: 0,
    earlyGrafts: 0,
    brokenPromises: 0,
    graylisted: 0,
  }
}
