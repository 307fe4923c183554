import type { ItemSet } from '../items/item-set.ts'
import type { Bound } from '../items/item.ts'
import { areEqual } from '../words.ts'
import { fingerprint } from './fingerprint.ts'
import type { FrameLimit } from './frame-limit.ts'
import type { Range, RangeReader } from './range-reader.ts'
import { END, Mode, RangeWriter } from './range-writer.ts'
import { writeSplit } from './split.ts'

/** What a side does with a range of which the other gave all its ids. Gives the index up to which it is done. */
export type OnIds = (range: Range, from: number, to: number, out: Reply) => number

/** A message that grows while the other's is read. Ranges that need no word are joined into one that is skipped. */
export class Reply {
  readonly writer: RangeWriter = new RangeWriter()
  #skippedTo: Bound | undefined

  /** There is nothing to say up to here. */
  pass(bound: Bound): void {
    this.#skippedTo = bound
  }

  /** To be called before a range is written. */
  settle(): void {
    if (this.#skippedTo !== undefined) this.writer.skip(this.#skippedTo)
    this.#skippedTo = undefined
  }
}

/** Answers each range of a message in turn, until the reply is full: then the rest is one fingerprint. */
export function answerRanges(set: ItemSet, reader: RangeReader, limit: FrameLimit, onIds: OnIds): Uint8Array {
  const reply = new Reply()
  const { writer } = reply
  let from = 0
  for (let range = reader.next(); range !== undefined; range = reader.next()) {
    let sound = writer.length
    let to = Math.max(from, set.indexOf(range.bound))
    if (range.mode === Mode.skip) reply.pass(range.bound)
    else if (range.mode === Mode.fingerprint) answerFingerprint(set, range, from, to, reply)
    else {
      to = onIds(range, from, to, reply)
      sound = writer.length
    }
    if (limit.isExceededBy(writer.length)) {
      writer.truncate(sound)
      writer.fingerprint(END, fingerprint(set, to, set.size))
      break
    }
    from = to
  }
  return writer.finish()
}

function answerFingerprint(set: ItemSet, { bound, content }: Range, from: number, to: number, reply: Reply): void {
  if (areEqual(fingerprint(set, from, to), content)) return reply.pass(bound)
  reply.settle()
  writeSplit(set, from, to, bound, reply.writer)
}
