import { hash } from 'node:crypto'
import type { Beacon } from './scenario.ts'

const SKETCH_EPOCH_S = 900
const TRIALS = 100_000
/** The privacy estimate ignores outputs that occurred fewer than this many times. */
const MIN_SAMPLES = 8000

/**
 * Returns a phone's identifier: a hash of the user id, the time and a salt. Other phones need
 * the salt to match identifiers.
 */
export function sketchIdentifier(person: number, atS: number): string {
  return hash('sha256', `salt user-${person} ${Math.floor(atS / SKETCH_EPOCH_S)}`)
}

/**
 * Guesses each user's identifiers by brute force. For each epoch that has a beacon, it hashes every user id together
 * with that epoch.
 */
export function guessSketchIdentifiers(people: number, beacons: readonly Beacon[]): string[][] {
  const epochs = [...new Set(beacons.map(({ atS }) => atS - (atS % SKETCH_EPOCH_S)))]
  return Array.from({ length: people }, (_, person) => epochs.map((atS) => sketchIdentifier(person, atS)))
}

/**
 * Simulates an eavesdropper who links beacons into tracks. Two beacons are linked if they have the same identifier, or
 * if their identifiers are in the same group. Returns the beacons in tracks longer than 15 minutes, and the duration of
 * the longest track.
 */
export function link(beacons: readonly Beacon[], groups: readonly string[][]): { linked: Beacon[]; longestS: number } {
  const owners = new Map(groups.flatMap((group, owner) => group.map((identifier) => [identifier, owner] as const)))
  const trackOf = ({ identifier }: Beacon): number | string => owners.get(identifier) ?? identifier
  const inOrder = beacons.toSorted((x, y) => x.atS - y.atS)
  const lastS = new Map(inOrder.map((beacon) => [trackOf(beacon), beacon.atS]))
  const firstS = new Map(inOrder.reverse().map((beacon) => [trackOf(beacon), beacon.atS]))
  const lengthOf = (beacon: Beacon): number => (lastS.get(trackOf(beacon)) ?? 0) - (firstS.get(trackOf(beacon)) ?? 0)
  const linked = beacons.filter((beacon) => lengthOf(beacon) > SKETCH_EPOCH_S)
  return { linked, longestS: beacons.reduce((longest, beacon) => Math.max(longest, lengthOf(beacon)), 0) }
}

/** Estimates the privacy loss ε of `release`, by comparing its output frequencies for the counts 10 and 11. */
export function observedEpsilon(release: (count: number) => number): number {
  const frequencies = new Map<number, [number, number]>()
  for (let trial = 0; trial < 2 * TRIALS; trial++) {
    const output = release(10 + (trial % 2))
    const [x, y] = frequencies.get(output) ?? [0, 0]
    frequencies.set(output, trial % 2 === 0 ? [x + 1, y] : [x, y + 1])
  }
  const common = [...frequencies.values()].filter(([x, y]) => x + y >= MIN_SAMPLES)
  return Math.max(...common.map(([x, y]) => Math.abs(Math.log((x + 1) / (y + 1)))))
}
