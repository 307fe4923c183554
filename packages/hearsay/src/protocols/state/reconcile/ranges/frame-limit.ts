import { OptionError } from '../../../../base/option-error.ts'

/** Room for the end of a message (the reference's). */
const RESERVE = 200
const LEAST = 4096

/** Bytes that a message of Negentropy may have; 0 for no limit. What does not fit is left for the next message. */
export class FrameLimit {
  readonly #limit: number

  /** @throws OptionError below 4096, the reference's least */
  constructor(bytes: number) {
    if (bytes !== 0 && !(bytes >= LEAST))
      throw new OptionError('ranges', 'frameBytes', bytes, `0, or at least ${LEAST}`)
    this.#limit = bytes === 0 ? Number.POSITIVE_INFINITY : bytes - RESERVE
  }

  isExceededBy(length: number): boolean {
    return length > this.#limit
  }

  /** How many ids may follow `length` bytes: as long as there is room the next one is taken. */
  idsAfter(length: number): number {
    return Math.max(0, Math.floor((this.#limit - length) / 32) + 1)
  }
}
