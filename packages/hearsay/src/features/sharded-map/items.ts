/** The requests and replies in a map's message. Each item starts with its id and its flags. */
import { ByteReader, type ByteWriter } from 'hearsay-common'
import { readKey } from './protocol/entry.ts'
import { type Reply, readReply, writeReply } from './reply.ts'
import { type Batch, readBatch, writeBatch } from './wire.ts'

/** The most items in one message. */
export const MAX_ITEMS = 256
const FLAGS = { isReply: 1, needsMerge: 2, isTraced: 4, isRelayed: 8, all: 15 } as const

/** The operations on one key. */
export interface KeyRequest {
  readonly key: string
  /** The packed trace context, if the request is traced. */
  readonly trace: string | undefined
  /** Whether the receiver must refuse the request until its copy has the writes that the sender has seen. */
  readonly needsMerge: boolean
  readonly batch: Batch
}

/** The content of a message. A reply has the id of its request, which was sent to another member if it `isRelayed`. */
export interface Items {
  readonly requests: (KeyRequest & { readonly id: number })[]
  readonly replies: { readonly id: number; readonly reply: Reply; readonly isRelayed: boolean }[]
}

/** Appends a request to a message. */
export function appendRequest(into: ByteWriter, id: number, { key, trace, needsMerge, batch }: KeyRequest): void {
  into.integer(id)
  into.byte((needsMerge ? FLAGS.needsMerge : 0) | (trace === undefined ? 0 : FLAGS.isTraced))
  into.text(key)
  if (trace !== undefined) into.text(trace)
  writeBatch(into, batch)
}

/** Appends a reply to a message. */
export function appendReply(into: ByteWriter, id: number, reply: Reply, isRelayed: boolean): void {
  into.integer(id)
  into.byte(FLAGS.isReply | (isRelayed ? FLAGS.isRelayed : 0))
  writeReply(into, reply)
}

/** Decodes all items before any is handled, so that a malformed message changes nothing. @throws {DecodeError} */
export function readItems(bytes: Uint8Array): Items {
  const from = new ByteReader(bytes)
  const items: Items = { requests: [], replies: [] }
  for (let count = 0; !from.isAtEnd; count++) {
    if (count === MAX_ITEMS) from.fail('a message has too many items')
    const id = from.integer('an id')
    const flags = from.integer('the flags of an item', 0, FLAGS.all)
    if (flags & FLAGS.isReply)
      items.replies.push({ id, reply: readReply(from), isRelayed: (flags & FLAGS.isRelayed) !== 0 })
    else {
      const key = readKey(from)
      const trace = flags & FLAGS.isTraced ? from.text('a trace context') : undefined
      items.requests.push({ id, key, trace, needsMerge: (flags & FLAGS.needsMerge) !== 0, batch: readBatch(from) })
    }
  }
  return items
}
