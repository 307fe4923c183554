import { decodeCoordinate, encodeCoordinate } from '../../packages/hearsay/src/codec/serf/coordinates.ts'
import { type Coordinate, distance } from '../../packages/hearsay/src/membership/coordinates/coordinate.ts'
import { LatencyFilter } from '../../packages/hearsay/src/membership/coordinates/coordinates.ts'
import { Vivaldi } from '../../packages/hearsay/src/membership/coordinates/vivaldi.ts'
import { readVectors } from './read-vectors.ts'
import { bytesOf, toHex, type Tree } from './vector-files.ts'

/** The result of comparing with Serf's coordinates. */
export interface CoordinateOutcome {
  readonly checked: number
  /** The largest deviation of any value produced by the update rule, in seconds. */
  readonly maxError: number
  readonly failures: readonly string[]
}

/** Serf multiplies and adds in a different order, which changes results by far less than a nanosecond. */
const TOLERANCE = 1e-12

/** Checks the coordinate and the distance to the measured peer after every recorded update. */
export function checkCoordinates(): CoordinateOutcome {
  const { start, steps } = readVectors<CoordinateVectors>('memberlist/vivaldi.json')
  const vivaldi = new Vivaldi(() => 0, toCoordinate(start))
  const filter = new LatencyFilter()
  const failures: string[] = []
  let maxError = 0
  for (const [i, step] of steps.entries()) {
    const other = toCoordinate(step.other)
    vivaldi.update(other, filter.filter(step.node, step.rttNs / 1e9))
    const deviation = maxDeviation(vivaldi.coordinate, toCoordinate(step.after))
    maxError = Math.max(maxError, deviation)
    if (!(deviation <= TOLERANCE)) failures.push(`step ${i}: off by ${deviation}`)
    const nanoseconds = Math.round(distance(vivaldi.coordinate, other) * 1e9)
    if (nanoseconds !== step.distanceToOtherNs) {
      failures.push(`step ${i}: the distance is ${nanoseconds} ns, expected ${step.distanceToOtherNs}`)
    }
  }
  return { checked: 2 * steps.length, maxError, failures }
}

/** Checks that the coordinates in recorded Serf acks decode correctly and re-encode to the same bytes. */
export function checkCoordinateBytes(): Omit<CoordinateOutcome, 'maxError'> {
  const acks = readVectors<Tree[]>('memberlist/captured-serf-plain.json').flatMap(acksIn)
  const failures = acks.flatMap(({ body, serfCoordinate }) => {
    const payload = bytesOf(body.Payload)
    const coordinate = decodeCoordinate(payload)
    const isSame = maxDeviation(coordinate, toCoordinate(serfCoordinate)) === 0
    return isSame && toHex(encodeCoordinate(coordinate)) === toHex(payload) ? [] : [`${toHex(payload)} does not match`]
  })
  return { checked: acks.length, failures }
}

/** Returns the acks that carry a coordinate, at any depth in a packet. */
function acksIn(tree: unknown): CoordinateAck[] {
  if (typeof tree !== 'object' || tree === null) return []
  if ('serfCoordinate' in tree) return [tree as CoordinateAck]
  return Object.values(tree).flatMap(acksIn)
}

function maxDeviation(a: Coordinate, b: Coordinate): number {
  const [ours, theirs] = [a, b].map(({ vec, ...rest }) => [...vec, rest.height, rest.adjustment, rest.error])
  return Math.max(...(ours ?? []).map((value, i) => Math.abs(value - (theirs?.[i] ?? Number.NaN))))
}

function toCoordinate({ Vec, Error, Adjustment, Height }: CoordinateTree): Coordinate {
  return { vec: Vec, error: Error, adjustment: Adjustment, height: Height }
}

interface CoordinateTree {
  readonly Vec: readonly number[]
  readonly Error: number
  readonly Adjustment: number
  readonly Height: number
}

interface CoordinateAck {
  readonly body: { readonly Payload: unknown }
  readonly serfCoordinate: CoordinateTree
}

interface CoordinateVectors {
  readonly start: CoordinateTree
  readonly steps: readonly {
    readonly node: string
    readonly other: CoordinateTree
    readonly rttNs: number
    readonly after: CoordinateTree
    readonly distanceToOtherNs: number
  }[]
}
