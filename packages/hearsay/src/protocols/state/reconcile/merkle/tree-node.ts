import { SipHash } from '../../../../base/siphash.ts'
import type { ByteReader } from '../../encoding/byte-reader.ts'
import type { ByteWriter } from '../../encoding/byte-writer.ts'
import type { ItemSet } from '../items/item-set.ts'
import { type Bound, ID_BYTES } from '../items/item.ts'
import { wordsToBytes } from '../words.ts'

/** Children of a node: four binary levels at once, so that a trip goes down by four. */
export const CHILDREN = 16
/** The deepest: below it are equal ids only. */
export const MAX_DEPTH: number = 2 * ID_BYTES

/** The items whose ids begin with some half bytes. */
export interface TreeNode {
  /** How many half bytes. */
  readonly depth: number
  /** They, and zeros. */
  readonly prefix: Uint8Array
}

/** Every item. */
export const ROOT: TreeNode = { depth: 0, prefix: new Uint8Array(0) }

/** One of a node's children. */
export function childOf({ depth, prefix }: TreeNode, child: number): TreeNode {
  const longer = new Uint8Array((depth >>> 1) + 1)
  longer.set(prefix)
  longer[depth >>> 1] = (longer[depth >>> 1] as number) | (depth % 2 === 0 ? child << 4 : child)
  return { depth: depth + 1, prefix: longer }
}

/** Where a node's children begin in the order of items, and where the last ends. */
export function childBounds(set: ItemSet, node: TreeNode): number[] {
  const starts = Array.from({ length: CHILDREN }, (_, child) => set.indexOf(boundOf(childOf(node, child).prefix)))
  return [...starts, endOf(set, node)]
}

/** How many items are before the end of a node. */
export function endOf(set: ItemSet, { depth, prefix }: TreeNode): number {
  const next = prefix.slice()
  let step = depth % 2 === 0 ? 1 : 16
  for (let i = next.length - 1; i >= 0; i--) {
    const sum = (next[i] as number) + step
    next[i] = sum
    if (sum < 256) return set.indexOf(boundOf(next))
    step = 1
  }
  return set.size
}

/** How many items are before the first of a node. */
export function startOf(set: ItemSet, { prefix }: TreeNode): number {
  return set.indexOf(boundOf(prefix))
}

function boundOf(id: Uint8Array): Bound {
  return { time: 0, id }
}

/** Its depth, then as many bytes as that takes. */
export function writeNode(out: ByteWriter, { depth, prefix }: TreeNode): void {
  out.byte(depth)
  out.raw(prefix)
}

/** @throws DecodeError if there is none */
export function readNode(reader: ByteReader): TreeNode {
  const depth = reader.integer('the depth of a node', 0, MAX_DEPTH)
  return { depth, prefix: reader.raw('a node', (depth + 1) >>> 1) }
}

/**
 * A node's digest: SipHash-2-4 of the sum of its ids and their count. It needs a key: with 64 bits and no secret,
 * anybody could search for items that hide a difference.
 */
export class NodeDigests {
  readonly #hash: SipHash

  /** @param key 16 bytes */
  constructor(key: Uint8Array) {
    this.#hash = new SipHash(key)
  }

  /** Eight bytes for the items [from, to). */
  of(set: ItemSet, from: number, to: number): Uint8Array {
    return wordsToBytes(this.#hash.hash64(wordsToBytes([...set.sum(from, to), to - from])))
  }
}
