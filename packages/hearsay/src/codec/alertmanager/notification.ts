import type { Timestamp } from '../../protocols/membership/alertmanager/state-entry.ts'
import { type ProtobufReader, WIRE } from '../protobuf/protobuf-reader.ts'
import { readMeshEntry } from './mesh-entry.ts'
import { NEVER, readTimestamp } from './timestamp.ts'

/** What an Alertmanager has notified of one group of alerts, as gossip has it. */
export interface NotificationRecord {
  /** The route and the labels by which the alerts are grouped. */
  readonly groupKey: string
  /** "name/integration/index". */
  readonly receiver: string
  readonly notifiedAt: Timestamp
  /** How many alerts it told of as firing. */
  readonly firing: number
  readonly resolved: number
  /** From when on nobody keeps it. */
  readonly expiresAt: Timestamp
}

type Draft = { -readonly [K in keyof NotificationRecord]: NotificationRecord[K] }

/** Messages within one entry: it has five. */
const MAX_ITEMS = 100

/** Reads a MeshEntry; fields that are not known are passed over. @throws WireError */
export function readNotification(wire: Uint8Array): NotificationRecord {
  const draft: Draft = {
    groupKey: '',
    receiver: '//0',
    notifiedAt: NEVER,
    firing: 0,
    resolved: 0,
    expiresAt: NEVER,
  }
  draft.expiresAt = readMeshEntry(wire, MAX_ITEMS, (reader) => readInto(draft, reader))
  return draft
}

function readInto(draft: Draft, reader: ProtobufReader): void {
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 6) draft.firing += countNumbers(reader)
    else if (field === 7) draft.resolved += countNumbers(reader)
    else if (reader.wireType !== WIRE.bytes) reader.skip()
    else if (field === 1) draft.groupKey = reader.text()
    else if (field === 2) draft.receiver = readReceiver(reader.message())
    else if (field === 5) draft.notifiedAt = readTimestamp(reader.message())
    else reader.skip()
  }
}

/** Repeated numbers stand in one field, packed, or in one field each. */
function countNumbers(reader: ProtobufReader): number {
  if (reader.wireType !== WIRE.bytes) {
    reader.skip()
    return 1
  }
  let count = 0
  for (const byte of reader.bytes()) if (byte < 0x80) count++
  return count
}

function readReceiver(reader: ProtobufReader): string {
  let [group, integration, index] = ['', '', 0]
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1 && reader.wireType === WIRE.bytes) group = reader.text()
    else if (field === 2 && reader.wireType === WIRE.bytes) integration = reader.text()
    else if (field === 3 && reader.wireType === WIRE.varint) index = reader.varint()
    else reader.skip()
  }
  return `${group}/${integration}/${index}`
}
