import { BinaryWriter } from '@bufbuild/protobuf/wire'
import {
  writeBinaryField,
  writeBytesField,
  writeMessageField,
  writeTextField,
  writeVarintField,
} from 'hearsay-common/protobuf'
import type {
  Control,
  IdList,
  Prune,
  Rpc,
  PubSubMessage,
} from '../../../../packages/extras/src/gossipsub/protocol/messages.ts'
import { CONTROL, ID_LIST, IHAVE, MESSAGE, PEER_INFO, PRUNE, RPC, SUBSCRIPTION } from './rpc-fields.ts'

/** Encodes a GossipSub v1.2 RPC. Data that libp2p has no field for (hop counts, chokes) is omitted. */
export function encodeRpc(rpc: Rpc): Uint8Array {
  const writer = new BinaryWriter()
  for (const { isOn, topic } of rpc.subscriptions ?? []) {
    writeMessageField(writer, RPC.subscriptions, () => {
      writeVarintField(writer, SUBSCRIPTION.subscribe, isOn === undefined ? undefined : Number(isOn))
      writeTextField(writer, SUBSCRIPTION.topic, topic)
    })
  }
  for (const message of rpc.publish ?? []) writeMessageField(writer, RPC.messages, () => writeMessage(writer, message))
  const { control } = rpc
  if (control !== undefined) writeMessageField(writer, RPC.control, () => writeControl(writer, control))
  return writer.finish()
}

/** Encodes a single published message. For signing, pass it without its signature and key. */
export function encodeMessage(message: PubSubMessage): Uint8Array {
  const writer = new BinaryWriter()
  writeMessage(writer, message)
  return writer.finish()
}

function writeMessage(writer: BinaryWriter, message: PubSubMessage): void {
  writeBytesField(writer, MESSAGE.from, message.from)
  writeBytesField(writer, MESSAGE.data, message.data)
  writeBytesField(writer, MESSAGE.seqno, message.seqno)
  writeTextField(writer, MESSAGE.topic, message.topic)
  writeBytesField(writer, MESSAGE.signature, message.signature)
  writeBytesField(writer, MESSAGE.key, message.key)
}

function writeControl(writer: BinaryWriter, control: Control): void {
  for (const { topic, ids } of control.ihave ?? []) {
    writeMessageField(writer, CONTROL.ihave, () => {
      writeTextField(writer, IHAVE.topic, topic)
      for (const id of ids) writeBinaryField(writer, IHAVE.ids, id)
    })
  }
  for (const list of control.iwant ?? []) writeIds(writer, CONTROL.iwant, list)
  for (const { topic } of control.graft ?? []) {
    writeMessageField(writer, CONTROL.graft, () => writeTextField(writer, PRUNE.topic, topic))
  }
  for (const prune of control.prune ?? []) writeMessageField(writer, CONTROL.prune, () => writePrune(writer, prune))
  for (const list of control.dontWant ?? []) writeIds(writer, CONTROL.dontWant, list)
}

function writeIds(writer: BinaryWriter, field: number, { ids }: IdList): void {
  writeMessageField(writer, field, () => {
    for (const id of ids) writeBinaryField(writer, ID_LIST.ids, id)
  })
}

function writePrune(writer: BinaryWriter, { topic, peers, backoffS }: Prune): void {
  writeTextField(writer, PRUNE.topic, topic)
  for (const { id, record } of peers) {
    writeMessageField(writer, PRUNE.peers, () => {
      writeBytesField(writer, PEER_INFO.id, id)
      writeBytesField(writer, PEER_INFO.record, record)
    })
  }
  writeVarintField(writer, PRUNE.backoff, backoffS)
}
