import { coordinateCodec } from '../codec/index.ts'
import type { Stack } from '../core/stack.ts'
import { Coordinates } from '../protocols/membership/coordinates/coordinates.ts'
import type { SerfOptions } from '../protocols/membership/serf/options.ts'
import type { Swim } from '../protocols/membership/swim/swim.ts'

/** Gives a node a network coordinate, unless it is to have none. It has to lie above Serf's layer, which tells who is forgotten. */
export function addCoordinates(
  stack: Stack,
  swim: Swim,
  { speaks, coordinates }: Pick<SerfOptions, 'speaks' | 'coordinates'>,
): Coordinates | undefined {
  if (!speaks || !coordinates) return undefined // a bare memberlist member answers with nothing
  return stack.add({}, (env) => new Coordinates(env, swim, coordinateCodec))
}
