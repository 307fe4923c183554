import { MsgpackWriter, NO_BYTES, type Sink } from 'hearsay-common/msgpack'
import type { Address } from '../../core/address-book.ts'
import type { Message } from '../../core/message.ts'
import { SERF_TAGS, type SerfMessage } from '../../membership/serf/messages.ts'
import {
  type Alive,
  type Dead,
  type IndirectPing,
  MEMBER_STATES,
  type MemberRecord,
  type Ping,
  type PushPull,
  type PushPullReply,
  type StreamPing,
  type Suspect,
  SWIM_TAGS,
  type SwimMessage,
} from '../../membership/swim/messages.ts'
import {
  writeJoin,
  writeLeave,
  writeQuery,
  writeQueryResponse,
  writeRelay,
  writeSerfState,
  writeUserEvent,
} from '../serf/from-message.ts'
import type { Addresses } from './addresses.ts'
import {
  ACCUSATION,
  SUSPECT,
  ACK,
  ALIVE,
  ERR,
  INDIRECT_PING,
  NACK,
  PING,
  PUSH_PULL_HEADER,
  PUSH_PULL_NODE,
  USER_HEADER,
} from './bodies.ts'
import { WIRE_IDS } from './message-ids.ts'
import { versionBytes } from './versions.ts'

/** Encodes messages as memberlist's structs, producing the same bytes as Go. */
export class MessageWriter {
  readonly #addresses: Addresses
  /** A temporary buffer for length-prefixed content. The content is encoded here first, to learn its length. */
  readonly #inner = new MsgpackWriter()

  constructor(addresses: Addresses) {
    this.#addresses = addresses
  }

