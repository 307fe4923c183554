import { StringDecoder } from 'node:string_decoder'

/** Splits a byte stream into lines. Overlong lines are dropped and reported. */
export class LineSplitter {
  readonly #maxLength: number
  readonly #onLine: (line: string) => void
  readonly #onTooLong: () => void
  readonly #decoder = new StringDecoder('utf8')
  #pieces: string[] = []
  #length = 0

  /** @param maxLength - The maximum line length in characters. */
  constructor(maxLength: number, onLine: (line: string) => void, onTooLong: () => void) {
    this.#maxLength = maxLength
    this.#onLine = onLine
    this.#onTooLong = onTooLong
  }

  write(chunk: Uint8Array): void {
    const parts = this.#decoder.write(Buffer.from(chunk)).split('\n')
    for (const part of parts.slice(0, -1)) {
      this.#add(part)
      this.#end()
    }
    this.#add(parts.at(-1) ?? '')
  }

  /** Flushes the last line, which may lack a newline. */
  end(): void {
    this.#add(this.#decoder.end())
    this.#end()
  }

  #add(piece: string): void {
    this.#length += piece.length
    if (this.#length > this.#maxLength) this.#pieces = []
    else if (piece !== '') this.#pieces.push(piece)
  }

  #end(): void {
    const line = this.#pieces.join('')
    const isTooLong = this.#length > this.#maxLength
    this.#pieces = []
    this.#length = 0
    if (isTooLong) this.#onTooLong()
    else if (line.trim() !== '') this.#onLine(line)
  }
}
