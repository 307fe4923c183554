/**
 * Where a node is in a space in which distances are round trips. All of it in seconds, as on the wire: a position, how
 * far the node's access link lifts it above the others, what the last measurements say was missing on average.
 */
export interface Coordinate {
  readonly vec: readonly number[]
  readonly height: number
  readonly adjustment: number
  /** How far off estimates are, as a share of them: 1.5 knows nothing. */
  readonly error: number
}

/** Beyond 7 more dimensions gain nothing (Ledlie, Gardner, Seltzer, section 5); Serf has 8, and all must have the same. */
export const DIMENSIONS = 8
/** Of a node that has not measured anything, and the greatest ever. */
export const ERROR_MAX = 1.5
/** Every height is at least this, in seconds: a node on the ground could never be lifted. */
export const HEIGHT_MIN = 1e-5
/** Round trips of more than 10 s do not count, so nobody can honestly get as far as this, in seconds. */
const FARTHEST = 1000

/** Where every node begins. */
export function origin(dimensions: number = DIMENSIONS): Coordinate {
  return { vec: Array.from({ length: dimensions }, () => 0), height: HEIGHT_MIN, adjustment: 0, error: ERROR_MAX }
}

/** Whether estimates can be made with it: coordinates come from the network. */
export function isSound({ vec, height, adjustment, error }: Coordinate, dimensions: number = DIMENSIONS): boolean {
  const isNear = (seconds: number): boolean => Math.abs(seconds) <= FARTHEST // false for NaN
  return vec.length === dimensions && vec.every(isNear) && [height, adjustment, error].every(isNear) && error >= 0
}

/** The estimated round trip between two nodes, in seconds; whole nanoseconds, as Serf's are. */
export function distance(a: Coordinate, b: Coordinate): number {
  const raw = rawDistance(a, b)
  const adjusted = raw + a.adjustment + b.adjustment
  const nanoseconds = Math.trunc((adjusted > 0 ? adjusted : raw) * 1e9)
  return Math.trunc(nanoseconds / 1e9) + (nanoseconds % 1e9) / 1e9
}

/** The same without what was measured lately. */
export function rawDistance(a: Coordinate, b: Coordinate): number {
  return apart(a.vec, b.vec) + a.height + b.height
}

/** How far two positions are from one another. */
export function apart(a: readonly number[], b: readonly number[]): number {
  let sum = 0
  for (let i = 0; i < a.length; i++) {
    const way = (a[i] as number) - (b[i] as number)
    sum += way * way
  }
  return Math.sqrt(sum)
}
