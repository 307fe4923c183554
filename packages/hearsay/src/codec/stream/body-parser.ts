import { WireError } from 'hearsay-common'
import { type GoCodec, MAX_ITEMS, MsgpackReader, ObjectScanner } from 'hearsay-common/msgpack'
import type { Message } from '../../core/message.ts'
import { type MemberRecord, type PushPull, type PushPullReply, SWIM_TAGS } from '../../membership/swim/messages.ts'
import {
  PUSH_PULL_HEADER,
  PUSH_PULL_NODE,
  type PushPullHeader,
  type PushPullNode,
  USER_HEADER,
} from '../memberlist/bodies.ts'
import { type MessageReader, withCluster } from '../memberlist/message-reader.ts'
import type { StreamBuffer } from './stream-buffer.ts'

/** The maximum size of one msgpack value, in bytes. It is far larger than any legitimate header or member row. */
const MAX_OBJECT = 1_048_576

/** Reads msgpack values from a stream as their bytes arrive. */
class ValueReader {
  readonly #source: StreamBuffer
  readonly #reader = new MsgpackReader()
  #scanner: ObjectScanner | undefined

  constructor(source: StreamBuffer) {
    this.#source = source
  }

  /**
   * Returns the next value, or `undefined` if it is not complete yet.
   * @throws WireError if the value is malformed or larger than `limit` bytes
   */
  read<T extends object>(codec: GoCodec<T>, limit: number = MAX_OBJECT): T | undefined {
    return this.readWith((reader) => codec.read(reader), limit)
  }

  /** Like {@link read}, but decodes with a function instead of a codec. */
  readWith<T>(read: (reader: MsgpackReader) => T, limit: number = MAX_OBJECT): T | undefined {
    const source = this.#source
    this.#scanner ??= new ObjectScanner(source.at)
    const isComplete = this.#scanner.scan(source.bytes, source.length)
    if (this.#scanner.at - source.at > limit)
      throw new WireError('ERR_TOO_LARGE', `value exceeds the limit of ${limit} bytes`)
    if (!isComplete) return undefined
    const start = source.at
    source.at = this.#scanner.at
    this.#scanner = undefined
    return read(this.#reader.reset(source.bytes, start, source.at))
  }
}

/** The size limit, in bytes, of a user state, a user message or a compressed message. */
export const MAX_USER_BYTES = 20_971_520

/** An incremental parser for one stream message. */
export interface BodyParser {
  /**
   * Parses the available bytes and returns the message once it is complete.
   * @throws WireError
   */
  advance(): Message | undefined
}

/** Parses a message that consists of a single struct. */
export class StructParser implements BodyParser {
  readonly #next: ValueReader
  readonly #read: (reader: MsgpackReader) => Message
  readonly #limit: number | undefined

  constructor(source: StreamBuffer, read: (reader: MsgpackReader) => Message, limit?: number) {
    this.#next = new ValueReader(source)
    this.#read = read
    this.#limit = limit
  }

  advance(): Message | undefined {
    return this.#next.readWith(this.#read, this.#limit)
  }
}

/** Parses a user message: a header with a length, followed by that many bytes. */
export class UserParser implements BodyParser {
  readonly #source: StreamBuffer
  readonly #messages: MessageReader
  readonly #next: ValueReader
  #length: number | undefined

  constructor(source: StreamBuffer, messages: MessageReader) {
    this.#source = source
    this.#messages = messages
    this.#next = new ValueReader(source)
  }

  advance(): Message | undefined {
    this.#length ??= this.#readLength()
    if (this.#length === undefined || this.#source.available < this.#length) return undefined
    return this.#messages.readUser(this.#source.take(this.#length))
  }

  #readLength(): number | undefined {
    const header = this.#next.read(USER_HEADER)
    return header === undefined ? undefined : checkCount(header.UserMsgLen, MAX_USER_BYTES, 'bytes of a user message')
  }
}

/** Parses a push/pull: a header, the member rows and the user state. */
export class PushPullParser implements BodyParser {
  readonly #source: StreamBuffer
  readonly #messages: MessageReader
  readonly #tag: PushPull['tag'] | PushPullReply['tag']
  readonly #next: ValueReader
  readonly #nodes: PushPullNode[] = []
  #header: PushPullHeader | undefined
  #nodesLeft = 0

  /** @param isReply - Whether this is the response to a push/pull that this node sent. */
  constructor(source: StreamBuffer, messages: MessageReader, isReply: boolean) {
    this.#source = source
    this.#messages = messages
    this.#tag = isReply ? SWIM_TAGS.pushPullReply : SWIM_TAGS.pushPull
    this.#next = new ValueReader(source)
  }

  advance(): Message | undefined {
    this.#header ??= this.#readHeader()
    const header = this.#header
    if (header === undefined || !this.#readNodes()) return undefined
    if (this.#source.available < header.UserStateLen) return undefined
    const state = this.#messages.readState(this.#source.take(header.UserStateLen))
    const table = withCluster({ tag: this.#tag, join: header.Join, members: this.#members(), state }, header.Cluster)
    const { Waiting: waiting, ClusterID: clusterId, Requester: requester, Responder: responder } = header
    const given = Object.entries({ waiting, clusterId, requester, responder }).filter(([, value]) => value !== 0)
    return { ...table, ...Object.fromEntries(given) }
  }

  #readHeader(): PushPullHeader | undefined {
    const header = this.#next.read(PUSH_PULL_HEADER)
    if (header === undefined) return undefined
    this.#nodesLeft = checkCount(header.Nodes, MAX_ITEMS, 'members')
    checkCount(header.UserStateLen, MAX_USER_BYTES, 'bytes of user state')
    return header
  }

  /** Reads the rows that have arrived. Returns whether the last row has been read. */
  #readNodes(): boolean {
    while (this.#nodesLeft > 0) {
      const node = this.#next.read(PUSH_PULL_NODE)
      if (node === undefined) return false
      this.#nodesLeft--
      if (this.#messages.isUsable(node)) this.#nodes.push(node)
    }
    return true
  }

  #members(): readonly MemberRecord[] {
    return this.#messages.addresses.translateAll(this.#nodes, (node) => this.#messages.toRecord(node))
  }
}

function checkCount(count: number, limit: number, label: string): number {
  if (count < 0) throw new WireError('ERR_MALFORMED', `invalid count: ${count} ${label}`)
  if (count > limit) throw new WireError('ERR_TOO_LARGE', `${count} ${label} exceeds the limit of ${limit}`)
  return count
}
