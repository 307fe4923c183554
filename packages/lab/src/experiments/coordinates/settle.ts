import { below } from '../../../../hearsay/src/base/rng.ts'
import { type Coordinate, distance, origin } from '../../../../hearsay/src/protocols/membership/coordinates/coordinate.ts'
import { Vivaldi } from '../../../../hearsay/src/protocols/membership/coordinates/vivaldi.ts'
import type { Landscape } from './landscapes.ts'

const CYCLES = 1000

/** Lets nodes find their places: in each cycle each measures one at random, and in 1 of n cycles nobody. */
export function settle(truth: Landscape, dimensions: number, random: () => number): readonly Coordinate[] {
  const nodes = truth.map(() => new Vivaldi(random, origin(dimensions)))
  for (let cycle = 0; cycle < CYCLES; cycle++) {
    for (const [i, node] of nodes.entries()) {
      const j = below(random, nodes.length)
      if (j !== i) node.update((nodes[j] as Vivaldi).coordinate, truth[i]?.[j] as number)
    }
  }
  return nodes.map(({ coordinate }) => coordinate)
}

/** How far off the estimates for all pairs are, as shares of the truth. */
export function errorsOf(
  truth: Landscape,
  coordinates: readonly Coordinate[],
): { readonly mean: number; readonly greatest: number } {
  const errors = coordinates.flatMap((from, i) =>
    coordinates.slice(i + 1).map((to, k) => {
      const rtt = truth[i]?.[i + 1 + k] as number
      return Math.abs(distance(from, to) - rtt) / rtt
    }),
  )
  return { mean: errors.reduce((sum, error) => sum + error, 0) / errors.length, greatest: Math.max(...errors) }
}
