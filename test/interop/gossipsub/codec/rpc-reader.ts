import { WireType } from '@bufbuild/protobuf/wire'
import { WireError } from 'hearsay-common'
import { ProtobufFields } from 'hearsay-common/protobuf'
import {
  type Control,
  type Graft,
  type IdList,
  type IHave,
  type PeerInfo,
  type Prune,
  PUBSUB_TAGS,
  type PubSubMessage,
  type Rpc,
  type Subscription,
} from '../../../../packages/extras/src/gossipsub/protocol/messages.ts'
import { CONTROL, ID_LIST, IHAVE, MESSAGE, PEER_INFO, PRUNE, RPC, SUBSCRIPTION } from './rpc-fields.ts'

/** Limits on one GossipSub RPC. */
export interface RpcLimits {
  /** The maximum size in bytes. Default 4 MiB, as in js-libp2p. */
  readonly maxBytes: number
  /**
   * The maximum total number of subscriptions, messages, control entries and ids. Default 65536, which is not from
   * libp2p; it allows 13 full IHAVE announcements.
   */
  readonly maxItems: number
}

/** The defaults of {@link RpcLimits}. */
export const RPC_LIMITS: RpcLimits = { maxBytes: 4 * 1024 * 1024, maxItems: 65_536 }

/**
 * Decodes a GossipSub v1.2 RPC, skipping unknown fields.
 * @throws WireError
 */
export function decodeRpc(bytes: Uint8Array, limits: RpcLimits = RPC_LIMITS): Rpc {
  if (bytes.length > limits.maxBytes) {
    throw new WireError(
      'ERR_TOO_LARGE',
      `message of ${bytes.length} bytes is too large: maxBytes is ${limits.maxBytes}`,
    )
  }
  const reader = new ProtobufFields(bytes, { items: limits.maxItems })
  const subscriptions: Subscription[] = []
  const publish: PubSubMessage[] = []
  let control: Lists | undefined
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (reader.wireType !== WireType.LengthDelimited) reader.skip()
    else if (field === RPC.subscriptions) subscriptions.push(readSubscription(reader.message()))
    else if (field === RPC.messages) publish.push(readMessage(reader.message()))
    else if (field === RPC.control) readControl(reader.message(), (control ??= emptyLists()))
    else reader.skip()
  }
  return {
    tag: PUBSUB_TAGS.rpc,
    ...(subscriptions.length > 0 && { subscriptions }),
    ...(publish.length > 0 && { publish }),
    ...(control !== undefined && { control: withoutEmpty(control) }),
  }
}

interface Lists {
  readonly ihave: IHave[]
  readonly iwant: IdList[]
  readonly graft: Graft[]
  readonly prune: Prune[]
  readonly dontWant: IdList[]
}

function emptyLists(): Lists {
  return { ihave: [], iwant: [], graft: [], prune: [], dontWant: [] }
}

function withoutEmpty({ ihave, iwant, graft, prune, dontWant }: Lists): Control {
  return {
    ...(ihave.length > 0 && { ihave }),
    ...(iwant.length > 0 && { iwant }),
    ...(graft.length > 0 && { graft }),
    ...(prune.length > 0 && { prune }),
    ...(dontWant.length > 0 && { dontWant }),
  }
}

function readSubscription(reader: ProtobufFields): Subscription {
  const read: { isOn?: boolean; topic?: string } = {}
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === SUBSCRIPTION.subscribe && reader.wireType === WireType.Varint) read.isOn = reader.varint() !== 0
    else if (field === SUBSCRIPTION.topic && reader.wireType === WireType.LengthDelimited) read.topic = reader.text()
    else reader.skip()
  }
  return read
}

function readMessage(reader: ProtobufFields): PubSubMessage {
  const read: { -readonly [K in keyof PubSubMessage]: PubSubMessage[K] } = {}
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (reader.wireType !== WireType.LengthDelimited) reader.skip()
    else if (field === MESSAGE.from) read.from = reader.bytes()
    else if (field === MESSAGE.data) read.data = reader.bytes()
    else if (field === MESSAGE.seqno) read.seqno = reader.bytes()
    else if (field === MESSAGE.topic) read.topic = reader.text()
    else if (field === MESSAGE.signature) read.signature = reader.bytes()
    else if (field === MESSAGE.key) read.key = reader.bytes()
    else reader.skip()
  }
  return read
}

/** Repeated control fields are merged, as protobuf specifies. */
function readControl(reader: ProtobufFields, into: Lists): void {
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (reader.wireType !== WireType.LengthDelimited) reader.skip()
    else if (field === CONTROL.ihave) into.ihave.push(readIHave(reader.message()))
    else if (field === CONTROL.iwant) into.iwant.push(readIds(reader.message()))
    else if (field === CONTROL.graft) into.graft.push(readGraft(reader.message()))
    else if (field === CONTROL.prune) into.prune.push(readPrune(reader.message()))
    else if (field === CONTROL.dontWant) into.dontWant.push(readIds(reader.message()))
    else reader.skip()
  }
}

function readIHave(reader: ProtobufFields): IHave {
  const read: { topic?: string; readonly ids: string[] } = { ids: [] }
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (reader.wireType !== WireType.LengthDelimited) reader.skip()
    else if (field === IHAVE.topic) read.topic = reader.text()
    else if (field === IHAVE.ids) readId(reader, read.ids)
    else reader.skip()
  }
  return read
}

function readIds(reader: ProtobufFields): IdList {
  const ids: string[] = []
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === ID_LIST.ids && reader.wireType === WireType.LengthDelimited) readId(reader, ids)
    else reader.skip()
  }
  return { ids }
}

function readId(reader: ProtobufFields, into: string[]): void {
  reader.count()
  into.push(reader.binary())
}

function readGraft(reader: ProtobufFields): Graft {
  const read: { topic?: string } = {}
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === PRUNE.topic && reader.wireType === WireType.LengthDelimited) read.topic = reader.text()
    else reader.skip()
  }
  return read
}

function readPrune(reader: ProtobufFields): Prune {
  const read: { topic?: string; readonly peers: PeerInfo[]; backoffS?: number } = { peers: [] }
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === PRUNE.backoff && reader.wireType === WireType.Varint) read.backoffS = reader.varint()
    else if (reader.wireType !== WireType.LengthDelimited) reader.skip()
    else if (field === PRUNE.topic) read.topic = reader.text()
    else if (field === PRUNE.peers) read.peers.push(readPeer(reader.message()))
    else reader.skip()
  }
  return read
}

function readPeer(reader: ProtobufFields): PeerInfo {
  const read: { id?: Uint8Array; record?: Uint8Array } = {}
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (reader.wireType !== WireType.LengthDelimited) reader.skip()
    else if (field === PEER_INFO.id) read.id = reader.bytes()
    else if (field === PEER_INFO.record) read.record = reader.bytes()
    else reader.skip()
  }
  return read
}
