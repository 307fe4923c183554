import { WireError } from 'hearsay-common'
import type { PeerId } from '../../../core/env.ts'
import { type Field, FLAG, list, optional, PEER, record, TEXT, UINT } from '../../../core/fields.ts'
import type { Protocol } from '../../../core/protocol.ts'

/** The scopes of an invalidation. A scope's index is its number on the wire. */
export const SCOPES = ['key', 'prefix', 'tag', 'all'] as const
/** The maximum number of invalidations in a batch. */
export const MAX_BATCH_ITEMS = 1024
const MAX_PEERS = 65_536

/** One invalidation in one cache. */
export interface Invalidation {
  readonly cache: string
  readonly scope: (typeof SCOPES)[number]
  /** The key, prefix or tag. Empty for the scope `all`. */
  readonly target: string
  /** Whether the publisher has applied the invalidation to Redis. */
  readonly isInRedis: boolean
}

/**
 * A group of invalidations that a node sends together. `publisher` (an instance id) and `sequence` identify the batch.
 */
export interface Batch {
  readonly publisher: number
  readonly sequence: number
  readonly items: readonly Invalidation[]
  /** The publisher's epoch. It is present only in the last batch before the publisher leaves. */
  readonly finalEpoch?: number | undefined
  /**
   * The digest of the publisher's member list. Only the last batch before the publisher leaves can have it. The
   * publisher omits it unless the list is known to be complete.
   */
  readonly finalView?: number | undefined
  /** The instance id of a member that is known to have stopped, because its address refused a connection. */
  readonly stopped?: number | undefined
}

/**
 * The routing data of a message that is relayed through another member. On the first hop, `peer` is the final
 * destination. On the second hop, `peer` is the original sender.
 */
export interface Detour {
  readonly peer: PeerId
  readonly isSecondHop: boolean
}

/** The tags of the invalidation messages. */
export const INVALIDATION_TAGS = { push: 0, ack: 1, report: 2, reply: 3 } as const

/** Asks the recipient to apply a batch, and to pass it on to the members in `forward`. */
export interface Push {
  readonly tag: typeof INVALIDATION_TAGS.push
  readonly id: number
  readonly batch: Batch
  readonly forward: readonly PeerId[]
}

/**
 * Acknowledges the push with this `id`. The pushed batch has been applied by the ack's sender and by the members in
 * `reached`.
 */
export interface Ack {
  readonly tag: typeof INVALIDATION_TAGS.ack
  readonly id: number
  readonly reached: readonly PeerId[]
}

/** A member's periodic message to the coordinator. */
export interface Report {
  readonly tag: typeof INVALIDATION_TAGS.report
  readonly id: number
  readonly epoch: number
  /**
   * Whether every member has learned of the sender. From then on, the sender hears of every member failure. Once true,
   * the flag stays true.
   */
  readonly isEstablished: boolean
  /**
   * The sender's progress. All members known to the sender have applied the sender's invalidations up to time `at`,
   * measured on the coordinator's clock. `coordinator` is an instance id. `view` is the digest of the sender's member
   * list. `isInDoubt` is true if that list may be incomplete, because a member disappeared before the sender was
   * established.
   */
  readonly settled?:
    | { readonly coordinator: number; readonly view: number; readonly at: number; readonly isInDoubt: boolean }
    | undefined
  readonly detour?: Detour | undefined
}

/** The coordinator's response to a report. */
export interface Reply {
  readonly tag: typeof INVALIDATION_TAGS.reply
  readonly id: number
  readonly coordinator: number
  readonly clock: number
  /** Whether the coordinator or one of its members is established. */
  readonly isEstablished: boolean
  /**
   * Confirms that the recipient has applied every invalidation older than `ageMs`. The watermark is valid only if the
   * recipient's epoch equals `epoch`.
   */
  readonly watermark?: { readonly epoch: number; readonly ageMs: number } | undefined
  readonly detour?: Detour | undefined
}

/** A message of the invalidation protocol. */
export type InvalidationMessage = Push | Ack | Report | Reply

/** The events of the invalidation layer. */
export type InvalidationEvent =
  | { readonly type: 'invalidated'; readonly items: readonly Invalidation[] }
  /**
   * This node might have missed invalidations. `isFirst` is true if the only reason is that the node has just joined.
   */
  | { readonly type: 'gap'; readonly isFirst: boolean }
  /** This node has stopped waiting for a failed member. */
  | { readonly type: 'expired'; readonly name: string }
  /** Asks the plugin to find out whether a failed member's address refuses connections. */
  | { readonly type: 'probe'; readonly peer: PeerId }
  | { readonly type: 'overloaded' }

const SCOPE: Field<Invalidation['scope']> = {
  write: (sink, scope) => sink.byte(SCOPES.indexOf(scope)),
  read(reader) {
    const scope = SCOPES[reader.byte()]
    if (scope === undefined) throw new WireError('ERR_MALFORMED', 'unknown scope of an invalidation')
    return scope
  },
}
const ITEM = record<Invalidation>({ cache: TEXT, scope: SCOPE, target: TEXT, isInRedis: FLAG })
const BATCH = record<Batch>({
  publisher: UINT,
  sequence: UINT,
  items: list(ITEM, MAX_BATCH_ITEMS),
  finalEpoch: optional(UINT),
  finalView: optional(UINT),
  stopped: optional(UINT),
})
const SETTLED = optional(record({ coordinator: UINT, view: UINT, at: UINT, isInDoubt: FLAG }))
const WATERMARK = optional(record({ epoch: UINT, ageMs: UINT }))
const DETOUR = optional(record<Detour>({ peer: PEER, isSecondHop: FLAG }))

/**
 * The cache invalidation protocol. It broadcasts invalidations, collects acknowledgments and computes a watermark.
 * Every member has received all invalidations up to the watermark time.
 */
export const INVALIDATION_PROTOCOL: Protocol<InvalidationMessage, InvalidationEvent> = {
  name: 'invalidation',
  id: 38,
  bypassesQuarantine: true,
  excludesVisitors: true,
  version: 2,
  tags: INVALIDATION_TAGS,
  codecs: {
    [INVALIDATION_TAGS.push]: record({ id: UINT, batch: BATCH, forward: list(PEER, MAX_PEERS) }),
    [INVALIDATION_TAGS.ack]: record({ id: UINT, reached: list(PEER, MAX_PEERS) }),
    [INVALIDATION_TAGS.report]: record({
      id: UINT,
      epoch: UINT,
      isEstablished: FLAG,
      settled: SETTLED,
      detour: DETOUR,
    }),
    [INVALIDATION_TAGS.reply]: record({
      id: UINT,
      coordinator: UINT,
      clock: UINT,
      isEstablished: FLAG,
      watermark: WATERMARK,
      detour: DETOUR,
    }),
  },
  isFirstHand(message, { instance }) {
    if (message.tag === INVALIDATION_TAGS.push)
      return message.batch.publisher === instance && message.forward.length === 0
    if (message.tag === INVALIDATION_TAGS.ack) return message.reached.length === 0
    return (
      message.detour === undefined && (message.tag === INVALIDATION_TAGS.report || message.coordinator === instance)
    )
  },
  maxMessageBytes: 262_144,
}
