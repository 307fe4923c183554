import type { Coordinate } from 'hearsay'
import { randomInt } from 'hearsay-common'
import { distance, origin, Vivaldi } from 'hearsay/unstable'
import type { RttMatrix } from './topologies.ts'

const CYCLES = 1000

/**
 * Runs Vivaldi and returns the coordinates. In each cycle every node measures a random node, unless it picks itself.
 */
export function settle(truth: RttMatrix, dimensions: number, random: () => number): readonly Coordinate[] {
  const nodes = truth.map(() => new Vivaldi(random, origin(dimensions)))
  for (let cycle = 0; cycle < CYCLES; cycle++) {
    for (const [i, node] of nodes.entries()) {
      const j = randomInt(random, nodes.length)
      if (j !== i) node.update((nodes[j] as Vivaldi).coordinate, truth[i]?.[j] as number)
    }
  }
  return nodes.map(({ coordinate }) => coordinate)
}

/** Returns the mean and maximum relative error of the estimates for all pairs. */
export function errorsOf(
  truth: RttMatrix,
  coordinates: readonly Coordinate[],
): { readonly mean: number; readonly max: number } {
  const errors = coordinates.flatMap((from, i) =>
    coordinates.slice(i + 1).map((to, k) => {
      const rtt = truth[i]?.[i + 1 + k] as number
      return Math.abs(distance(from, to) - rtt) / rtt
    }),
  )
  return { mean: errors.reduce((sum, error) => sum + error, 0) / errors.length, max: Math.max(...errors) }
}
