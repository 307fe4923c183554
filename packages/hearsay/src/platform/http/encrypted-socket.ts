import { Socket } from 'node:net'
import type { RecordCipher } from '../../host/host.ts'

/** The most plaintext in one record. Its length field has 16 bits, and also counts a tag of 16 bytes. */
const MAX_PLAIN_BYTES = 0xff_ff - 16
const LENGTH_BYTES = 2
/** The properties that describe the TCP connection. Frameworks read the client's address from them. */
const TCP_PROPERTIES = [
  ...['remoteAddress', 'remoteFamily', 'remotePort', 'localAddress', 'localFamily', 'localPort'],
  ...['bytesWritten', 'pending', 'timeout'],
]

type Callback = (error?: Error | null) => void

/** The unencrypted reply that a dialer expects before the first record. */
export interface Greeting {
  /** The text that the reply starts with. It is followed by a length and a handshake message. */
  readonly head: string
  /** Completes the handshake. Throws if the message is not authentic. */
  readonly accept: (message: Buffer) => RecordCipher
}

/**
 * A socket that sends its bytes over a TCP socket as encrypted records. An empty record marks the end of the stream. If
 * the TCP socket ends without one, this socket closes without an `end` event, so that a cut cannot pass for the end.
 */
export class EncryptedSocket extends Socket {
  readonly #tcp: Socket
  #cipher: RecordCipher | undefined
  /** The bytes that have arrived, but do not yet complete the next field. */
  readonly #chunks: Buffer[] = []
  #chunkBytes = 0
  #next: Field
  #plainBytesRead = 0
  #input: 'open' | 'ended' | 'cut' = 'open'

