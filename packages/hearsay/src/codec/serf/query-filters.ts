import type { QueryFilter } from '../../protocols/membership/serf/messages.ts'
import { list } from '../msgpack/containers.ts'
import { text } from '../msgpack/kinds.ts'
import { Reader } from '../msgpack/reader.ts'
import { encodeValue, struct, type Struct } from '../msgpack/struct.ts'
import { WireError } from '../wire-error.ts'

/** The first byte of a filter. */
const FILTER_IDS = { nodes: 0, tag: 1 } as const

const NODES = list(text)

interface TagFilterBody {
  Tag: string
  Expr: string
}

const TAG: Struct<TagFilterBody> = struct<TagFilterBody>([
  ['Tag', text],
  ['Expr', text],
])

/** A filter as bytes. @throws RangeError for one that is unknown */
export function encodeFilter(filter: QueryFilter): Uint8Array {
  if (filter.kind === 'nodes') return Uint8Array.of(FILTER_IDS.nodes, ...encodeValue(NODES, filter.nodes))
  if (filter.kind === 'unknown') throw new RangeError('a filter that is not known cannot be written')
  return Uint8Array.of(FILTER_IDS.tag, ...encodeValue(TAG, { Tag: filter.tag, Expr: filter.expression }))
}

/** What a filter says; what cannot be read is unknown: the query goes on to others, who may understand it. */
export function decodeFilter(bytes: Uint8Array): QueryFilter {
  try {
    const reader = new Reader().reset(bytes, Math.min(1, bytes.length))
    if (bytes[0] === FILTER_IDS.nodes) return { kind: 'nodes', nodes: NODES.read(reader) }
    if (bytes[0] !== FILTER_IDS.tag) return { kind: 'unknown' }
    const { Tag: tag, Expr: expression } = TAG.read(reader)
    return { kind: 'tag', tag, expression }
  } catch (error) {
    if (error instanceof WireError) return { kind: 'unknown' }
    throw error
  }
}
