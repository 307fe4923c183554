import { hashText, type Slab, varintLength, VarintReader, writeVarint } from 'hearsay-common'
import { MAX_SIGNATURE_BYTES } from '../../../core/signatures.ts'
import type { StreamInfo } from './events.ts'
import type { Batch } from './messages.ts'

/**
 * The flow control window, in bytes. A publisher waits while a subscriber's unacknowledged batches exceed this size, as
 * measured by {@link costOf}.
 */
export const WINDOW: number = 1024 * 1024
/**
 * A fixed overhead, in bytes, that flow control adds to each message's size. The overhead makes the window limit the
 * number of messages too.
 */
export const MESSAGE_COST = 256

/** Returns a batch's cost for flow control, in bytes: its payload size plus a fixed cost per message. */
export function costOf({ payloads, count }: Batch): number {
  return payloads.length + MESSAGE_COST * count
}

/** Returns the approximate memory of a batch's trace contexts, in bytes. */
export function traceBytesOf({ traces }: Batch): number {
  return traces === undefined ? 0 : traces.reduce((sum, { context }) => sum + 64 + context.length, 0)
}

/** Returns the sequence number of a batch's last message. */
export function lastOf({ first, count }: Batch): number {
  return first + count - 1
}

/**
 * Returns an unsigned batch with only the messages after `sequence`. The input batch must be well-formed and contain at
 * least one such message.
 */
export function tailOf(batch: Batch, sequence: number): Batch {
  const { first, count, after, payloads, traces } = batch
  const skipped = sequence + 1 - first
  if (skipped <= 0) return batch
  const reader = new VarintReader(payloads)
  for (let i = 0; i < skipped; i++) reader.skip(reader.next())
  return { first: first + skipped, count: count - skipped, after, payloads: payloads.subarray(reader.at), traces }
}

/** Joins payloads into the `payloads` field of a batch. The result gets its own buffer unless `memory` is given. */
export function joinPayloads(payloads: readonly Uint8Array[], memory?: Pick<Slab, 'allocate'>): Uint8Array {
  let size = 0
  for (const { length } of payloads) size += varintLength(length) + length
  const joined = memory?.allocate(size) ?? new Uint8Array(size)
  let at = 0
  for (const payload of payloads) {
    at = writeVarint(payload.length, joined, at)
    joined.set(payload, at)
    at += payload.length
  }
  return joined
}

/** Returns whether a batch is non-empty and holds exactly `count` payloads. */
export function isWellFormed({ first, count, payloads, signature }: Batch): boolean {
  if (first < 1 || count < 1 || count > payloads.length || (signature?.length ?? 0) > MAX_SIGNATURE_BYTES) return false
  const reader = new VarintReader(payloads)
  for (let i = 0; i < count; i++) reader.skip(reader.next())
  return reader.isAtEnd
}

/**
 * Builds the description of a publisher's stream on a topic, including the stream's 48-bit id. Best-effort messages
 * form a separate stream.
 */
export function streamInfo(publisher: number, name: string, topic: string, isBestEffort: boolean): StreamInfo {
  const key = `${publisher} ${isBestEffort} ${topic}`
  const id = (hashText(key) >>> 0) * 0x10000 + (hashText(`${topic} ${key}`) >>> 16)
  return { topic, publisher, name, id, idPrefix: `${id.toString(16).padStart(12, '0')}-`, isBestEffort }
}
