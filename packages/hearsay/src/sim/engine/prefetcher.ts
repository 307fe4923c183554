import type { SendOrdinals } from './send-ordinals.ts'
import type { SimNode } from './sim-node.ts'
import { WorkingSets } from './working-sets.ts'
import type { World } from './world.ts'

/**
 * Prefetches the memory that upcoming events need. It has no effect on the simulation's results.
 *
 * In a large simulation, a node's state is rarely in the CPU cache, and following its references costs about a dozen
 * sequential cache misses per event. Reading the state of several events together, one reference level at a time,
 * overlaps those misses. This is "group prefetching" (Chen, Ailamaki, Gibbons and Mowry, "Improving Hash Join
 * Performance through Prefetching", ICDE 2004).
 */
export class Prefetcher {
  readonly #world: World
  readonly #nodes: readonly SimNode[]
  readonly #ordinals: SendOrdinals
  readonly #entries = new Int32Array(BATCH_SIZE)
  readonly #owners = new Int32Array(BATCH_SIZE)
  readonly #workingSets = new WorkingSets()
  #prefetches = 0
  /** The number of events until the next prefetch. */
  #eventsLeft = 0
  /** Accumulates the values read, so that the compiler cannot eliminate the reads. */
  #sink = 0

  constructor(world: World, nodes: readonly SimNode[], ordinals: SendOrdinals) {
    this.#world = world
    this.#nodes = nodes
    this.#ordinals = ordinals
  }

  /** Called when a node is added. */
  onNode(node: SimNode): void {
    if (this.#nodes.length === MIN_NODES) for (const each of this.#nodes) this.#refresh(each.index)
    else if (this.#nodes.length > MIN_NODES) this.#refresh(node.index)
  }

  /** Called for each executed event. */
  advance(): void {
    if (--this.#eventsLeft < 0 && this.#nodes.length >= MIN_NODES) this.#prefetch()
  }

  #prefetch(): void {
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
      count += Number(wheel.now - this.#ordinals.lastTick(owner) > WARM_TICKS) // branch-free, because a branch would stall on the load
    }
    this.#sink = (this.#sink + read + this.#workingSets.prefetch(this.#owners, count)) | 0
    this.#eventsLeft = found
    if (++this.#prefetches % REFRESH_EVERY === 0)
      for (let i = 0; i < count; i++) this.#refresh(this.#owners[i] as number)
  }

  #refresh(index: number): void {
    this.#workingSets.set(index, (this.#nodes[index] as SimNode).workingSet())
  }
}

/** The number of events per prefetch, enough to saturate the CPU's outstanding cache misses. */
const BATCH_SIZE = 32
/** A node that sent within this many ticks (a LAN round trip) is assumed to be in the cache. */
const WARM_TICKS = 3500
/** Working sets are refreshed every this many prefetches, because nodes restart and layers allocate lazily. */
const REFRESH_EVERY = 128
/** Below this number of nodes, all state fits in the cache (measured in docs/reference/performance.md). */
const MIN_NODES = 5000
