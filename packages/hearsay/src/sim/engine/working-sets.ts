/** The maximum number of objects prefetched per node. */
const MAX_OBJECTS = 40
/** The number of references in a CPU cache line. */
const LINE = 8
/** The number of cache lines prefetched from the end of an array, where the most recent items are. */
const LATEST_LINES = 8

/**
 * Keeps the hot objects of all nodes in one array, for prefetching. As a side effect, the copying garbage collector
 * moves a node's young objects next to each other, so that they occupy few memory pages.
 */
export class WorkingSets {
  /**
   * {@link MAX_OBJECTS} slots per node: first containers with separate backing stores, then other objects, then
   * undefined.
   */
  readonly #objects: unknown[] = []

  /** @param objects - The result of {@link Layer.workingSet}. */
  set(node: number, objects: readonly unknown[]): void {
    const kept = objects.filter((object) => object !== undefined).slice(0, MAX_OBJECTS)
    const ordered = kept.filter(hasContent).concat(kept.filter((object) => !hasContent(object)))
    while (this.#objects.length < node * MAX_OBJECTS) this.#objects.push(undefined)
    for (let i = 0; i < MAX_OBJECTS; i++) this.#objects[node * MAX_OBJECTS + i] = ordered[i]
  }

  /**
   * Loads the objects of the first `count` nodes into the cache. Each loop follows one more level of references. The
   * reads within a loop are independent, so their cache misses overlap.
   *
   * @returns A meaningless value that keeps the reads from being optimized away.
   */
  prefetch(nodes: Int32Array, count: number): number {
    let read = 0
    for (let slot = 0; slot < MAX_OBJECTS && countAt(this.#objects, nodes, count, slot) > 0; slot += LINE) read++
    for (let slot = 0; slot < MAX_OBJECTS && readAt(this.#objects, nodes, count, slot) > 0; slot++) read++
    for (let slot = 0; slot < MAX_OBJECTS && contentsAt(this.#objects, nodes, count, slot) > 0; slot++) read++
    return read
  }
}

/** Counts the nodes that have an object in a slot, reading only the array. */
function countAt(objects: readonly unknown[], nodes: Int32Array, count: number, slot: number): number {
  let found = 0
  for (let i = 0; i < count; i++) if (objects[(nodes[i] as number) * MAX_OBJECTS + slot] !== undefined) found++
  return found
}

/** Like `countAt`, but also loads the objects. `typeof` reads an object of any shape without calling user code. */
function readAt(objects: readonly unknown[], nodes: Int32Array, count: number, slot: number): number {
  let found = 0
  for (let i = 0; i < count; i++) {
    const object = objects[(nodes[i] as number) * MAX_OBJECTS + slot]
    if (object !== undefined && typeof object !== 'symbol') found++
  }
  return found
}

/** Loads the backing stores of the containers in a slot. Returns 0 if there are none. */
function contentsAt(objects: readonly unknown[], nodes: Int32Array, count: number, slot: number): number {
  let read = 0
  for (let i = 0; i < count; i++) {
    const object = objects[(nodes[i] as number) * MAX_OBJECTS + slot]
    if (object instanceof Map) read += 1 + object.size
    else if (Array.isArray(object)) read += 1 + readLatest(object)
    else if (object instanceof Int32Array) read += 1 + readLatestCells(object)
  }
  return read
}

function readLatest(list: readonly unknown[]): number {
  let read = 0
  for (let i = list.length - 1, left = LATEST_LINES; i >= 0 && left > 0; i -= LINE, left--) if (list[i] === null) read++
  return read
}

function readLatestCells(cells: Int32Array): number {
  let read = 0
  for (let i = cells.length - 1, left = LATEST_LINES; i >= 0 && left > 0; i -= 2 * LINE, left--)
    read ^= cells[i] as number
  return read & 1
}

function hasContent(object: unknown): boolean {
  return Array.isArray(object) || object instanceof Map || object instanceof Int32Array
}
