import type { PeerId } from '../../../../hearsay/src/core/env.ts'
import { nodeName } from '../../../../hearsay/src/protocols/membership/serf/node-stack.ts'
import type { Versions } from '../../../../hearsay/src/protocols/membership/swim/messages.ts'
import type { Swim } from '../../../../hearsay/src/protocols/membership/swim/swim.ts'
import { firstAlive } from './first-alive.ts'

/** Tells a node of all the others, and lets it not pass that on: everybody is told. */
export function introduce(swim: Swim, size: number, versions: Versions): void {
  for (let i = 0; i < size; i++) {
    if (nodeName(i) !== swim.node) swim.onMessage(i as PeerId, firstAlive(i, versions))
    swim.pruneBroadcasts(0)
  }
}
