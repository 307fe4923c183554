import type { PeerId } from '../../../../hearsay/src/core/env.ts'
import { SWIM_TAGS } from '../../../../hearsay/src/core/tags.ts'
import { nodeName } from '../../../../hearsay/src/protocols/membership/serf/node-stack.ts'
import type { Alive, Versions } from '../../../../hearsay/src/protocols/membership/swim/messages.ts'

/** What everybody is told of a node where all know one another from the beginning. */
export function firstAlive(index: number, versions: Versions): Alive {
  const [node, peer] = [nodeName(index), index as PeerId]
  return { tag: SWIM_TAGS.alive, incarnation: 1, node, peer, meta: NO_META, versions }
}

const NO_META = new Uint8Array(0)
