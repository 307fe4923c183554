import { decodeCoordinate, encodeCoordinate } from '../../packages/hearsay/src/codec/serf/coordinates.ts'
import { type Coordinate, distance } from '../../packages/hearsay/src/protocols/membership/coordinates/coordinate.ts'
import { LatencyFilter } from '../../packages/hearsay/src/protocols/membership/coordinates/latency-filter.ts'
import { Vivaldi } from '../../packages/hearsay/src/protocols/membership/coordinates/vivaldi.ts'
import { readVectors } from './read-vectors.ts'
import { bytesOf, toHex, type Tree } from './vector-files.ts'

/** What came of comparing with Serf's own coordinates. */
export interface CoordinateOutcome {
  readonly checked: number
  /** The greatest difference of any number that the update rule has given, in seconds. */
  readonly worst: number
  readonly failures: readonly string[]
}

/** Serf multiplies and adds in another order; what that changes is far below a nanosecond. */
const TOLERANCE = 1e-12

/** Every step of the update rule: where the node is then, and how far from whom it has measured. */
export function checkCoordinates(): CoordinateOutcome {
  const { start, steps } = readVectors<CoordinateVectors>('memberlist/vivaldi.json')
  const vivaldi = new Vivaldi(() => 0, toCoordinate(start))
  const filter = new LatencyFilter()
  const failures: string[] = []
  let worst = 0
  for (const [i, step] of steps.entries()) {
    const other = toCoordinate(step.other)
    vivaldi.update(other, filter.filter(step.node, step.rttNs / 1e9))
    const off = farthest(vivaldi.coordinate, toCoordinate(step.after))
    worst = Math.max(worst, off)
    if (!(off <= TOLERANCE)) failures.push(`step ${i}: off by ${off}`)
    const nanoseconds = Math.round(distance(vivaldi.coordinate, other) * 1e9)
    if (nanoseconds !== step.distanceToOtherNs) {
      failures.push(`step ${i}: ${nanoseconds} ns to the other one, not ${step.distanceToOtherNs}`)
    }
  }
  return { checked: 2 * steps.length, worst, failures }
}

/** The coordinates that Serf agents were recorded to send in acks. */
export function checkCoordinateBytes(): Omit<CoordinateOutcome, 'worst'> {
  const acks = readVectors<Tree[]>('memberlist/captured-serf-plain.json').flatMap(acksIn)
  const failures = acks.flatMap(({ body, serfCoordinate }) => {
    const payload = bytesOf(body.Payload)
    const coordinate = decodeCoordinate(payload)
    const isSame = farthest(coordinate, toCoordinate(serfCoordinate)) === 0
    return isSame && toHex(encodeCoordinate(coordinate)) === toHex(payload) ? [] : [`${toHex(payload)} is another one`]
  })
  return { checked: acks.length, failures }
}

/** Acks with a coordinate, however deep in a packet. */
function acksIn(tree: unknown): CoordinateAck[] {
  if (typeof tree !== 'object' || tree === null) return []
  if ('serfCoordinate' in tree) return [tree as CoordinateAck]
  return Object.values(tree).flatMap(acksIn)
}

function farthest(a: Coordinate, b: Coordinate): number {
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
