import { listOf } from './containers.ts'
import { float } from './go-codecs.ts'
import { type Struct, struct } from './struct.ts'

/** A network coordinate. Distances are in seconds. */
export interface CoordinateBody {
  Vec: readonly number[]
  Error: number
  Adjustment: number
  Height: number
}

/** The codec for a network coordinate. */
export const COORDINATE: Struct<CoordinateBody> = struct<CoordinateBody>([
  ['Vec', listOf(float)],
  ['Error', float],
  ['Adjustment', float],
  ['Height', float],
])

/** Converts a coordinate to the field names that Serf and Consul use. */
export function coordinateBody(
  coordinate: { readonly [K in keyof CoordinateBody as Lowercase<K>]: CoordinateBody[K] },
): CoordinateBody {
  return { Vec: coordinate.vec, Error: coordinate.error, Adjustment: coordinate.adjustment, Height: coordinate.height }
}
