import type { Places } from './places.ts'
import type { SimNode } from './sim-node.ts'
import { WorkingSets } from './working-sets.ts'
import type { World } from './world.ts'

/**
 * Reads what the next few events are going to need, and does nothing with it. In a large simulation hardly anything of
 * a node is in the processor's cache when its turn comes, and one reference leads to the next, so each event would wait
 * for memory a dozen times in a row. Read for several events side by side, one reference deeper at each step, these
 * waits overlap ("group prefetching": Chen, Ailamaki, Gibbons and Mowry, "Improving Hash Join Performance through
 * Prefetching", ICDE 2004). What happens does not depend on it.
 */
export class Foresight {
  readonly #world: World
  readonly #nodes: readonly SimNode[]
  readonly #places: Places
  readonly #entries = new Int32Array(AHEAD)
  readonly #owners = new Int32Array(AHEAD)
  readonly #workingSets = new WorkingSets()
  #looks = 0
  /** Events until it looks again. */
  #left = 0
  /** What was read goes somewhere, or compilers would see that it need not be read. */
  #sink = 0

  constructor(world: World, nodes: readonly SimNode[], places: Places) {
    this.#world = world
    this.#nodes = nodes
    this.#places = places
  }

  /** A node was added. */
  onNode(node: SimNode): void {
    if (this.#nodes.length === LARGE) for (const each of this.#nodes) this.#renew(each.index)
    else if (this.#nodes.length > LARGE) this.#renew(node.index)
  }

  /** An event was taken. */
  advance(): void {
    if (--this.#left < 0 && this.#nodes.length >= LARGE) this.#look()
  }

  #look(): void {
    const { wheel, timers } = this.#world
    const found = wheel.upcoming(this.#entries)
    let count = 0
    let read = 0
    for (let i = 0; i < found; i++) {
      const entry = this.#entries[i] as number
      const owner = wheel.ownerOf(entry)
      if (owner < 0 || this.#nodes[owner] === undefined) continue
      read += timers.touch(owner, entry)
      this.#owners[count] = owner
      count += Number(wheel.now - this.#places.lastTick(owner) > WARM_TICKS) // a branch would wait for memory
    }
    this.#sink = (this.#sink + read + this.#workingSets.prefetch(this.#owners, count)) | 0
    this.#left = found
    if (++this.#looks % RENEW_EVERY === 0) for (let i = 0; i < count; i++) this.#renew(this.#owners[i] as number)
  }

  #renew(index: number): void {
    this.#workingSets.set(index, (this.#nodes[index] as SimNode).workingSet())
  }
}

/** Events that are looked at together; enough to keep as many misses under way as a processor can. */
const AHEAD = 32
/** Who has sent so lately is still in the cache: a round trip in a LAN. */
const WARM_TICKS = 3500
/** Nodes restart, and layers make parts when they need them: at one look in so many they are asked anew. */
const RENEW_EVERY = 128
/** With fewer nodes than this what they need stays in the cache (measured: docs/reference/performance.md). */
const LARGE = 5000
