import type { PeerId } from '../../../core/env.ts'
import { costOf, lastOf } from './batch.ts'
import type { TopicContext } from './context.ts'
import { type Request, type Status, TOPIC_TAGS } from './messages.ts'
import type { BatchLog, RetainedBatch } from './retention.ts'

/** The maximum size of one response, as measured by `costOf`. The peer requests the remaining batches afterward. */
const RESPONSE_COST = 1024 * 1024
/** The assumed transfer rate, in bytes per millisecond. It is used to estimate how long a response is in flight. */
export const MIN_BYTES_PER_MS = 1024

/** A stream whose state this node keeps, either as the publisher or as a subscriber. */
export interface HeldStream {
  readonly publisher: number
  readonly name: string
  readonly log: BatchLog
  /**
   * The earliest time at which the requester can have subscribed, on the publisher's clock. A batch with a lower
   * `sentAt` precedes the subscription, even if the batch reached this node later.
   */
  readonly sentSince?: number | undefined
}

/** Returns a status that says which of a stream's messages this node holds. */
export function statusOf(context: TopicContext, { publisher, name, log }: HeldStream): Status {
  const clock = context.clock()
  context.retention.expire(clock, [log])
  const { topic, head, first } = log
  const fields = { publisher, name, topic, head, first, clock: Math.floor(clock) }
  const isPartial = log.beginsAfter(clock - context.options.retentionMs)
  return { tag: TOPIC_TAGS.status, ...fields, isResponse: false, isStartLost: false, isPartial }
}

/**
 * Sends the requested batches that are still retained. Then sends a status, which tells the peer which batches are
 * gone.
 */
export function respond(context: TopicContext, to: PeerId, stream: HeldStream, { range, since }: Request): void {
  const { router, env } = context
  const { publisher, log } = stream
  const status = statusOf(context, stream)
  if (range === undefined && since === undefined) return router.send(to, status, 'datagram')
  const start = since === undefined ? undefined : startOf(stream, since)
  const first = range?.first ?? (start ?? 0) + 1
  const previous = log.responses?.get(to)
  if (previous?.first === first && previous.until > env.now()) return
  const batches = takeResponse(log.from(first), range?.last ?? log.head)
  const { topic } = log
  for (const { at, offset: _offset, tree: _tree, ...batch } of batches) {
    if (context.signatures !== undefined && batch.signature === undefined) continue // it would pass for a forgery
    const ageMs = Math.max(0, Math.floor(status.clock - at))
    const header = { tag: TOPIC_TAGS.data, publisher, topic, isBestEffort: false, hops: 0, ageMs, forward: [] }
    router.send(to, { ...header, ...batch }, 'connection')
  }
  const isStartLost = since !== undefined && start === undefined
  const rejected =
    publisher === context.instance && range !== undefined && range.last > log.head ? range.last : undefined
  const response = { ...status, isResponse: true, start, isStartLost, rejected }
  router.send(to, response, batches.length > 0 ? 'connection' : 'datagram')
  const inFlightMs = batches.reduce((bytes, { payloads }) => bytes + payloads.length, 0) / MIN_BYTES_PER_MS
  if (inFlightMs >= 100) (log.responses ??= new Map()).set(to, { first, until: env.now() + inFlightMs })
}

/** Returns the sequence number after which a subscriber needs the messages. `since` is the time of its subscription. */
function startOf({ log, sentSince = 0 }: HeldStream, since: number): number | undefined {
  let start = log.lastBefore(since)
  for (const batch of start === undefined ? [] : log.from(start + 1)) {
    if (batch.sentAt === undefined || batch.sentAt >= sentSince) break
    start = lastOf(batch)
  }
  return start
}

function takeResponse(batches: Iterable<RetainedBatch>, last: number): RetainedBatch[] {
  const taken: RetainedBatch[] = []
  let cost = 0
  for (const batch of batches) {
    if (batch.first > last || cost >= RESPONSE_COST) break
    taken.push(batch)
    cost += costOf(batch)
  }
  return taken
}
