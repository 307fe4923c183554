import type { ByteReader, ByteWriter } from 'hearsay-common'

/** The stored format has the index of a class, so add new ones at the end. README.md has a table of the classes. */
export const ENTRY_CLASSES = [
  'own',
  'cache',
  'count',
  'session',
  'emptySession',
  'credential',
  'guard',
  'logout',
  'cleared',
  'deleted',
] as const
/** What an entry is. It decides whether a full map evicts the entry, what its deletion leaves, and what a restore does. */
export type EntryClass = (typeof ENTRY_CLASSES)[number]

/** The longest key of another database that an {@link ImportMark} can have, in UTF-16 code units. */
export const MAX_IMPORTED_KEY_LENGTH = 4096
const IMPORT_STATES = ['imported', 'renewed', 'changed'] as const
/** The optional parts of an encoded label, as bits. */
const PARTS = { generation: 1, isRestored: 2, imported: 4, all: 7 } as const

/** Ties an entry to a key of another database, so that any later import can update or delete the entry. */
export interface ImportMark {
  /** Identifies the database. */
  readonly source: number
  /** The key as that database names it. */
  readonly key: string
  /** When the key expires there, as of the last import: in milliseconds since the Unix epoch, or `Infinity`. */
  readonly expiresAt: number
  /** What the application has done since the import: nothing, only a session's renewal, or a write or a deletion. */
  readonly state: (typeof IMPORT_STATES)[number]
}

/** What the writer of an entry has said about it. A label never changes, so most entries share a few objects. */
export interface Label {
  readonly class: EntryClass
  /** Tells apart the sessions that have had the same key. It is 0 for the first of them, and for all other classes. */
  readonly generation: number
  /** Whether a restore has written the value. */
  readonly isRestored: boolean
  readonly imported: ImportMark | undefined
}

const SHARED = new Map(ENTRY_CLASSES.map((name) => [name, [false, true].map((flag) => create(name, 0, flag))]))

/** Returns a label. */
export function labelOf(entryClass: EntryClass, generation = 0, isRestored = false, imported?: ImportMark): Label {
  const isCommon = generation === 0 && imported === undefined
  return isCommon
    ? (SHARED.get(entryClass)?.[Number(isRestored)] as Label)
    : create(entryClass, generation, isRestored, imported)
}

/** Returns the label of an entry that the application writes in place of one with the label `before`. */
export function labelAfter(before: Label | undefined, entryClass: EntryClass, generation = 0): Label {
  const mark = before?.imported
  return labelOf(entryClass, generation, false, mark && { ...mark, state: 'changed' })
}

/** Returns whether entries of a class record a removal, and have no value. */
export function isTombstone(entryClass: EntryClass): boolean {
  return entryClass === 'deleted' || endsSession(entryClass)
}

/** Returns whether a class is that of a tombstone which keeps a running request from saving its session again. */
export function endsSession(entryClass: EntryClass | undefined): boolean {
  return entryClass === 'logout' || entryClass === 'cleared'
}

/** Returns whether a class is that of a session which a full map can evict. */
export function isSession(entryClass: EntryClass | undefined): boolean {
  return entryClass === 'session' || entryClass === 'emptySession'
}

/** Returns whether an earlier value of such an entry could let a user in again. Its deletion is therefore recorded. */
export function grantsAccess(entryClass: EntryClass | undefined): boolean {
  return isSession(entryClass) || entryClass === 'credential' || entryClass === 'guard'
}

/** The inverse of {@link readClass}. */
export function writeClass(into: ByteWriter, entryClass: EntryClass): void {
  into.integer(ENTRY_CLASSES.indexOf(entryClass))
}

/** @throws {DecodeError} */
export function readClass(from: ByteReader): EntryClass {
  return ENTRY_CLASSES[from.integer('a class', 0, ENTRY_CLASSES.length - 1)] as EntryClass
}

/** The inverse of {@link readLabel}. */
export function writeLabel(into: ByteWriter, label: Label): void {
  const { generation, isRestored, imported } = label
  writeClass(into, label.class)
  into.integer(
    (generation > 0 ? PARTS.generation : 0) | (isRestored ? PARTS.isRestored : 0) | (imported ? PARTS.imported : 0),
  )
  if (generation > 0) into.integer(generation)
  if (imported === undefined) return
  into.integer(imported.source)
  into.text(imported.key)
  into.double(imported.expiresAt)
  into.integer(IMPORT_STATES.indexOf(imported.state))
}

/** @throws {DecodeError} */
export function readLabel(from: ByteReader): Label {
  const entryClass = readClass(from)
  const parts = from.integer('the parts of a label', 0, PARTS.all)
  const generation = parts & PARTS.generation ? from.integer('a generation') : 0
  const imported = parts & PARTS.imported ? readMark(from) : undefined
  return labelOf(entryClass, generation, (parts & PARTS.isRestored) !== 0, imported)
}

function readMark(from: ByteReader): ImportMark {
  const source = from.integer('a source')
  const key = from.text('an imported key')
  if (key.length > MAX_IMPORTED_KEY_LENGTH) from.fail('an imported key is too long')
  const expiresAt = from.double('a time')
  const state = IMPORT_STATES[from.integer('a state', 0, IMPORT_STATES.length - 1)] as ImportMark['state']
  return { source, key, expiresAt, state }
}

function create(entryClass: EntryClass, generation: number, isRestored: boolean, imported?: ImportMark): Label {
  return { class: entryClass, generation, isRestored, imported }
}
