import { ObjectScanner } from '../../../hearsay/src/codec/msgpack/object-scanner.ts'
import { Reader } from '../../../hearsay/src/codec/msgpack/reader.ts'
import { WireError } from '../../../hearsay/src/codec/index.ts'
import { REQUEST_HEADER, type RequestHeader } from './bodies.ts'
import type { Command } from './command.ts'

/** More than any request takes: as much as over HTTP. */
const MAX_BYTES = 131_072

/** A request as a client has sent it. */
export interface RpcRequest {
  readonly name: string
  readonly seq: number
  /** Undefined if there is none of this name: nobody knows then where the next request begins. */
  readonly command: Command | undefined
  readonly body: object
}

/**
 * Reads the requests of one client. What has come of an unfinished one is kept, never more than one may have, and each
 * byte is looked at once, however slowly it comes.
 */
export class RequestReader {
  readonly #commands: ReadonlyMap<string, Command>
  readonly #reader = new Reader()
  #bytes = new Uint8Array(0)
  #length = 0
  /** Where the next value begins. */
  #at = 0
  #scanner = new ObjectScanner(0)
  #header: RequestHeader | undefined

  constructor(commands: ReadonlyMap<string, Command>) {
    this.#commands = commands
  }

  push(chunk: Uint8Array): void {
    if (this.#at > 0) this.#dropRead()
    const needed = this.#length + chunk.length
    if (needed > this.#bytes.length) {
      const wider = new Uint8Array(Math.max(needed, 2 * this.#length))
      wider.set(this.#bytes.subarray(0, this.#length))
      this.#bytes = wider
    }
    this.#bytes.set(chunk, this.#length)
    this.#length = needed
  }

  /** The next request, or undefined until it is complete. @throws WireError; nothing can be read on then */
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

  #read<T>(read: (reader: Reader) => T): T | undefined {
    const isComplete = this.#scanner.scan(this.#bytes, this.#length)
    const end = this.#scanner.at
    if (end - this.#at > MAX_BYTES) throw new WireError('ERR_TOO_LARGE', `a request of more than ${MAX_BYTES} bytes`)
    if (!isComplete) return undefined
    const start = this.#at
    this.#at = end
    this.#scanner = new ObjectScanner(end)
    return read(this.#reader.reset(this.#bytes, start, end))
  }

  #dropRead(): void {
    this.#bytes.copyWithin(0, this.#at, this.#length)
    this.#length -= this.#at
    this.#at = 0
    this.#scanner = new ObjectScanner(0)
  }
}
