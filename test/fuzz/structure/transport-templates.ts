import { PacketCodec } from '../../../packages/hearsay/src/codec/index.ts'
import { COMPOUND } from '../../../packages/hearsay/src/codec/frame/compound.ts'
import { WIRE_IDS } from '../../../packages/hearsay/src/codec/memberlist/message-ids.ts'
import { ENCRYPTED } from '../../../packages/hearsay/src/codec/stream/stream-reader.ts'
import type { PeerId } from '../../../packages/hearsay/src/core/env.ts'
import type { MemberView } from '../../../packages/hearsay/src/core/ports.ts'
import { envelope, type Protocol } from '../../../packages/hearsay/src/core/protocol.ts'
import type { NodeHost } from '../../../packages/hearsay/src/host/host.ts'
import { type Alive, type Ping, SWIM_TAGS } from '../../../packages/hearsay/src/membership/swim/messages.ts'
import { CONNECTION_MARKER, Connection } from '../../../packages/hearsay/src/transport/connection.ts'
import type { TransportContext } from '../../../packages/hearsay/src/transport/context.ts'
import { DropLog } from '../../../packages/hearsay/src/transport/drop-log.ts'
import { FRAME, queueOf } from '../../../packages/hearsay/src/transport/frames.ts'
import { Router, type RouterListener } from '../../../packages/hearsay/src/transport/router.ts'
import { IGNORE } from '../../support/network-tap.ts'
import { type Application, KEY } from './application.ts'
import { msgpackFields } from './msgpack-layout.ts'
import { NativeLayouts } from './native-layout.ts'
import { fixed, type NumericField, type Template, varint } from './numeric-fields.ts'

/** Opaque bytes, or a named number with its width in bytes. A number without a width is a varint. */
type Piece = Uint8Array | readonly [name: string, value: number, width?: number]

/** How long a connection of the fuzzer stays open, in milliseconds. */
const CONNECTION_MS = 100

/**
 * Returns the inputs that the transport itself decodes: the headers of datagrams and streams, the handshake, the hello
 * and each type of frame.
 * @param message - An encoded message of `protocol`, which the datagrams and the data frames carry.
 */
export function transportTemplates(
  { node }: Application,
  victim: Application,
  witness: Application,
  protocol: Protocol,
  message: Uint8Array,
): Template[] {
  const { membership, keyring } = node.context
  const host = node.context.host as NodeHost
  const { network } = host
  const to = membership.peerOf(victim.node.name) as PeerId
  const codec = new PacketCodec({ book: network.book, bindPort: () => network.port, compress: false })
  const { peer, meta, incarnation, versions } = membership.swim.layer.find(node.name) as MemberView
  const alive = codec.encode({ tag: SWIM_TAGS.alive, node: node.name, peer, meta, incarnation, versions } as Alive)
  const ping = codec.encode({ tag: SWIM_TAGS.ping, sequence: 1, node: victim.node.name } as Ping)
  const instanceOf = ({ instance }: { instance: string }): number => Number.parseInt(instance, 16)
  const queue = queueOf(envelope({ ...protocol, queueKey: () => 0, trafficClass: () => 'messages' }, { tag: 0 }))
  const hello = assemble([['expected', instanceOf(victim.node)], alive])
  const helloStart = hello.bytes.length - alive.length
  const shift = (field: NumericField): NumericField => ({
    ...field,
    start: field.start + helloStart,
    end: field.end + helloStart,
    within: field.within.map((length) => ({ ...length, field: shift(length.field) })),
  })
  hello.fields.push(...msgpackFields(alive, new NativeLayouts()).map(shift))

  const datagram = (bytes: Uint8Array): void => network.send(keyring?.encrypt(bytes, new Uint8Array(0)) ?? bytes, to)
  const socket = (bytes: Uint8Array): void => {
    const opened = network.connect(to, { ...IGNORE, onConnect: () => opened.write(bytes) })
    host.schedule(CONNECTION_MS, () => opened.destroy())
  }
  const drops = new DropLog(
    () => 0,
    () => {},
  )
  const context = {
    host,
    drops,
    counters: {},
    directory: { speaks: () => false },
    loop: { run() {} },
    timeoutMs: CONNECTION_MS,
    stallMs: CONNECTION_MS,
  } as unknown as TransportContext
  const router = new Router(context, {} as RouterListener)
  const connect = (greeting: Uint8Array, record: Uint8Array): Connection => {
    const onHello = (connection: Connection): void => {
      connection.state = 'open' // unlike open(), this keeps the deadline, which closes the connection
      connection.write(record)
    }
    const listener = { hello: () => greeting, onHello, onClose() {} }
    return new Connection(context, listener, { peer: to, key: KEY }, (next) => router.connect(to, next, undefined))
  }
  const connection = (record: Uint8Array): Connection => connect(hello.bytes, record)

  const native = (sender: Application['node']): Piece[] => [
    ['type', WIRE_IDS.native, 1],
    ['sender', instanceOf(sender), 6],
    ['receiver', instanceOf(victim.node), 6],
    ['counter', 1, 6],
    ['protocol', protocol.id],
    message,
  ]
  const data = (size: number): Piece[] => [
    ['type', FRAME.data],
    ['queue', queue],
    ['length', varint(size).length + message.length, 2],
    ['size', size],
    message,
  ]
  const inputs: Record<string, readonly [readonly Piece[], Template['routes']]> = {
    'native datagram': [native(node), { datagram }],
    'native datagram of another member': [native(witness.node), { datagram }],
    compound: [
      [['type', COMPOUND, 1], ['count', 2, 1], ['first', ping.length, 2], ['last', ping.length, 2], ping, ping],
      { datagram },
    ],
    'stream header': [[['type', ENCRYPTED, 1], ['length', 64, 4], new Uint8Array(64)], { socket }],
    handshake: [
      [['marker', CONNECTION_MARKER, 1], ['version', 2, 1], ['length', 49, 2], ['label', 0, 1], new Uint8Array(48)],
      { socket },
    ],
    'packet frame': [[['type', FRAME.packet], ['length', ping.length, 2], ping], { connection }],
    'data frame': [data(message.length), { connection }],
    'first fragment': [data(100_000), { connection }],
    'credit frame': [
      [
        ['type', FRAME.credit],
        ['queue', queue],
        ['bytes', 1000],
      ],
      { connection },
    ],
  }
  return [
    ...Object.entries(inputs).map(([name, [pieces, routes]]) => ({
      type: `transport.${name}`,
      ...assemble(pieces),
      routes,
    })),
    { type: 'transport.hello', ...hello, routes: { connection: (bytes) => connect(bytes, Uint8Array.of(FRAME.ping)) } },
  ]
}

function assemble(pieces: readonly Piece[]): { bytes: Uint8Array; fields: NumericField[] } {
  const bytes: number[] = []
  const fields: NumericField[] = []
  for (const piece of pieces) {
    if (piece instanceof Uint8Array) {
      bytes.push(...piece)
      continue
    }
    const [path, value, width] = piece
    const start = bytes.length
    bytes.push(...(width === undefined ? varint(value) : fixed(value, width)))
    fields.push({ path, encoding: width === undefined ? 'varint' : 'fixed', start, end: bytes.length, within: [] })
  }
  return { bytes: Uint8Array.from(bytes), fields }
}
