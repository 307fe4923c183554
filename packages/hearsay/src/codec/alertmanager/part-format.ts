import type { PartFormat, StateEntry, StatePart } from '../../protocols/membership/alertmanager/state-entry.ts'
import { ProtobufReader, WIRE } from '../protobuf/protobuf-reader.ts'
import { ProtobufWriter } from '../protobuf/protobuf-writer.ts'
import { WireError } from '../wire-error.ts'
import { readNotification } from './notification.ts'
import { readSilence } from './silence.ts'

/** The keys under which Alertmanagers keep what they have in common. */
export const PART_KEYS = { notifications: 'nfl', silences: 'sil' } as const

const PART = { key: 1, data: 2 } as const
const STATE = { parts: 1 } as const
/** Parts of one state, and entries of one part; an exchange has room for no more than 20 MiB. Our choice. */
const MAX_PARTS = 1024
const MAX_ENTRIES = 262_144

type EntryReader = (wire: Uint8Array) => StateEntry

/** What the entries of a key are ordered by: as Alertmanager's own merge has it. */
const ENTRY_READERS: ReadonlyMap<string, EntryReader> = new Map<string, EntryReader>([
  [
    PART_KEYS.notifications,
    (wire) => {
      const { groupKey, receiver, notifiedAt, expiresAt } = readNotification(wire)
      return { id: `${groupKey}:${receiver}`, updatedAt: notifiedAt, expiresAt, wire }
    },
  ],
  [
    PART_KEYS.silences,
    (wire) => {
      const { id, updatedAt, expiresAt } = readSilence(wire)
      return { id, updatedAt, expiresAt, wire }
    },
  ],
])

/**
 * Alertmanager's protobufs (cluster.proto, nflog.proto, silence.proto): a part is a key and bytes; under the keys that
 * are known the bytes are messages in a row, each behind its length.
 */
export const ALERTMANAGER_PARTS: PartFormat = {
  readPart(bytes, onUnreadable) {
    const part = unlessUnreadable(() => readPart(new ProtobufReader(bytes, { items: 0 })), onUnreadable)
    return part === undefined ? [] : [part]
  },
  writePart(part) {
    const writer = new ProtobufWriter()
    writePart(writer, part)
    return writer.finish()
  },
  readState(bytes, onUnreadable) {
    const parts: StatePart[] = []
    const reader = new ProtobufReader(bytes, { items: MAX_PARTS })
    unlessUnreadable(() => {
      for (let field = reader.next(); field !== 0; field = reader.next()) {
        if (field !== STATE.parts || reader.wireType !== WIRE.bytes) reader.skip()
        else {
          const inner = reader.message()
          const part = unlessUnreadable(() => readPart(inner), onUnreadable)
          if (part !== undefined) parts.push(part)
        }
      }
    }, onUnreadable)
    return parts
  },
  writeState(parts) {
    const writer = new ProtobufWriter()
    for (const part of parts) writer.messageField(STATE.parts, () => writePart(writer, part))
    return writer.finish()
  },
}

/** The data of a part that has these entries: messages in a row, each behind its length. */
export function dataOf(entries: readonly StateEntry[]): Uint8Array {
  const writer = new ProtobufWriter()
  for (const { wire } of entries) writer.bytes(wire)
  return writer.finish()
}

function readPart(reader: ProtobufReader): StatePart {
  let [key, data] = ['', new Uint8Array(0)]
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (reader.wireType !== WIRE.bytes) reader.skip()
    else if (field === PART.key) key = reader.text()
    else if (field === PART.data) data = new Uint8Array(reader.bytes())
    else reader.skip()
  }
  const readEntry = ENTRY_READERS.get(key)
  return readEntry === undefined ? { key, data } : { key, entries: readEntries(data, readEntry) }
}

function readEntries(data: Uint8Array, readEntry: EntryReader): StateEntry[] {
  const entries: StateEntry[] = []
  const reader = new ProtobufReader(data, { items: MAX_ENTRIES })
  while (!reader.isAtEnd) {
    reader.count()
    entries.push(readEntry(reader.bytes()))
  }
  return entries
}

/** What is empty is left out, as Go has it. */
function writePart(writer: ProtobufWriter, part: StatePart): void {
  const data = 'data' in part ? part.data : dataOf(part.entries)
  writer.textField(PART.key, part.key === '' ? undefined : part.key)
  writer.bytesField(PART.data, data.length === 0 ? undefined : data)
}

function unlessUnreadable<T>(read: () => T, onUnreadable: (reason: string) => void): T | undefined {
  try {
    return read()
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    onUnreadable(error.message)
    return undefined
  }
}
