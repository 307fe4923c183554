import { nodeName, type PeerId, type Swim, type Versions } from 'hearsay/protocols'
import { initialAlive } from './initial-alive.ts'

/**
 * Adds all other nodes to a node's member table. The resulting broadcasts are dropped, because every node is introduced
 * the same way.
 */
export function introduce(swim: Swim, size: number, versions: Versions): void {
  for (let i = 0; i < size; i++) {
    if (nodeName(i) !== swim.node) swim.onMessage(i as PeerId, initialAlive(i, versions))
    swim.pruneBroadcasts(0)
  }
}