  /** @param start - An acceptor passes its cipher. A dialer passes a greeting, and must wait for `connect` to write. */
  constructor(tcp: Socket, start: RecordCipher | Greeting) {
    super({ allowHalfOpen: !('head' in start) })
    this.#tcp = tcp
    for (const name of TCP_PROPERTIES) Object.defineProperty(this, name, { get: () => Reflect.get(tcp, name) })
    Object.defineProperty(this, 'bytesRead', { get: () => this.#plainBytesRead })
    if (!('head' in start)) this.#cipher = start
    this.#next = 'head' in start ? this.#greeting(start) : this.#withLength((record) => this.#onRecord(start, record))
    tcp.allowHalfOpen = true
    tcp.on('data', (chunk: Buffer) => this.#onData(chunk))
    tcp.on('end', () => this.#onCut())
    // After an orderly close of both directions, the buffered bytes can still be read.
    tcp.on('close', () => (tcp.readableEnded && tcp.writableFinished) || this.destroy())
    tcp.on('error', (error) => this.destroy(error))
    tcp.on('timeout', () => this.emit('timeout'))
  }

  /** The TCP socket that carries the records. */
  get tcp(): Socket {
    return this.#tcp
  }

  override read(size?: number): unknown {
    const chunk: unknown = super.read(size)
    if (this.#input === 'cut' && this.readableLength === 0) this.destroy()
    return chunk
  }

  override _read(): void {
    this.#tcp.resume()
  }

  override _write(chunk: Buffer | string, encoding: BufferEncoding, callback: Callback): void {
    this['_writev']([{ chunk, encoding }], callback)
  }

  override _writev(chunks: { chunk: Buffer | string; encoding: BufferEncoding }[], callback: Callback): void {
    const parts = chunks.map(({ chunk, encoding }) =>
      typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk,
    )
    const plain = parts.length === 1 ? (parts[0] as Buffer) : Buffer.concat(parts)
    if (plain.length === 0) return callback()
    this.#tcp.cork()
    for (let at = 0; at < plain.length; at += MAX_PLAIN_BYTES) {
      const end = at + MAX_PLAIN_BYTES
      this.#tcp.write(this.#encrypt(plain.subarray(at, end)), end >= plain.length ? callback : undefined)
    }
    this.#tcp.uncork()
  }

  override _final(callback: Callback): void {
    this.#tcp.end(this.#encrypt(new Uint8Array(0)), () => callback())
  }

  override _destroy(error: Error | null, callback: Callback): void {
    // Node.js ends its own error responses, such as 431, by destroying the socket. Plain TCP reports that as an end.
    const isIntact = this.#cipher !== undefined && this.#input !== 'cut' && this.#tcp.writableLength === 0
    if (isIntact && this.#tcp.writable) this.#tcp.write(this.#encrypt(new Uint8Array(0)))
    this.#tcp.destroy()
    super['_destroy'](error, callback)
  }

  override setTimeout(ms: number, listener?: () => void): this {
    this.#tcp.setTimeout(ms)
    if (listener === undefined) return this
    return ms === 0 ? this.off('timeout', listener) : this.once('timeout', listener)
  }

  override setKeepAlive(...args: unknown[]): this {
    this.#tcp.setKeepAlive(...(args as Parameters<Socket['setKeepAlive']>))
    return this
  }

  override resetAndDestroy(): this {
    this.#tcp.resetAndDestroy()
    return this.destroy()
  }

  override ref(): this {
    this.#tcp.ref()
    return this
  }

  override unref(): this {
    this.#tcp.unref()
    return this
  }

  #encrypt(plain: Uint8Array): Buffer {
    return withLength((this.#cipher as RecordCipher).encrypt(plain))
  }

  #greeting({ head, accept }: Greeting): Field {
    const onMessage = (message: Buffer): void => {
      let cipher: RecordCipher
      try {
        cipher = accept(message)
      } catch (error) {
        return void this.destroy(error as Error)
      }
      this.#cipher = cipher
      this.#next = this.#withLength((record) => this.#onRecord(cipher, record))
      this.emit('connect')
    }
    const handle = (field: Buffer): void => {
      if (field.toString('latin1') === head) this.#next = this.#withLength(onMessage)
      else this.destroy(new Error(`the reply to CONNECT starts with ${JSON.stringify(field.toString('latin1'))}`))
    }
    return { bytes: head.length, handle }
  }

  /** Returns a field that is a length. It passes that many bytes to `handle`, and then repeats. */
  #withLength(handle: (body: Buffer) => void): Field {
    const onBody = (body: Buffer): void => {
      this.#next = length
      handle(body)
    }
    const length: Field = {
      bytes: LENGTH_BYTES,
      handle: (field) => void (this.#next = { bytes: field.readUInt16BE(), handle: onBody }),
    }
    return length
  }

  #onData(chunk: Buffer): void {
    let rest = chunk
    while (this.#input === 'open' && !this.destroyed) {
      const missing = this.#next.bytes - this.#chunkBytes
      if (rest.length < missing) {
        if (rest.length > 0) this.#chunks.push(rest)
        this.#chunkBytes += rest.length
        return
      }
      const last = rest.subarray(0, missing)
      rest = rest.subarray(missing)
      this.#chunkBytes = 0
      this.#next.handle(this.#chunks.length === 0 ? last : Buffer.concat([...this.#chunks.splice(0), last]))
    }
  }

  #onRecord(cipher: RecordCipher, record: Buffer): void {
    const plain = cipher.decrypt(record)
    if (plain === undefined) {
      this.#input = 'cut'
      return void this.destroy(new Error('an encrypted record is not authentic'))
    }
    this.#plainBytesRead += plain.length
    if (plain.length === 0) {
      this.#input = 'ended'
      this.push(null)
    } else if (!this.push(plain)) this.#tcp.pause()
  }

  #onCut(): void {
    if (this.#input !== 'open') return
    this.#input = 'cut'
    if (this.readableLength === 0) this.destroy()
  }
}

/** The next bytes that the socket expects, and their handler. */
interface Field {
  readonly bytes: number
  readonly handle: (field: Buffer) => void
}

/** Joins the parts of a record or a handshake message, after their total length. */
export function withLength(parts: readonly Uint8Array[]): Buffer {
  const bytes = Buffer.concat([new Uint8Array(LENGTH_BYTES), ...parts])
  bytes.writeUInt16BE(bytes.length - LENGTH_BYTES)
  return bytes
}
