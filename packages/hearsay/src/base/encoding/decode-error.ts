/**
 * Thrown for malformed input. The message gives the problem and its byte offset.
 *
 * @example
 * if (error instanceof DecodeError) console.error(`malformed message: ${error.message}`)
 */
export class DecodeError extends Error {
  readonly code = 'ERR_BAD_ENCODING'

  /** @param at - The offset of the first invalid byte. */
  constructor(problem: string, at: number) {
    super(`${problem}, at byte ${at}`)
    this.name = 'DecodeError'
  }
}
