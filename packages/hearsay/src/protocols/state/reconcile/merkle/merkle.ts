import { ByteReader } from '../../encoding/byte-reader.ts'
import { ByteWriter } from '../../encoding/byte-writer.ts'
import { Differences } from '../compare-ids.ts'
import type { Answerer, Asker, Difference } from '../dialogue.ts'
import type { ItemSet } from '../items/item-set.ts'
import { ID_BYTES } from '../items/item.ts'
import { ReconcileError } from '../reconcile-error.ts'
import { areEqual } from '../words.ts'
import {
  CHILDREN,
  childBounds,
  childOf,
  endOf,
  MAX_DEPTH,
  NodeDigests,
  readNode,
  ROOT,
  startOf,
  type TreeNode,
  writeNode,
} from './tree-node.ts'

/** The first byte of each request. */
export const MERKLE_TAG = 2
/** A node with no more items is told by their ids, which take no more room than the digests of its children. */
const FEW = 4
/** Stands for more than {@link FEW}. */
const MANY = FEW + 1
/** Nodes of one request: their answer has at most 2 MB. */
const MAX_NODES = 16_384
/** Nodes that differ at a time. Each has a difference, and where there are more, a list of all is cheaper. */
const MAX_OPEN = 1_048_576

/**
 * Asks for the digests of a Merkle tree (Merkle, 1987) over the ids, level by level, and follows those that differ. The
 * tree is not stored: the digest of any node follows from the set's sums in O(log n), so a write costs no more than that.
 */
export class MerkleAsker implements Asker {
  readonly #set: ItemSet
  readonly #digests: NodeDigests
  readonly #found = new Differences()
  /** Nodes that differ: the first {@link #asked} are under way. */
  #open: TreeNode[]
  #asked = 0

  /**
   * @param key 16 secret bytes that all who reconcile share
   * @param within the parts of the tree to compare, for who holds only some. Default all
   */
  constructor(set: ItemSet, key: Uint8Array, within: readonly TreeNode[] = [ROOT]) {
    this.#set = set
    this.#digests = new NodeDigests(key)
    this.#open = [...within]
  }

  get difference(): Difference {
    return this.#found
  }

  first(): Uint8Array {
    return this.#request()
  }

  next(reply: Uint8Array): Uint8Array | undefined {
    const reader = new ByteReader(reply)
    const below: TreeNode[] = []
    for (const node of this.#open.slice(0, this.#asked)) this.#compare(node, reader, below)
    reader.end()
    this.#open = [...this.#open.slice(this.#asked), ...below]
    if (this.#open.length > MAX_OPEN)
      throw new ReconcileError('ERR_TOO_LARGE', `${this.#open.length} nodes of the tree differ`)
    return this.#open.length === 0 ? undefined : this.#request()
  }

  #request(): Uint8Array {
    assertTimeless(this.#set)
    this.#asked = Math.min(this.#open.length, MAX_NODES)
    const out = new ByteWriter()
    out.byte(MERKLE_TAG)
    for (const node of this.#open.slice(0, this.#asked)) writeNode(out, node)
    return out.written()
  }

  #compare(node: TreeNode, reader: ByteReader, below: TreeNode[]): void {
    const count = reader.integer('the number of items', 0, node.depth < MAX_DEPTH ? MANY : FEW)
    if (count === MANY) return this.#compareChildren(node, reader, below)
    const ids = this.#set.ids(startOf(this.#set, node), endOf(this.#set, node))
    this.#found.compare(ids, reader.raw('the ids of a node', count * ID_BYTES))
  }

  #compareChildren(node: TreeNode, reader: ByteReader, below: TreeNode[]): void {
    const present = reader.byte('the children of a node') | (reader.byte('the children of a node') << 8)
    const bounds = childBounds(this.#set, node)
    for (let child = 0; child < CHILDREN; child++) {
      const [from, to] = [bounds[child] as number, bounds[child + 1] as number]
      if ((present & (1 << child)) === 0) this.#found.compare(this.#set.ids(from, to), NOTHING)
      else if (!this.#isEqual(from, to, reader.raw('a digest', DIGEST_BYTES))) below.push(childOf(node, child))
    }
  }

  #isEqual(from: number, to: number, digest: Uint8Array): boolean {
    return from < to && areEqual(this.#digests.of(this.#set, from, to), digest)
  }
}

/** Answers a {@link MerkleAsker}. Keeps nothing between messages. */
export class MerkleAnswerer implements Answerer {
  readonly #set: ItemSet
  readonly #digests: NodeDigests

  /** @param key 16 secret bytes that all who reconcile share */
  constructor(set: ItemSet, key: Uint8Array) {
    this.#set = set
    this.#digests = new NodeDigests(key)
  }

  answer(message: Uint8Array): Uint8Array {
    assertTimeless(this.#set)
    const reader = new ByteReader(message)
    reader.byte('the method')
    const out = new ByteWriter()
    for (let nodes = 0; !reader.isAtEnd; nodes++) {
      if (nodes === MAX_NODES) reader.refuse(`there are more than ${MAX_NODES} nodes`)
      this.#describe(readNode(reader), out)
    }
    return out.written()
  }

  #describe(node: TreeNode, out: ByteWriter): void {
    const [from, to] = [startOf(this.#set, node), endOf(this.#set, node)]
    const count = Math.min(to - from, MANY)
    out.byte(count)
    if (count === MANY) this.#describeChildren(childBounds(this.#set, node), out)
    else out.raw(this.#set.ids(from, to))
  }

  #describeChildren(bounds: readonly number[], out: ByteWriter): void {
    let present = 0
    for (let child = 0; child < CHILDREN; child++) if (bounds[child] !== bounds[child + 1]) present |= 1 << child
    out.byte(present)
    out.byte(present >>> 8)
    for (let child = 0; child < CHILDREN; child++) {
      if ((present & (1 << child)) === 0) continue
      out.raw(this.#digests.of(this.#set, bounds[child] as number, bounds[child + 1] as number))
    }
  }
}

const NOTHING = new Uint8Array(0)
const DIGEST_BYTES = 8

/** The tree goes by ids, which are in order only among equal times. */
function assertTimeless(set: ItemSet): void {
  if (set.size > 0 && set.at(set.size - 1).time !== 0) throw new RangeError('a Merkle tree takes only items of time 0')
}
