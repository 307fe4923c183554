import { decodeUtf8 } from '../../base/utf8.ts'
import { encodeNameHolder } from '../../codec/index.ts'
import { OWN_ANSWERS, type Self } from '../diagnosis/answers.ts'
import { KEY_ANSWERS } from '../keys/key-answers.ts'

/** What queries are answered from that are not for applications. */
export type Knowledge = Self

/** Asks each member who has a name. */
export const CONFLICT = '_serf_conflict'

/**
 * What a node answers to Serf's own queries and to hearsay's, by name; undefined is no answer, and no promise rejects.
 * Nothing stands here for `_serf_ping`: that it has come is all that it asks.
 */
export const INTERNAL_ANSWERS: Readonly<Record<string, InternalAnswer>> = {
  [CONFLICT]: answerConflict,
  ...KEY_ANSWERS,
  ...OWN_ANSWERS,
}

/** @param room bytes that the answer may have */
type InternalAnswer = (
  known: Knowledge,
  payload: Uint8Array,
  room: number,
) => Uint8Array | undefined | Promise<Uint8Array>

/** Who has a name, as this node sees it; a node says nothing about itself. */
function answerConflict({ node, runtime: { book } }: Knowledge, payload: Uint8Array): Uint8Array | undefined {
  const name = decodeUtf8(payload)
  if (name === node.name) return undefined
  const member = node.member(name)
  const peer = member && book.internText(member.host, member.port)
  if (member === undefined || peer === undefined) return encodeNameHolder(undefined)
  const { port, tags, versions } = member
  const status = member.status === 'suspect' ? 'alive' : member.status
  return encodeNameHolder({ name, ip: book.addressOf(peer).ip, port, tags, versions, status })
}
