import type { ItemSet } from '../items/item-set.ts'
import type { Bound } from '../items/item.ts'
import { areEqual } from '../words.ts'
import { fingerprint } from './fingerprint.ts'
import type { FrameLimit } from './frame-limit.ts'
import type { Range, RangeReader } from './range-reader.ts'
import { END, Mode, RangeWriter } from './range-writer.ts'
import { writeSplit } from './split.ts'

/** Handles a range for which the peer sent a list of ids. Returns the index of the first unprocessed item. */
export type OnIds = (range: Range, from: number, to: number, out: RangeReply) => number

/** Builds the reply to a peer's message. Consecutive ranges that need no reply are merged into one. */
export class RangeReply {
  readonly writer: RangeWriter = new RangeWriter()
  #skippedTo: Bound | undefined

  /** Marks everything up to `bound` as needing no reply. */
  skipTo(bound: Bound): void {
    this.#skippedTo = bound
  }

  /** Writes the pending skip range, if there is one. Call this method before writing another range. */
  flushSkip(): void {
    if (this.#skippedTo !== undefined) this.writer.skip(this.#skippedTo)
    this.#skippedTo = undefined
  }
}

/**
 * Builds the reply to a message, range by range. Once the reply reaches its size limit, a single fingerprint covers all
 * remaining items.
 */
export function respondToRanges(set: ItemSet, reader: RangeReader, limit: FrameLimit, onIds: OnIds): Uint8Array {
  const reply = new RangeReply()
  const { writer } = reply
  let from = 0
  for (let range = reader.next(); range !== undefined; range = reader.next()) {
    let validLength = writer.length
    let to = Math.max(from, set.indexOf(range.bound))
    if (range.mode === Mode.skip) reply.skipTo(range.bound)
    else if (range.mode === Mode.fingerprint) respondToFingerprint(set, range, from, to, reply)
    else {
      to = onIds(range, from, to, reply)
      validLength = writer.length
    }
    if (limit.isExceededBy(writer.length)) {
      writer.truncate(validLength)
      writer.fingerprint(END, fingerprint(set, to, set.size))
      break
    }
    from = to
  }
  return writer.finish()
}

function respondToFingerprint(
  set: ItemSet,
  { bound, content }: Range,
  from: number,
  to: number,
  reply: RangeReply,
): void {
  if (areEqual(fingerprint(set, from, to), content)) return reply.skipTo(bound)
  reply.flushSkip()
  writeSplit(set, from, to, bound, reply.writer)
}