  /**
   * Writes one datagram message, including its type byte.
   * @throws RangeError if the message is not allowed in a datagram, or has values that would crash a peer
   */
  writeDatagram(sink: Sink, message: Message): void {
    const known = message as SwimMessage | SerfMessage
    switch (known.tag) {
      case SWIM_TAGS.ping:
        return this.#ping(sink, known)
      case SWIM_TAGS.indirectPing:
        return this.#indirectPing(sink, known)
      case SWIM_TAGS.ack:
        sink.byte(WIRE_IDS.ack)
        return ACK.write(sink, { SeqNo: known.sequence, Payload: known.payload })
      case SWIM_TAGS.nack:
        sink.byte(WIRE_IDS.nack)
        return NACK.write(sink, { SeqNo: known.sequence, Cluster: known.cluster ?? '' })
      case SWIM_TAGS.suspect:
        return writeSuspect(sink, known)
      case SWIM_TAGS.dead:
        return writeDead(sink, known)
      case SWIM_TAGS.alive:
        return this.#alive(sink, known)
      default:
        sink.byte(WIRE_IDS.user)
        if (!writeUserPayload(sink, known, this.#addresses)) throw misplaced(message, 'datagram')
    }
  }

  /**
   * Writes one stream message, including its type byte.
   * @throws RangeError if the message is not allowed on a stream, or has values that would crash a peer
   */
  writeStream(writer: MsgpackWriter, message: Message): void {
    const known = message as SwimMessage | SerfMessage
    switch (known.tag) {
      case SWIM_TAGS.streamPing:
        return this.#ping(writer, known)
      case SWIM_TAGS.streamAck:
        writer.byte(WIRE_IDS.ack)
        return ACK.write(writer, { SeqNo: known.sequence, Payload: NO_BYTES })
      case SWIM_TAGS.refusal:
        writer.byte(WIRE_IDS.err)
        return ERR.write(writer, { Error: known.reason })
      case SWIM_TAGS.pushPull:
      case SWIM_TAGS.pushPullReply:
        return this.#pushPull(writer, known)
      default:
        this.#inner.truncate(0)
        if (!writeUserPayload(this.#inner, known, this.#addresses)) throw misplaced(message, 'stream')
        writer.byte(WIRE_IDS.user)
        USER_HEADER.write(writer, { UserMsgLen: this.#inner.length })
        writer.raw(this.#inner.view())
    }
  }

  #ping(sink: Sink, message: Ping | StreamPing): void {
    const { ip, port } = this.#sourceOf(message)
    sink.byte(WIRE_IDS.ping)
    PING.write(sink, {
      SeqNo: message.sequence,
      Node: message.node,
      SourceAddr: ip,
      SourcePort: port,
      SourceNode: message.sourceNode ?? '',
      Cluster: message.cluster ?? '',
    })
  }

  #indirectPing(sink: Sink, message: IndirectPing): void {
    const target = this.#addresses.addressOf(message.target)
    const { ip, port } = this.#sourceOf(message)
    sink.byte(WIRE_IDS.indirectPing)
    INDIRECT_PING.write(sink, {
      SeqNo: message.sequence,
      Target: target.ip,
      Port: target.port,
      Node: message.node,
      Nack: message.nack,
      SourceAddr: ip,
      SourcePort: port,
      SourceNode: message.sourceNode ?? '',
    })
  }

  #sourceOf({ source }: Pick<Ping, 'source'>): Pick<Address, 'ip' | 'port'> {
    return source === undefined ? NO_ADDRESS : this.#addresses.addressOf(source)
  }

  #alive(sink: Sink, message: Alive): void {
    const { ip, port } = this.#addresses.addressOf(message.peer)
    sink.byte(WIRE_IDS.alive)
    ALIVE.write(sink, {
      Incarnation: message.incarnation,
      Node: message.node,
      Addr: ip,
      Port: port,
      Meta: message.meta,
      Vsn: versionBytes(message.versions),
    })
  }

  #pushPull(writer: MsgpackWriter, message: PushPull | PushPullReply): void {
    this.#inner.truncate(0)
    if (message.state !== undefined) writeState(this.#inner, message.state)
    writer.byte(WIRE_IDS.pushPull)
    PUSH_PULL_HEADER.write(writer, {
      Nodes: message.members.length,
      UserStateLen: this.#inner.length,
      Join: message.join,
      Waiting: message.waiting ?? 0,
      ClusterID: message.clusterId ?? 0,
      Requester: message.requester ?? 0,
      Responder: message.responder ?? 0,
      Cluster: message.cluster ?? '',
    })
    for (const member of message.members) this.#member(writer, member)
    writer.raw(this.#inner.view())
  }

  #member(writer: MsgpackWriter, member: MemberRecord): void {
    const { ip, port } = this.#addresses.addressOf(member.peer)
    PUSH_PULL_NODE.write(writer, {
      Name: member.node,
      Addr: ip,
      Port: port,
      Meta: member.meta,
      Incarnation: member.incarnation,
      State: MEMBER_STATES.indexOf(member.state),
      Vsn: versionBytes(member.versions),
    })
  }
}

/** An empty address, which is omitted on the wire. */
const NO_ADDRESS = { ip: NO_BYTES, port: 0 }

function writeSuspect(sink: Sink, { incarnation, node, from, refused = false }: Suspect): void {
  sink.byte(WIRE_IDS.suspect)
  SUSPECT.write(sink, { Incarnation: incarnation, Node: node, From: from, Refused: refused })
}

function writeDead(sink: Sink, { incarnation, node, from }: Dead): void {
  sink.byte(WIRE_IDS.dead)
  ACCUSATION.write(sink, { Incarnation: incarnation, Node: node, From: from })
}

/** Writes the payload of a user message (type 8). Returns `false` if the message is not a user message. */
function writeUserPayload(sink: Sink, message: SwimMessage | SerfMessage, addresses: Addresses): boolean {
  switch (message.tag) {
    case SWIM_TAGS.userData:
      sink.raw(message.payload)
      return true
    case SERF_TAGS.query:
      if (message.wire === undefined) writeQuery(sink, message, addresses)
      else sink.raw(message.wire)
      return true
    case SERF_TAGS.queryResponse:
      writeQueryResponse(sink, message)
      return true
    case SERF_TAGS.relay:
      writeRelay(sink, message, addresses)
      return true
    case SERF_TAGS.joinIntent:
      if (message.wire === undefined) writeJoin(sink, message)
      else sink.raw(message.wire)
      return true
    case SERF_TAGS.leaveIntent:
      if (message.wire === undefined) writeLeave(sink, message)
      else sink.raw(message.wire)
      return true
    case SERF_TAGS.userEvent:
      if (message.wire === undefined) writeUserEvent(sink, message)
      else sink.raw(message.wire)
      return true
    default:
      return false
  }
}

function writeState(writer: MsgpackWriter, message: Message): void {
  const state = message as SwimMessage | SerfMessage
  if (state.tag === SERF_TAGS.state) writeSerfState(writer, state)
  else if (state.tag === SWIM_TAGS.foreignState) writer.raw(state.payload)
  else throw new RangeError(`message ${message.tag} is not application state`)
}

function misplaced(message: Message, channel: string): RangeError {
  return new RangeError(`message ${message.tag} is not allowed in a ${channel}`)
}
