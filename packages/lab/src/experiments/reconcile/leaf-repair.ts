import type { ItemSet } from '../../../../hearsay/src/protocols/state/index.ts'

/** A node of a binary tree over the ids: at a depth there are 2^depth, in order. */
interface Place {
  readonly depth: number
  readonly index: number
}

/** What a repair by the leaves of a Merkle tree moves. */
export interface LeafRepair {
  /** Leaves that differ. */
  readonly leaves: number
  /** Items that one side streams: all of those leaves. */
  readonly streamed: number
}

/**
 * A repair as Cassandra does it: binary Merkle trees of a fixed depth are compared from the root down, and of each leaf
 * that differs everything is streamed. The digests are the sums of ids that the shipping set keeps.
 */
export function repairByLeaves(ours: ItemSet, theirs: ItemSet, depth: number): LeafRepair {
  const differing = [{ depth: 0, index: 0 }]
  let [leaves, streamed] = [0, 0]
  for (let node = differing.pop(); node !== undefined; node = differing.pop()) {
    const [from, to] = [startOf(ours, node), startOf(ours, next(node))]
    if (isEqual(ours.sum(from, to), theirs.sum(startOf(theirs, node), startOf(theirs, next(node))))) continue
    if (node.depth < depth) differing.push(...childrenOf(node))
    else [leaves, streamed] = [leaves + 1, streamed + to - from]
  }
  return { leaves, streamed }
}

function childrenOf({ depth, index }: Place): Place[] {
  return [2 * index, 2 * index + 1].map((child) => ({ depth: depth + 1, index: child }))
}

function next({ depth, index }: Place): Place {
  return { depth, index: index + 1 }
}

/** How many items are before a node. */
function startOf(set: ItemSet, { depth, index }: Place): number {
  if (index === 2 ** depth) return set.size
  const id = new Uint8Array(4)
  new DataView(id.buffer).setUint32(0, index * 2 ** (32 - depth))
  return set.indexOf({ time: 0, id })
}

function isEqual(a: Uint32Array, b: Uint32Array): boolean {
  return a.every((word, i) => word === b[i])
}
