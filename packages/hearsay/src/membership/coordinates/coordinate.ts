/**
 * A Vivaldi network coordinate. The distance between two coordinates is an estimate of the round-trip time. Lengths are
 * in seconds, as on the wire.
 */
export interface Coordinate {
  /** The position. */
  readonly vec: readonly number[]
  /** The latency of the node's access link. This latency is added to every distance. */
  readonly height: number
  /** A correction based on the average error of recent measurements. */
  readonly adjustment: number
  /** The relative error of the coordinate's estimates, from 0 to 1.5. A value of 1.5 means no confidence. */
  readonly error: number
}

/**
 * The number of dimensions of a coordinate. All nodes must use the same number, and Serf uses 8. Accuracy stops
 * improving at 7 dimensions (Ledlie, Gardner and Seltzer, section 5).
 */
export const DIMENSIONS = 8
/** The maximum value of a coordinate's `error`. A new coordinate starts with this value. */
export const ERROR_MAX = 1.5
/**
 * The minimum height, in seconds. Each height adjustment is proportional to the two nodes' heights, so heights of zero
 * would never grow.
 */
export const HEIGHT_MIN = 1e-5
/** The largest plausible value of a coordinate's component, in seconds. */
const MAX_COMPONENT_S = 1000

/** Returns the initial coordinate of a node. */
export function origin(dimensions: number = DIMENSIONS): Coordinate {
  return { vec: Array.from({ length: dimensions }, () => 0), height: HEIGHT_MIN, adjustment: 0, error: ERROR_MAX }
}

/** Returns whether a coordinate is usable. Coordinates come from the network and must be validated. */
export function isValidCoordinate(
  { vec, height, adjustment, error }: Coordinate,
  dimensions: number = DIMENSIONS,
): boolean {
  const isInRange = (seconds: number): boolean => Math.abs(seconds) <= MAX_COMPONENT_S // false for NaN
  const isBounded = vec.length === dimensions && vec.every(isInRange) && [height, adjustment].every(isInRange)
  return isBounded && height >= 0 && error >= 0 && error <= ERROR_MAX
}

/**
 * Returns the estimated round-trip time between two nodes, in seconds, truncated to nanoseconds as in Serf.
 *
 * @example
 * const [here, there] = [node.coordinate(), node.coordinate('db-1')]
 * if (here && there) console.log(distance(here, there))
 */
export function distance(a: Coordinate, b: Coordinate): number {
  const raw = rawDistance(a, b)
  const adjusted = raw + a.adjustment + b.adjustment
  const nanoseconds = Math.trunc((adjusted > 0 ? adjusted : raw) * 1e9)
  return Math.trunc(nanoseconds / 1e9) + (nanoseconds % 1e9) / 1e9
}

/** Returns the distance without the adjustment terms. */
export function rawDistance(a: Coordinate, b: Coordinate): number {
  return euclideanDistance(a.vec, b.vec) + a.height + b.height
}

/** Returns the Euclidean distance between two positions. */
export function euclideanDistance(a: readonly number[], b: readonly number[]): number {
  let sum = 0
  for (let i = 0; i < a.length; i++) {
    const delta = (a[i] as number) - (b[i] as number)
    sum += delta * delta
  }
  return Math.sqrt(sum)
}
