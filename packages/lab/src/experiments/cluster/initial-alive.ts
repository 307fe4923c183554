import { type Alive, nodeName, type PeerId, SWIM_TAGS, type Versions } from 'hearsay/protocols'

/** Returns the initial `alive` message for a node of a pre-formed cluster. */
export function initialAlive(index: number, versions: Versions): Alive {
  const [node, peer] = [nodeName(index), index as PeerId]
  return { tag: SWIM_TAGS.alive, incarnation: 1, node, peer, meta: NO_META, versions }
}

const NO_META = new Uint8Array(0)
