import { ProtobufReader, WIRE } from '../protobuf/protobuf-reader.ts'
import { ProtobufWriter } from '../protobuf/protobuf-writer.ts'
import { WireError } from '../wire-error.ts'

/** What goes over Alertmanager's TLS transport: a packet, or the word that a stream of memberlist follows. */
export interface TransportUnit {
  readonly kind: 'stream' | 'packet'
  /** Where the sender listens, "host:port". */
  readonly from: string
  readonly message: Uint8Array
}

/** The length before each unit: uint32, the lowest byte first. */
export const UNIT_HEADER_BYTES = 4
const VERSION = 'v0.1.0'
const FIELDS = { version: 1, kind: 2, from: 3, message: 4 } as const
const KINDS = ['stream', 'packet'] as const

/** A unit as it is sent, its length included. */
export function encodeUnit({ kind, from, message }: TransportUnit): Uint8Array {
  const writer = new ProtobufWriter()
  writer.textField(FIELDS.version, VERSION)
  writer.varintField(FIELDS.kind, kind === 'stream' ? undefined : KINDS.indexOf(kind))
  writer.textField(FIELDS.from, from === '' ? undefined : from)
  writer.bytesField(FIELDS.message, message.length === 0 ? undefined : message)
  const body = writer.finish()
  const unit = new Uint8Array(UNIT_HEADER_BYTES + body.length)
  new DataView(unit.buffer).setUint32(0, body.length, true)
  unit.set(body, UNIT_HEADER_BYTES)
  return unit
}

/** Reads a unit without its length. @throws WireError */
export function decodeUnit(bytes: Uint8Array): TransportUnit {
  let [version, kind, from, message] = ['', 0, '', new Uint8Array(0)]
  const reader = new ProtobufReader(bytes, { items: 0 })
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === FIELDS.kind && reader.wireType === WIRE.varint) kind = reader.varint()
    else if (reader.wireType !== WIRE.bytes) reader.skip()
    else if (field === FIELDS.version) version = reader.text()
    else if (field === FIELDS.from) from = reader.text()
    else if (field === FIELDS.message) message = new Uint8Array(reader.bytes())
    else reader.skip()
  }
  const known = KINDS[kind]
  if (version !== VERSION) throw new WireError('ERR_BAD_STREAM', `a transport of version "${version}", not ${VERSION}`)
  if (known === undefined) throw new WireError('ERR_BAD_STREAM', `there is no unit of kind ${kind}`)
  return { kind: known, from, message }
}
