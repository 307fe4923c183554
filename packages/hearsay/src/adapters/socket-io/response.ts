import { Fifo, type HearsayError } from 'hearsay-common'
import { encodeMessage, type Frame, type ResponseHeader } from './messages.ts'

/**
 * The approximate size of one part of a response. Each part is sent as a separate request, because a whole response may
 * exceed the size limit.
 */
const PART_BYTES = 512 * 1024

/**
 * This server's response to a call. It is sent in parts, one at a time. Each part holds the values written since the
 * previous part.
 */
export class Response {
  readonly nsp: string
  /** Called when the response ends and accepts no more values. */
  onEnd: () => void = () => {}
  readonly #ids: Pick<ResponseHeader, 'caller' | 'id' | 'instance'>
  readonly #send: (payload: Uint8Array, isLast: boolean) => Promise<boolean>
  readonly #values = new Fifo<readonly Frame[]>()
  #parts = 0
  #isSending = false
  #isEnded = false
  #error: ResponseHeader['error']

  /** @param send - Resolves with false if the caller cannot be reached any more. */
  constructor(
    nsp: string,
    ids: Pick<ResponseHeader, 'caller' | 'id' | 'instance'>,
    send: (payload: Uint8Array, isLast: boolean) => Promise<boolean>,
  ) {
    this.nsp = nsp
    this.#ids = ids
    this.#send = send
  }

  /** Adds a value. If `encode` throws, the response ends with that error. */
  write(encode: () => readonly Frame[]): void {
    if (this.#isEnded) return
    try {
      this.#values.push(encode())
      void this.#flush()
    } catch (error) {
      this.end(error as HearsayError)
    }
  }

  end(error?: HearsayError): void {
    if (this.#isEnded) return
    this.#isEnded = true
    this.#error = error && { code: error.code, message: error.message }
    this.onEnd()
    void this.#flush()
  }

  /** Ends the response after the caller has timed out. The caller is not notified. */
  abandon(): void {
    this.#isSending = true
    this.end()
  }

  async #flush(): Promise<void> {
    if (this.#isSending) return
    this.#isSending = true
    await Promise.resolve() // the end often follows at once
    while (this.#values.length > 0 || this.#isEnded) {
      const { payload, isLast } = this.#nextPart()
      if (!(await this.#send(payload, isLast)) || isLast) return this.abandon()
    }
    this.#isSending = false
  }

  #nextPart(): { payload: Uint8Array; isLast: boolean } {
    const frames: Frame[] = []
    for (let size = 0, value = this.#values.first; value !== undefined; value = this.#values.first) {
      size += value.reduce((sum, frame) => sum + frame.length, 0)
      if (size > PART_BYTES && frames.length > 0) break
      for (const frame of value) frames.push(frame)
      this.#values.shift()
    }
    const isLast = this.#isEnded && this.#values.length === 0
    const header = { type: 'response', ...this.#ids, part: this.#parts++, isLast, error: this.#error } as const
    try {
      return { payload: encodeMessage(header, frames), isLast }
    } catch (error) {
      const { code, message } = error as HearsayError
      return { payload: encodeMessage({ ...header, isLast: true, error: { code, message } }), isLast: true }
    }
  }
}
