import { Differences } from '../compare-ids.ts'
import type { Answerer, Asker, Difference } from '../dialogue.ts'
import type { ItemSet } from '../items/item-set.ts'
import type { Bound } from '../items/item.ts'
import { ReconcileError } from '../reconcile-error.ts'
import { FrameLimit } from './frame-limit.ts'
import { RangeReader } from './range-reader.ts'
import { answerRanges, type Reply } from './range-walk.ts'
import { END, RangeWriter, VERSION } from './range-writer.ts'
import { writeSplit } from './split.ts'

/**
 * Asks by ranges, as Negentropy does in version 1 (Meyer, "Range-Based Set Reconciliation", 2022; hoytech/negentropy).
 * Works with any program that speaks it.
 */
export class RangeAsker implements Asker {
  readonly #set: ItemSet
  readonly #limit: FrameLimit
  readonly #found = new Differences()

  /** @param frameBytes the most that a message has; 0 for no limit. @throws OptionError below 4096 */
  constructor(set: ItemSet, frameBytes = 0) {
    this.#set = set
    this.#limit = new FrameLimit(frameBytes)
  }

  get difference(): Difference {
    return this.#found
  }

  first(): Uint8Array {
    const out = new RangeWriter()
    writeSplit(this.#set, 0, this.#set.size, END, out)
    return out.finish()
  }

  next(reply: Uint8Array): Uint8Array | undefined {
    const reader = new RangeReader(reply)
    const version = reader.version()
    if (version !== VERSION)
      throw new ReconcileError(
        'ERR_CONTRADICTION',
        `the other side speaks version ${version - 0x60} of Negentropy, not 1`,
      )
    const message = answerRanges(this.#set, reader, this.#limit, ({ bound, content }, from, to, out) => {
      this.#found.compare(this.#set.ids(from, to), content)
      out.pass(bound)
      return to
    })
    return message.length === 1 ? undefined : message
  }
}

/** Answers a {@link RangeAsker}, or any other program that speaks Negentropy. Keeps nothing between messages. */
export class RangeAnswerer implements Answerer {
  readonly #set: ItemSet
  readonly #limit: FrameLimit

  /** @param frameBytes the most that a message has; 0 for no limit. @throws OptionError below 4096 */
  constructor(set: ItemSet, frameBytes = 0) {
    this.#set = set
    this.#limit = new FrameLimit(frameBytes)
  }

  answer(message: Uint8Array): Uint8Array {
    const reader = new RangeReader(message)
    if (reader.version() !== VERSION) return Uint8Array.of(VERSION) // which tells the asker what is spoken here
    return answerRanges(this.#set, reader, this.#limit, ({ bound }, from, to, reply) =>
      this.#giveIds(bound, from, to, reply),
    )
  }

  #giveIds(bound: Bound, from: number, to: number, reply: Reply): number {
    const end = Math.min(to, from + this.#limit.idsAfter(reply.writer.length))
    reply.settle()
    reply.writer.ids(end === to ? bound : this.#set.at(end), this.#set.ids(from, end))
    return end
  }
}
