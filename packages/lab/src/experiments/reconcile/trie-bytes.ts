import type { ItemSet } from '../../../../hearsay/src/protocols/state/index.ts'
import { ID_BYTES } from '../../../../hearsay/src/protocols/state/reconcile/items/item.ts'
import { CHILDREN, childBounds, childOf, ROOT, type TreeNode } from '../../../../hearsay/src/protocols/state/reconcile/merkle/tree-node.ts'

/**
 * Bytes by which a replica heals as Ethereum's nodes do: it asks for each node of a Patricia trie that differs by its hash
 * of 32 bytes, and gets the hashes of its children, or the one item that it holds.
 */
export function trieBytes(ours: ItemSet, theirs: ItemSet): number {
  const open: TreeNode[] = [ROOT]
  let hashes = 0
  for (let node = open.pop(); node !== undefined; node = open.pop()) {
    const [own, other] = [childBounds(ours, node), childBounds(theirs, node)]
    hashes++
    if ((other[CHILDREN] as number) - (other[0] as number) === 1) hashes++
    else hashes += addDiffering(node, { ours, own, theirs, other }, open)
  }
  return hashes * ID_BYTES
}

interface Sides {
  readonly ours: ItemSet
  /** Where the children of the node begin, and the last ends. */
  readonly own: readonly number[]
  readonly theirs: ItemSet
  readonly other: readonly number[]
}

/** @returns how many children there are */
function addDiffering(node: TreeNode, { ours, own, theirs, other }: Sides, open: TreeNode[]): number {
  let children = 0
  for (let child = 0; child < CHILDREN; child++) {
    const [from, to] = other.slice(child, child + 2) as [number, number]
    if (from === to) continue
    children++
    const sum = theirs.sum(from, to)
    if (ours.sum(own[child] as number, own[child + 1] as number).some((word, i) => word !== sum[i]))
      open.push(childOf(node, child))
  }
  return children
}
