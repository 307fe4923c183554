import type { Env } from '../../../core/env.ts'
import { Stack } from '../../../core/stack.ts'
import { SERF_TAGS, SWIM_TAGS } from '../../../core/tags.ts'
import type { SwimOptions } from '../swim/options.ts'
import type { Versions } from '../swim/messages.ts'
import { Swim } from '../swim/swim.ts'
import { SERF_VERSIONS } from '../swim/versions.ts'
import { SERF_DEFAULTS } from './options.ts'
import { type SeedJoinOptions, SeedJoiner } from './seed-joiner.ts'
import { Serf } from './serf.ts'

/** A layer stack that exposes its SWIM and Serf layers. */
export interface NodeStack extends Stack {
  readonly swim: Swim
  readonly serf: Serf
}

/** An additional failure detector: the layers to add on top of SWIM, and the versions that advertise it. */
export interface SecondDetector {
  readonly versions: Versions
  add(stack: Stack, swim: Swim): void
}

/**
 * Builds a node's SWIM and Serf layers for the simulator, where peer ids serve as addresses.
 * @param joining - How the node joins. If omitted, the caller must join it.
 */
export function nodeStack(
  env: Env,
  options: SwimOptions,
  joining?: SeedJoinOptions,
  second?: SecondDetector,
): NodeStack {
  const stack = new Stack(env)
  const identity = { node: nodeName(env.self), versions: second?.versions ?? SERF_VERSIONS }
  const swim = stack.add(SWIM_TAGS, (own) => new Swim(own, options, identity))
  second?.add(stack, swim)
  const serf = stack.add(SERF_TAGS, (own) => new Serf(own, swim, SERF_DEFAULTS))
  if (joining !== undefined) stack.add({}, (own) => new SeedJoiner(own, swim, serf, joining, nodeName))
  return Object.assign(stack, { swim, serf })
}

/** Returns the name of a simulated node. */
export function nodeName(peer: number): string {
  return `n${peer}`
}
