import { WireError } from 'hearsay-common'
import { encodeValue, listOf, MsgpackReader, type Struct, struct, text } from 'hearsay-common/msgpack'
import type { QueryFilter } from '../../membership/serf/messages.ts'

/** The type byte that starts each kind of query filter. */
const FILTER_IDS = { nodes: 0, tag: 1 } as const

const NODES = listOf(text)

interface TagFilterBody {
  Tag: string
  Expr: string
}

const TAG: Struct<TagFilterBody> = struct<TagFilterBody>([
  ['Tag', text],
  ['Expr', text],
])

/**
 * Encodes a query filter.
 * @throws RangeError for a filter of kind `'unknown'`
 */
export function encodeFilter(filter: QueryFilter): Uint8Array {
  if (filter.kind === 'nodes') return Uint8Array.of(FILTER_IDS.nodes, ...encodeValue(NODES, filter.nodes))
  if (filter.kind === 'unknown') throw new RangeError('cannot encode a filter of unknown kind')
  return Uint8Array.of(FILTER_IDS.tag, ...encodeValue(TAG, { Tag: filter.tag, Expr: filter.expression }))
}

/**
 * Decodes a query filter. A malformed or unrecognized filter gets the kind `'unknown'`, so that the query can still be
 * forwarded.
 */
export function decodeFilter(bytes: Uint8Array): QueryFilter {
  try {
    const reader = new MsgpackReader().reset(bytes, Math.min(1, bytes.length))
    if (bytes[0] === FILTER_IDS.nodes) return { kind: 'nodes', nodes: NODES.read(reader) }
    if (bytes[0] !== FILTER_IDS.tag) return { kind: 'unknown' }
    const { Tag: tag, Expr: expression } = TAG.read(reader)
    return { kind: 'tag', tag, expression }
  } catch (error) {
    if (error instanceof WireError) return { kind: 'unknown' }
    throw error
  }
}
