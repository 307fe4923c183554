import { WireError } from 'hearsay-common'
import { MsgpackReader, ObjectScanner } from 'hearsay-common/msgpack'
import { REQUEST_HEADER, type RequestHeader } from './bodies.ts'
import type { RpcCommand } from './command.ts'

/** The maximum request size, the same as for HTTP. */
const MAX_BYTES = 131_072

/** A decoded request. */
export interface RpcRequest {
  readonly name: string
  readonly seq: number
  /**
   * The requested command, or undefined if it is unknown. Parsing cannot continue after an unknown command, because the
   * reader cannot determine whether a body follows.
   */
  readonly command: RpcCommand | undefined
  readonly body: object
}

/**
 * Incrementally decodes the requests of one client. Partial requests are buffered up to the size limit. Each byte is
 * scanned only once, even if a request arrives in many chunks.
 */
export class RequestReader {
  readonly #commands: ReadonlyMap<string, RpcCommand>
  readonly #reader = new MsgpackReader()
  #bytes = new Uint8Array(0)
  #length = 0
  /** The offset of the next value. */
  #offset = 0
  #scanner = new ObjectScanner(0)
  #header: RequestHeader | undefined

  constructor(commands: ReadonlyMap<string, RpcCommand>) {
    this.#commands = commands
  }

  push(chunk: Uint8Array): void {
    if (this.#offset > 0) this.#compact()
    const needed = this.#length + chunk.length
    if (needed > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(needed, 2 * this.#length))
      grown.set(this.#bytes.subarray(0, this.#length))
      this.#bytes = grown
    }
    this.#bytes.set(chunk, this.#length)
    this.#length = needed
  }

  /** Returns the next complete request, if any. @throws {WireError} After this error, the stream is unusable. */
  next(): RpcRequest | undefined {
    this.#header ??= this.#read((reader) => REQUEST_HEADER.read(reader))
    if (this.#header === undefined) return undefined
    const { Command: name, Seq: seq } = this.#header
    const command = this.#commands.get(name)
    const kind = command?.request
    const body = kind === undefined ? {} : this.#read((reader) => kind.read(reader))
    if (body === undefined) return undefined
    this.#header = undefined
    return { name, seq, command, body }
  }

  #read<T>(read: (reader: MsgpackReader) => T): T | undefined {
    const isComplete = this.#scanner.scan(this.#bytes, this.#length)
    const end = this.#scanner.at
    if (end - this.#offset > MAX_BYTES)
      throw new WireError('ERR_TOO_LARGE', `request exceeds the limit of ${MAX_BYTES} bytes`)
    if (!isComplete) return undefined
    const start = this.#offset
    this.#offset = end
    this.#scanner = new ObjectScanner(end)
    return read(this.#reader.reset(this.#bytes, start, end))
  }

  #compact(): void {
    this.#bytes.copyWithin(0, this.#offset, this.#length)
    this.#length -= this.#offset
    this.#offset = 0
    this.#scanner = new ObjectScanner(0)
  }
}
