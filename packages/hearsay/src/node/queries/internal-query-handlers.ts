import { decodeUtf8 } from '../../base/utf8.ts'
import { encodeNameHolder } from '../../codec/index.ts'
import { DIAGNOSTIC_RESPONDERS, type DiagnosticContext } from '../diagnosis/responders.ts'
import { KEY_QUERY_HANDLERS } from '../keys/key-query-handlers.ts'

/** The node state that the internal query handlers need. */
export type InternalQueryContext = DiagnosticContext

/** The query that asks each member which address owns a name. */
export const CONFLICT_QUERY = '_serf_conflict'

/**
 * Handlers for the internal queries of Serf and hearsay, by query name. A handler returns `undefined` to send no
 * response, and never rejects. `_serf_ping` has no handler because it only needs an ack.
 */
export const INTERNAL_QUERY_HANDLERS: Readonly<Record<string, InternalQueryHandler>> = {
  [CONFLICT_QUERY]: handleConflict,
  ...KEY_QUERY_HANDLERS,
  ...DIAGNOSTIC_RESPONDERS,
}

/** @param maxBytes - The maximum size of the response. */
type InternalQueryHandler = (
  context: InternalQueryContext,
  payload: Uint8Array,
  maxBytes: number,
) => Uint8Array | undefined | Promise<Uint8Array>

/** Responds with the address this node has on record for a name. A node does not vote on its own name. */
function handleConflict(
  { node, runtime: { book } }: InternalQueryContext,
  payload: Uint8Array,
): Uint8Array | undefined {
  const name = decodeUtf8(payload)
  if (name === node.name) return undefined
  const member = node.member(name)
  const peer = member && book.internText(member.host, member.port)
  if (member === undefined || peer === undefined) return encodeNameHolder(undefined)
  const { port, tags, versions } = member
  const status = member.status === 'suspect' ? 'alive' : member.status
  return encodeNameHolder({ name, ip: book.addressOf(peer).ip, port, tags, versions, status })
}
