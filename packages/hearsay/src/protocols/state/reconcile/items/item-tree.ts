import { BLOCK, ItemBlocks, widened } from './item-blocks.ts'
import { type Bound, ID_BYTES, type Item } from './item.ts'
import { addSum, subtractSum, WORDS } from './sums.ts'

/** A side may have this many times the nodes of the other (Hirai and Yamamoto, "Balancing weight-balanced trees", 2011). */
const MAX_RATIO = 3
/** From this ratio of its inner child to its outer one on, one rotation would not help. */
const DOUBLE_RATIO = 2
/** Blocks with fewer items are dissolved. */
const FEW = BLOCK / 4

/** Items that come to all nodes above them, or go: what is added to the counts and to the sums. */
interface Change {
  readonly items: number
  readonly nodes: number
  readonly sum: Uint32Array
}

/**
 * A weight-balanced search tree (Nievergelt and Reingold, 1973) of blocks. Each node knows how many items are below it
 * and the sum of their ids, so places, counts and sums of any range cost O(log n). It balances by counts alone: whoever
 * chooses the items cannot make it deep. Node 0 is nobody.
 */
export class ItemTree {
  readonly #blocks = new ItemBlocks()
  #left = new Int32Array(FIRST_ROOM)
  #right = new Int32Array(FIRST_ROOM)
  /** Nodes, items and sums of whole subtrees. */
  #nodes = new Int32Array(FIRST_ROOM)
  #items = new Int32Array(FIRST_ROOM)
  #sums = new Uint32Array(FIRST_ROOM * WORDS)
  #root = 0
  #used = 1
  /** Nodes that were given back, linked by their left side. */
  #free = 0

  get size(): number {
    return this.#items[this.#root] as number
  }

  has(item: Item): boolean {
    const node = this.#nodeOf(item)
    return this.#blocks.holds(node, this.#blocks.placeOf(node, item), item)
  }

