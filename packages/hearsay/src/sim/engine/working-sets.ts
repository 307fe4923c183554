/** So many objects of a node are fetched at most. */
const MOST = 40
/** References in a line of the processor's cache. */
const LINE = 8
/** Of a list so many lines are fetched, from its end: what came last is needed most. */
const LATEST_LINES = 8

/**
 * Of each node the objects that nearly each of its events reads, all in one list. That has a second use: a copying
 * collector which finds young objects there moves them side by side, so that a node lies in few pages of memory.
 */
export class WorkingSets {
  /** {@link MOST} places a node: first the objects whose content lies elsewhere, then the others, then nothing. */
  readonly #objects: unknown[] = []

  /** @param objects as {@link Layer.workingSet} gives them */
  set(node: number, objects: readonly unknown[]): void {
    const kept = objects.filter((object) => object !== undefined).slice(0, MOST)
    const ordered = kept.filter(hasContent).concat(kept.filter((object) => !hasContent(object)))
    while (this.#objects.length < node * MOST) this.#objects.push(undefined)
    for (let i = 0; i < MOST; i++) this.#objects[node * MOST + i] = ordered[i]
  }

  /**
   * Brings the objects of the first `count` nodes into the cache. Each loop reads one reference deeper than the one before,
   * and within a loop no read depends on another, so that the processor waits for many at once.
   * @returns anything, for reading without a use would be optimized away
   */
  prefetch(nodes: Int32Array, count: number): number {
    let read = 0
    for (let place = 0; place < MOST && countAt(this.#objects, nodes, count, place) > 0; place += LINE) read++
    for (let place = 0; place < MOST && readAt(this.#objects, nodes, count, place) > 0; place++) read++
    for (let place = 0; place < MOST && contentsAt(this.#objects, nodes, count, place) > 0; place++) read++
    return read
  }
}

/** How many of the nodes have an object at a place of their sets. It reads the list only. */
function countAt(objects: readonly unknown[], nodes: Int32Array, count: number, place: number): number {
  let found = 0
  for (let i = 0; i < count; i++) if (objects[(nodes[i] as number) * MOST + place] !== undefined) found++
  return found
}

/** The same, and it reads the objects: asking for its type reads one of any shape, and calls nothing. */
function readAt(objects: readonly unknown[], nodes: Int32Array, count: number, place: number): number {
  let found = 0
  for (let i = 0; i < count; i++) {
    const object = objects[(nodes[i] as number) * MOST + place]
    if (object !== undefined && typeof object !== 'symbol') found++
  }
  return found
}

/** Reads what the objects at a place contain. @returns 0 if none of them contains anything that lies elsewhere */
function contentsAt(objects: readonly unknown[], nodes: Int32Array, count: number, place: number): number {
  let read = 0
  for (let i = 0; i < count; i++) {
    const object = objects[(nodes[i] as number) * MOST + place]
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
