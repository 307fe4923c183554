import type { ItemSet } from 'hearsay-extras/reconcile'
import { childBounds, childOf, CHILDREN, ID_BYTES, ROOT, type TreeNode } from 'hearsay-extras/unstable'

/**
 * Returns how many bytes Ethereum's method would transfer to repair a replica. Each Patricia trie node that differs is
 * requested by its 32-byte hash. The response holds the node's child hashes or its single item.
 */
export function trieBytes(ours: ItemSet, theirs: ItemSet): number {
  const pending: TreeNode[] = [ROOT]
  let hashes = 0
  for (let node = pending.pop(); node !== undefined; node = pending.pop()) {
    const [ourBounds, theirBounds] = [childBounds(ours, node), childBounds(theirs, node)]
    hashes++
    if ((theirBounds[CHILDREN] as number) - (theirBounds[0] as number) === 1) hashes++
    else hashes += addDiffering(node, { ours, ourBounds, theirs, theirBounds }, pending)
  }
  return hashes * ID_BYTES
}

interface Sides {
  readonly ours: ItemSet
  /**
   * The ranges of the tree node's children in the local set. Child `i` spans from `ourBounds[i]` up to `ourBounds[i +
   * 1]`.
   */
  readonly ourBounds: readonly number[]
  readonly theirs: ItemSet
  readonly theirBounds: readonly number[]
}

/** Adds the differing children of `node` to `pending`, and returns the number of non-empty children. */
function addDiffering(node: TreeNode, { ours, ourBounds, theirs, theirBounds }: Sides, pending: TreeNode[]): number {
  let children = 0
  for (let child = 0; child < CHILDREN; child++) {
    const [from, to] = theirBounds.slice(child, child + 2) as [number, number]
    if (from === to) continue
    children++
    const sum = theirs.sum(from, to)
    if (ours.sum(ourBounds[child] as number, ourBounds[child + 1] as number).some((word, i) => word !== sum[i]))
      pending.push(childOf(node, child))
  }
  return children
}
