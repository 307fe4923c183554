/** Bytes that are not what they should be; the message says what was wrong, and where. */
export class DecodeError extends Error {
  readonly code = 'ERR_BAD_ENCODING'

  /** @param at the first byte of what was wrong */
  constructor(wrong: string, at: number) {
    super(`${wrong}, at byte ${at}`)
    this.name = 'DecodeError'
  }
}
