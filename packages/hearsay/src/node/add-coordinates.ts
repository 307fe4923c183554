import { coordinateCodec } from '../codec/index.ts'
import type { Stack } from '../core/stack.ts'
import { Coordinates } from '../protocols/membership/coordinates/coordinates.ts'
import type { SerfOptions } from '../protocols/membership/serf/options.ts'
import type { Swim } from '../protocols/membership/swim/swim.ts'

/**
 * Adds the network coordinates layer, or returns undefined if coordinates are disabled. Must be added above the Serf
 * layer, whose `reap` events it consumes.
 */
export function addCoordinates(
  stack: Stack,
  swim: Swim,
  { enabled, coordinates }: Pick<SerfOptions, 'enabled' | 'coordinates'>,
): Coordinates | undefined {
  if (!enabled || !coordinates) return undefined // plain memberlist acks carry no coordinate
  return stack.add({}, (env) => new Coordinates(env, swim, coordinateCodec))
}