  /** @returns whether it was missing */
  insert(item: Item): boolean {
    if (this.#root === 0) this.#root = this.#takeNode()
    const node = this.#nodeOf(item)
    const place = this.#blocks.placeOf(node, item)
    if (this.#blocks.holds(node, place, item)) return false
    this.#blocks.insert(node, place, item)
    this.#applyTo(node, this.#changeOf(node, place, place + 1), 1)
    if (this.#blocks.length(node) === BLOCK) this.#split(node)
    return true
  }

  /** @returns whether it was there */
  remove(item: Item): boolean {
    const node = this.#nodeOf(item)
    const place = this.#blocks.placeOf(node, item)
    if (!this.#blocks.holds(node, place, item)) return false
    this.#applyTo(node, this.#changeOf(node, place, place + 1), -1)
    this.#blocks.remove(node, place)
    if (this.#blocks.length(node) < FEW && this.#nodes[this.#root] !== 1) this.#dissolve(node)
    return true
  }

  /** How many items are before a bound. */
  rank(bound: Bound): number {
    let [node, passed, block, before] = [this.#root, 0, 0, 0]
    while (node !== 0) {
      if (this.#blocks.isBefore(node, 0, bound)) {
        before = passed + (this.#items[this.#left[node] as number] as number)
        block = node
        passed = before + this.#blocks.length(node)
        node = this.#right[node] as number
      } else node = this.#left[node] as number
    }
    return before + this.#blocks.placeOf(block, bound)
  }

  /** The item with so many before it, with a copy of its id. */
  at(index: number): Item {
    let [node, rest] = [this.#root, index]
    for (;;) {
      const place = rest - (this.#items[this.#left[node] as number] as number)
      if (place >= 0 && place < this.#blocks.length(node)) {
        const { time, id } = this.#blocks.at(node, place)
        return { time, id: id.slice() }
      }
      if (place >= 0) rest = place - this.#blocks.length(node)
      node = (place < 0 ? this.#left : this.#right)[node] as number
    }
  }

  /** Adds the ids of the first `count` items to a sum. */
  addFirst(count: number, sum: Uint32Array): void {
    let [node, rest] = [this.#root, count]
    while (rest > 0 && node !== 0) {
      const [left, right] = [this.#left[node] as number, this.#right[node] as number]
      const place = rest - (this.#items[left] as number)
      if (place <= 0) node = left
      else if (place < this.#blocks.length(node)) {
        addSum(sum, 0, this.#sums, left * WORDS)
        return this.#blocks.addIds(sum, node, 0, place)
      } else {
        addSum(sum, 0, this.#sums, node * WORDS)
        subtractSum(sum, 0, this.#sums, right * WORDS)
        rest = place - this.#blocks.length(node)
        node = right
      }
    }
  }

  /** Copies the ids of the items [from, to) one behind the other. */
  copyIds(from: number, to: number, into: Uint8Array): void {
    this.#copy(this.#root, from, to, into, -from)
  }

  /** @param shift from the place of an item below this node to its place in `into` */
  #copy(node: number, from: number, to: number, into: Uint8Array, shift: number): void {
    if (node === 0 || to <= 0 || from >= (this.#items[node] as number)) return
    const start = this.#items[this.#left[node] as number] as number
    const end = start + this.#blocks.length(node)
    this.#copy(this.#left[node] as number, from, to, into, shift)
    const [first, last] = [Math.max(from, start), Math.min(to, end)]
    if (first < last) into.set(this.#blocks.ids(node, first - start, last - start), (first + shift) * ID_BYTES)
    this.#copy(this.#right[node] as number, from - end, to - end, into, shift + end)
  }

  /** The node whose block has an item, or should take it. */
  #nodeOf(item: Item): number {
    let [node, best, first] = [this.#root, 0, 0]
    while (node !== 0) {
      const isAfter = this.#blocks.compare(node, 0, item) > 0
      if (isAfter) first = node
      else best = node
      node = (isAfter ? this.#left : this.#right)[node] as number
    }
    return best === 0 ? first : best
  }

  /** Tells a node and all above it of a change of its items. */
  #applyTo(node: number, change: Change, times: 1 | -1): void {
    const { id, time } = this.#blocks.at(node, 0)
    for (let at = this.#root; at !== 0; ) {
      this.#apply(at, change, times)
      if (at === node) return
      at = (this.#blocks.isBefore(at, 0, { id, time }) ? this.#right : this.#left)[at] as number
    }
  }

  #apply(at: number, { items, nodes, sum }: Change, times: 1 | -1): void {
    this.#items[at] = (this.#items[at] as number) + times * items
    this.#nodes[at] = (this.#nodes[at] as number) + times * nodes
    if (times === 1) addSum(this.#sums, at * WORDS, sum, 0)
    else subtractSum(this.#sums, at * WORDS, sum, 0)
  }

  #changeOf(node: number, from: number, to: number, nodes = 0): Change {
    const sum = new Uint32Array(WORDS)
    this.#blocks.addIds(sum, node, from, to)
    return { items: to - from, nodes, sum }
  }

  /** The upper half of a block becomes a node of its own. */
  #split(node: number): void {
    const upper = this.#takeNode()
    this.#applyTo(node, this.#changeOf(node, BLOCK / 2, BLOCK), -1)
    this.#blocks.moveTail(node, BLOCK / 2, upper)
    const change = this.#changeOf(upper, 0, BLOCK / 2, 1)
    this.#apply(upper, { ...change, nodes: 0 }, 1)
    this.#root = this.#insert(this.#root, upper, this.#blocks.at(upper, 0), change)
  }

  /** The items of a block go to its neighbours. */
  #dissolve(node: number): void {
    const length = this.#blocks.length(node)
    const items = Array.from({ length }, (_, place): Item => {
      const { time, id } = this.#blocks.at(node, place)
      return { time, id: id.slice() }
    })
    this.#root = this.#remove(this.#root, node, this.#blocks.at(node, 0), this.#changeOf(node, 0, length, 1))
    this.#left[node] = this.#free
    this.#free = node
    for (const item of items) this.insert(item)
  }

  #insert(at: number, node: number, first: Item, change: Change): number {
    if (at === 0) return node
    const side = this.#blocks.isBefore(at, 0, first) ? this.#right : this.#left
    side[at] = this.#insert(side[at] as number, node, first, change)
    this.#apply(at, change, 1)
    return this.#balanced(at)
  }

  #remove(at: number, node: number, first: Item, change: Change): number {
    if (at === node) return this.#joined(this.#left[at] as number, this.#right[at] as number)
    const side = this.#blocks.isBefore(at, 0, first) ? this.#right : this.#left
    side[at] = this.#remove(side[at] as number, node, first, change)
    this.#apply(at, change, -1)
    return this.#balanced(at)
  }

  /** Two neighbours as one tree: the heavier gives its nearest node as the root. */
  #joined(left: number, right: number): number {
    if (left === 0 || right === 0) return left + right
    const fromLeft = (this.#nodes[left] as number) > (this.#nodes[right] as number)
    const root = fromLeft ? outermost(left, this.#right) : outermost(right, this.#left)
    const first = this.#blocks.at(root, 0)
    const change = this.#changeOf(root, 0, this.#blocks.length(root), 1)
    this.#setTotals(root, change)
    const newLeft = fromLeft ? this.#remove(left, root, first, change) : left
    const newRight = fromLeft ? right : this.#remove(right, root, first, change)
    this.#left[root] = newLeft
    this.#right[root] = newRight
    for (const child of [newLeft, newRight]) this.#apply(root, this.#totalsOf(child), 1)
    return this.#balanced(root)
  }

  #balanced(node: number): number {
    const [left, right] = [this.#weight(this.#left[node] as number), this.#weight(this.#right[node] as number)]
    if (right > MAX_RATIO * left) return this.#lightened(node, this.#right, this.#left)
    if (left > MAX_RATIO * right) return this.#lightened(node, this.#left, this.#right)
    return node
  }

  #lightened(node: number, heavy: Int32Array, light: Int32Array): number {
    const child = heavy[node] as number
    const isInnerHeavy = this.#weight(light[child] as number) >= DOUBLE_RATIO * this.#weight(heavy[child] as number)
    if (isInnerHeavy) heavy[node] = this.#rotated(child, light, heavy)
    return this.#rotated(node, heavy, light)
  }

  /** The child on one side takes the node's place, and its totals. */
  #rotated(node: number, from: Int32Array, to: Int32Array): number {
    const child = from[node] as number
    const inner = to[child] as number
    const totals = this.#totalsOf(node)
    from[node] = inner
    to[child] = node
    this.#apply(node, this.#totalsOf(child), -1)
    this.#apply(node, this.#totalsOf(inner), 1)
    this.#setTotals(child, totals)
    return child
  }

  #weight(node: number): number {
    return (this.#nodes[node] as number) + 1
  }

  #totalsOf(node: number): Change {
    const sum = this.#sums.slice(node * WORDS, (node + 1) * WORDS)
    return { items: this.#items[node] as number, nodes: this.#nodes[node] as number, sum }
  }

  #setTotals(node: number, { items, nodes, sum }: Change): void {
    this.#items[node] = items
    this.#nodes[node] = nodes
    this.#sums.set(sum, node * WORDS)
  }

  /** An empty node without children. */
  #takeNode(): number {
    const node = this.#free === 0 ? this.#used++ : this.#free
    if (node === this.#free) this.#free = this.#left[node] as number
    if (node === this.#left.length) this.#widen()
    this.#left[node] = 0
    this.#right[node] = 0
    this.#setTotals(node, { items: 0, nodes: 1, sum: new Uint32Array(WORDS) })
    return node
  }

  #widen(): void {
    const room = 2 * this.#left.length
    this.#blocks.reserve(room)
    this.#left = widened(this.#left, new Int32Array(room))
    this.#right = widened(this.#right, new Int32Array(room))
    this.#nodes = widened(this.#nodes, new Int32Array(room))
    this.#items = widened(this.#items, new Int32Array(room))
    this.#sums = widened(this.#sums, new Uint32Array(room * WORDS))
  }
}

const FIRST_ROOM = 2

function outermost(from: number, side: Int32Array): number {
  let node = from
  while (side[node] !== 0) node = side[node] as number
  return node
}
