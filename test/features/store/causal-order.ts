import type { Operation, ReadOperation } from './history.ts'

/** The causal order of a history: the transitive closure of session order and the reads-from relation. */
export class CausalOrder {
  readonly history: readonly Operation[]
  /** The indexes of the writes to each key. */
  readonly writes: Map<string, number[]> = new Map()
  /** Operation indexes in topological order. Operations on or after a cycle are omitted. */
  readonly sorted: readonly number[]
  readonly #sources = new Map<string, number>()
  /** For each operation, a bit set of itself and all operations that precede it. */
  readonly #pasts: readonly Uint32Array[]

  constructor(history: readonly Operation[]) {
    this.history = history
    for (const [i, operation] of history.entries()) if (operation.kind === 'write') this.#enter(i, operation)
    this.sorted = sortedBy(history.map((_, i) => this.causesOf(i)))
    this.#pasts = history.map(() => new Uint32Array((history.length + 31) >>> 5))
    for (const i of this.sorted) this.#fill(i)
  }

  /** Returns the index of the operation that wrote a value to a key, if any. */
  sourceOf(key: string, value: string): number | undefined {
    return this.#sources.get(`${key}=${value}`)
  }

  /** Returns the direct predecessors of an operation. */
  causesOf(i: number): number[] {
    const operation = this.history[i] as Operation
    const before = operation.previous === undefined ? [] : [operation.previous]
    return operation.kind === 'read' ? [...before, ...this.readBy(operation)] : before
  }

  /** Returns the writes whose values a read returned. */
  readBy({ key, values }: ReadOperation): number[] {
    return values.flatMap((value) => this.sourceOf(key, value) ?? [])
  }

  isBefore(a: number, b: number): boolean {
    return a !== b && ((this.#pasts[b]?.[a >>> 5] ?? 0) & (1 << (a & 31))) !== 0
  }

  /** Returns the writes to a key that causally precede an operation. */
  writesBefore(i: number, key: string): number[] {
    return (this.writes.get(key) ?? []).filter((write) => this.isBefore(write, i))
  }

  #enter(i: number, { key, value }: { readonly key: string; readonly value: string | undefined }): void {
    const known = this.writes.get(key)
    if (known === undefined) this.writes.set(key, [i])
    else known.push(i)
    if (value === undefined) return
    if (this.sourceOf(key, value) !== undefined) throw new Error(`${key}=${value} is written twice in a history`)
    this.#sources.set(`${key}=${value}`, i)
  }

  #fill(i: number): void {
    const past = this.#pasts[i] as Uint32Array
    past[i >>> 5] = 1 << (i & 31)
    for (const cause of this.causesOf(i))
      for (const [word, bits] of (this.#pasts[cause] as Uint32Array).entries())
        past[word] = (past[word] as number) | bits
  }
}

/** Sorts indexes topologically (Kahn 1962). Indexes on or after a cycle are omitted. */
export function sortedBy(causes: readonly (readonly number[])[]): number[] {
  const effects = causes.map((): number[] => [])
  for (const [i, list] of causes.entries()) for (const cause of list) effects[cause]?.push(i)
  const open = causes.map((list) => list.length)
  const sorted = [...open.keys()].filter((i) => open[i] === 0)
  for (const i of sorted) {
    for (const effect of effects[i] ?? []) {
      open[effect] = (open[effect] as number) - 1
      if (open[effect] === 0) sorted.push(effect) // visited by a later iteration of this loop
    }
  }
  return sorted
}

/** Returns a shortest cycle, in which each index precedes the next, or an empty list if there is none. */
export function shortestCycle(causes: readonly (readonly number[])[]): readonly number[] {
  const left = [...causes]
  let shortest: readonly number[] | undefined
  for (let start = firstUnsorted(left); start !== undefined; start = firstUnsorted(left)) {
    const cycle = cycleThrough(left, start)
    if (cycle !== undefined && cycle.length < (shortest?.length ?? Number.POSITIVE_INFINITY)) shortest = cycle
    left[start] = [] // excludes this index from further cycles
  }
  return shortest ?? []
}

/** Returns the first index on or after a cycle. */
function firstUnsorted(causes: readonly (readonly number[])[]): number | undefined {
  const sorted = new Set(sortedBy(causes))
  return [...causes.keys()].find((i) => !sorted.has(i))
}

/** Returns a shortest cycle through `start`, if there is one. */
function cycleThrough(causes: readonly (readonly number[])[], start: number): number[] | undefined {
  /** The successor through which each visited index was reached. */
  const effects = new Map<number, number>()
  const open = [start]
  for (const effect of open) {
    for (const cause of causes[effect] ?? []) {
      if (effects.has(cause)) continue
      effects.set(cause, effect)
      open.push(cause) // visited by a later iteration of this loop
    }
    if (effects.has(start)) return circleOf(effects, start)
  }
  return undefined
}

function circleOf(effects: ReadonlyMap<number, number>, start: number): number[] {
  const circle = [start]
  for (let at = effects.get(start); at !== undefined && at !== start; at = effects.get(at)) circle.push(at)
  return circle
}
