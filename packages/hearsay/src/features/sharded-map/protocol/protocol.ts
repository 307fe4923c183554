import type { PeerId } from '../../../core/env.ts'
import { type Field, FLAG, repeatedText, UINT } from '../../../core/fields.ts'
import type { Protocol } from '../../../core/protocol.ts'
import { PIECES, type Pieces } from './rope.ts'

/** The tags of the replication messages. */
export const REPLICATION_TAGS = { batch: 0 } as const
/**
 * The kinds of message on a link. A `probe` asks the receiver for a reply. That reply is a `resend` if the receiver has
 * missed earlier batches. A `lazy` batch may be acknowledged late, because its writes have already been answered. So may a
 * `relayed` one, because the receiver answers them.
 */
export const BATCH_KINDS = { plain: 0, probe: 1, resend: 2, lazy: 3, relayed: 4 } as const

/** The position of a batch on its link. */
export interface BatchHeader {
  /** The ids of the sender's and the receiver's end of the link. `to` is 0 until the sender has learned that id. */
  readonly from: number
  readonly to: number
  /** One of {@link BATCH_KINDS}. */
  readonly kind: number
  /** The number of this batch, or 0 if it has no records. In a probe, the number of the last batch sent. */
  readonly sequence: number
  /** The last batch that the sender has applied. */
  readonly received: number
  /** The last batch whose writes the sender has stored. If the sender has a disk, those writes survive a crash. */
  readonly stored: number
  /**
   * The number of one of the sender's batches. The writes in all batches up to that number are on all of their holders.
   */
  readonly committed: number
}

/** Carries the records of replication. */
export interface ReplicationBatch {
  readonly tag: typeof REPLICATION_TAGS.batch
  readonly ring: string
  readonly header: BatchHeader
  /** The map's clock, in microseconds. */
  readonly time: number
  /** Whether the sender has no room for further entries that it cannot evict. */
  readonly isFull: boolean
  readonly hasDiskFailed: boolean
  readonly records: Pieces
}

/** A request that its caller is waiting for. */
export interface Origin {
  /** The instance of the caller. */
  readonly caller: number
  readonly requestId: number
}

/** The response to a relayed write. */
export interface Answer extends Origin {
  /** The caller's address, or undefined if this node is the caller. */
  readonly peer: PeerId | undefined
  readonly response: string
}

/** The types of the replication layer's events. */
export const REPLICATION_EVENTS = [
  'send-due',
  'progress',
  'awaiting',
  'rejected',
  'overfull',
  'evicted-session',
  'evicted-count',
  'nearly-full',
  'failover',
  'foreign',
  'diverged',
  'loss',
  'gave-up',
  'answers',
] as const

/** The events of the replication layer. */
export type ReplicationEvent = { readonly ring: string } & ReplicationChange

type ReplicationChange =
  /**
   * - `send-due`: there is work to do. Call `flush()` when the current callback has ended.
   * - `progress`: a shard may have become available, or the view has settled.
   * - `awaiting`: asks whether the members that replication awaits have exited.
   * - `rejected`: a batch was dropped, because it is malformed.
   * - `overfull`: a batch was dropped, because this node has no memory for it.
   * - `failover`: this node must give up its keys because of its disk, or may take keys again.
   * - `foreign`: the data directory has keys of another cluster. The map must be closed, so that they stay there.
   * - `evicted-session`, `evicted-count`: this node has evicted a session in use, or a limiter's count.
   * - `nearly-full`: the entries that a user would miss have come to fill most of the budget.
   */
  | {
      readonly type: 'send-due' | 'progress' | 'awaiting' | 'rejected' | 'overfull' | 'failover' | 'foreign'
    }
  | { readonly type: 'evicted-session' | 'evicted-count' | 'nearly-full' }
  /** This node has dropped the keys of a shard, because a member's copy of it was changed apart from this node's. */
  | { readonly type: 'diverged'; readonly member: string }
  /** This node has stored relayed writes, and must answer their callers. */
  | { readonly type: 'answers'; readonly answers: readonly Answer[] }
  /** Some keys were only on these members, which are gone. */
  | { readonly type: 'loss'; readonly members: readonly string[] }
  /** After a stop of all members, the map starts without the disks of these. */
  | { readonly type: 'gave-up'; readonly members: readonly string[] }

const RING_NAME = repeatedText()
/** It is spelled out, because `record()` looks each field up by its name, which is several times slower. */
const BATCH: Field<ReplicationBatch> = {
  write(sink, { ring, header, time, isFull, hasDiskFailed, records }, addresses) {
    RING_NAME.write(sink, ring, addresses)
    UINT.write(sink, header.from, addresses)
    UINT.write(sink, header.to, addresses)
    UINT.write(sink, header.kind, addresses)
    UINT.write(sink, header.sequence, addresses)
    UINT.write(sink, header.received, addresses)
    UINT.write(sink, header.stored, addresses)
    UINT.write(sink, header.committed, addresses)
    UINT.write(sink, time, addresses)
    FLAG.write(sink, isFull, addresses)
    FLAG.write(sink, hasDiskFailed, addresses)
    PIECES.write(sink, records, addresses)
  },
  read: (reader, addresses) => ({
    tag: REPLICATION_TAGS.batch,
    ring: RING_NAME.read(reader, addresses),
    header: {
      from: UINT.read(reader, addresses),
      to: UINT.read(reader, addresses),
      kind: UINT.read(reader, addresses),
      sequence: UINT.read(reader, addresses),
      received: UINT.read(reader, addresses),
      stored: UINT.read(reader, addresses),
      committed: UINT.read(reader, addresses),
    },
    time: UINT.read(reader, addresses),
    isFull: FLAG.read(reader, addresses),
    hasDiskFailed: FLAG.read(reader, addresses),
    records: PIECES.read(reader, addresses),
  }),
}

/** The protocol by which the holders of a map's shards exchange their copies and changes. */
export const REPLICATION_PROTOCOL: Protocol<ReplicationBatch, ReplicationEvent> = {
  name: 'replication',
  id: 49,
  bypassesQuarantine: true,
  excludesVisitors: true,
  version: 3,
  tags: REPLICATION_TAGS,
  codecs: { [REPLICATION_TAGS.batch]: BATCH },
  maxMessageBytes: 16 * 1024 * 1024,
}
