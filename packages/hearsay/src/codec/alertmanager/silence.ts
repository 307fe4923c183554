import type { Timestamp } from '../../protocols/membership/alertmanager/state-entry.ts'
import { type ProtobufReader, WIRE } from '../protobuf/protobuf-reader.ts'
import { readMeshEntry } from './mesh-entry.ts'
import { NEVER, readTimestamp } from './timestamp.ts'

/** How a matcher compares; those with a tilde by an expression. */
export type MatcherOperator = '=' | '=~' | '!=' | '!~'

/** Which alerts a silence is for: those whose label fits. */
export interface SilenceMatcher {
  readonly name: string
  readonly operator: MatcherOperator
  readonly value: string
}

/** A silence as gossip has it. */
export interface SilenceRecord {
  readonly id: string
  readonly matchers: readonly SilenceMatcher[]
  readonly startsAt: Timestamp
  readonly endsAt: Timestamp
  readonly updatedAt: Timestamp
  readonly createdBy: string
  readonly comment: string
  /** From when on nobody keeps it. */
  readonly expiresAt: Timestamp
}

type Draft = { -readonly [K in keyof SilenceRecord]: SilenceRecord[K] } & { matchers: SilenceMatcher[] }

/** Alertmanager's numbers. */
const OPERATORS: readonly MatcherOperator[] = ['=', '=~', '!=', '!~']
/** Messages within one silence; nobody writes so many matchers. */
const MAX_ITEMS = 10_000

/** Reads a MeshSilence; fields that are not known are passed over. @throws WireError */
export function readSilence(wire: Uint8Array): SilenceRecord {
  const moments = { startsAt: NEVER, endsAt: NEVER, updatedAt: NEVER, expiresAt: NEVER }
  const draft: Draft = { id: '', matchers: [], createdBy: '', comment: '', ...moments }
  draft.expiresAt = readMeshEntry(wire, MAX_ITEMS, (reader) => readInto(draft, reader))
  return draft
}

function readInto(draft: Draft, reader: ProtobufReader): void {
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (reader.wireType !== WIRE.bytes) reader.skip()
    else if (field === 1) draft.id = reader.text()
    else if (field === 2) draft.matchers.push(readMatcher(reader.message()))
    else if (field === 3) draft.startsAt = readTimestamp(reader.message())
    else if (field === 4) draft.endsAt = readTimestamp(reader.message())
    else if (field === 5) draft.updatedAt = readTimestamp(reader.message())
    else if (field === 8) draft.createdBy = reader.text()
    else if (field === 9) draft.comment = reader.text()
    else reader.skip()
  }
}

function readMatcher(reader: ProtobufReader): SilenceMatcher {
  let [operator, name, value]: [MatcherOperator, string, string] = ['=', '', '']
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1 && reader.wireType === WIRE.varint) operator = OPERATORS[reader.varint()] ?? operator
    else if (field === 2 && reader.wireType === WIRE.bytes) name = reader.text()
    else if (field === 3 && reader.wireType === WIRE.bytes) value = reader.text()
    else reader.skip()
  }
  return { name, operator, value }
}
