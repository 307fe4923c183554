/**
 * Finds the keys in the `invalidate` messages of a RESP3 connection, which ioredis discards. Apart from these messages, the
 * connection must get only replies of one line, such as `+PONG`.
 */
export class InvalidationParser {
  readonly #onKey: (key: Buffer) => void
  readonly #onFlush: () => void
  #rest: Buffer = Buffer.alloc(0)
  /** What the next string is: the name of a message, a key, or a part of another message. */
  #next: 'name' | 'key' | 'other' = 'other'

  /** @param onFlush - Called when Redis has emptied a database, without listing its keys. */
  constructor(onKey: (key: Buffer) => void, onFlush: () => void) {
    this.#onKey = onKey
    this.#onFlush = onFlush
  }

  write(chunk: Buffer): void {
    const bytes = Buffer.concat([this.#rest, chunk])
    let start = 0
    for (let lineEnd = bytes.indexOf('\r\n'); lineEnd >= 0; lineEnd = bytes.indexOf('\r\n', start)) {
      const line = bytes.toString('latin1', start, lineEnd)
      const isString = /^\$\d+$/.test(line)
      const end = isString ? lineEnd + 2 + Number(line.slice(1)) : lineEnd
      if (end + 2 > bytes.length) break
      if (isString) this.#takeString(bytes.subarray(lineEnd + 2, end))
      else if (line.startsWith('>')) this.#next = 'name'
      else if (line === '_' && this.#next === 'key') this.#onFlush()
      start = end + 2
    }
    this.#rest = bytes.subarray(start)
  }

  #takeString(bytes: Buffer): void {
    if (this.#next === 'key') this.#onKey(bytes)
    else if (this.#next === 'name') this.#next = bytes.toString() === 'invalidate' ? 'key' : 'other'
  }
}
