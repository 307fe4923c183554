import type { EventEmitter } from 'events'
import { HearsayError } from 'hearsay-common'
import { type Frame, MAX_MESSAGE_BYTES, serialize } from './messages.ts'

const ACK = 3
/** The number of bytes to reserve for a message's header and for each frame's size field. */
const OVERHEAD_BYTES = { header: 1024, frame: 10 }

/** A socket.io packet. */
export interface Packet {
  readonly type: number
  readonly data: unknown[]
  readonly id?: number
  readonly nsp?: string
}

/** The parts of socket.io's `Socket` that the adapter uses. */
export interface Socket extends EventEmitter {
  readonly id: string
  readonly handshake: { readonly sessionStore?: unknown }
  readonly rooms: ReadonlySet<string>
  readonly data: unknown
  readonly acks?: Partial<Map<number, unknown>>
  /** The client's connection, which its sockets in all namespaces share. */
  readonly conn: { close(): void }
  _onclose?(reason: string): void
}

/** The parts of socket.io's `Namespace` that the adapter uses. */
export interface Namespace extends EventEmitter {
  readonly name: string
  readonly adapter?: unknown
  readonly sockets: ReadonlyMap<string, Socket>
  readonly server: {
    close(): unknown
    engine?: { close(): void }
    readonly encoder: { encode(packet: Packet): unknown[] }
    readonly _parser: { readonly Decoder: new (options: object) => Decoder }
    readonly _opts?: { readonly connectionStateRecovery?: unknown }
  }
}

interface Decoder {
  on(event: 'decoded', listener: (packet: Packet) => void): void
  add(frame: Frame): void
}

/** An event that is already encoded for the clients. Its `data` is decoded on demand. */
export class EncodedEvent implements Packet {
  static readonly TYPE = 2
  readonly type: number = EncodedEvent.TYPE
  readonly frames: Frame[]
  readonly #decode: () => unknown[]
  #data: unknown[] | undefined

  constructor(frames: Frame[], decode: () => unknown[]) {
    this.frames = frames
    this.#decode = decode
  }

  get data(): unknown[] {
    return (this.#data ??= this.#decode())
  }
}

/**
 * Encodes packets with the server's own socket.io parser, so that remote clients receive exactly the same values as
 * local clients.
 */
export class PacketCodec {
  readonly #nsp: Namespace

  /** @throws {HearsayError} `ERR_UNSUPPORTED` if the server lacks the private fields that hold its parser. */
  constructor(nsp: Namespace) {
    const { encoder, _parser: parser }: Partial<Namespace['server']> = nsp.server
    if (typeof encoder?.encode !== 'function' || typeof parser?.Decoder !== 'function') {
      const message =
        'the parser of this version of socket.io cannot be found: upgrade hearsay, or install socket.io@4.8'
      throw new HearsayError('ERR_UNSUPPORTED', message)
    }
    this.#nsp = nsp
  }

  /** Implements the `encode` method of socket.io's `Encoder`. */
  encode(packet: Packet): unknown[] {
    return packet instanceof EncodedEvent ? packet.frames : this.#nsp.server.encoder.encode(packet)
  }

  /** @throws {HearsayError} `ERR_NOT_PLAIN` */
  toFrames(packet: Packet): Frame[] {
    return serialize(() => this.encode({ ...packet, nsp: this.#nsp.name }).map(toFrame))
  }

  /** Encodes `value` as the data of a packet. @throws {HearsayError} `ERR_NOT_PLAIN` or `ERR_TOO_LARGE` */
  encodeValue(value: unknown): Frame[] {
    const frames = this.toFrames({ type: ACK, id: 0, data: value === undefined ? [] : [value] })
    const bytes = frames.reduce(
      (sum, frame) => sum + Buffer.byteLength(frame) + OVERHEAD_BYTES.frame,
      OVERHEAD_BYTES.header,
    )
    if (bytes > MAX_MESSAGE_BYTES)
      throw new HearsayError('ERR_TOO_LARGE', `a value of ${bytes} bytes exceeds the limit of 16 MiB: split the data`)
    if (frames.length > 1) serialize(() => this.decode(frames)) // a client's data can imitate an attachment
    return frames
  }

  /** Returns the data of each packet. Throws if a packet is malformed. */
  decode(frames: readonly Frame[]): unknown[][] {
    const decoder = new this.#nsp.server['_parser'].Decoder({ maxAttachments: frames.length })
    const packets: unknown[][] = []
    decoder.on('decoded', ({ data }) => packets.push([...data]))
    for (const frame of frames) decoder.add(frame)
    return packets
  }
}

function toFrame(piece: unknown): Frame {
  if (typeof piece === 'string') return piece
  if (ArrayBuffer.isView(piece)) return Buffer.from(piece.buffer, piece.byteOffset, piece.byteLength)
  return Buffer.from(piece as ArrayBuffer) // throws for a Blob, which a server cannot send to its own clients either
}
