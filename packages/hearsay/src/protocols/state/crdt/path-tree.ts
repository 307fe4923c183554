import type { Dot } from '../clocks/causal-context.ts'
import { keyOfValue, type PlainValue } from '../encoding/plain-value.ts'

/** Where something stands in a replicated structure: the key in a map, the element of a set, … */
export type Path = readonly PlainValue[]

/** What one change has put somewhere; the dot names the change. */
export interface Entry extends Dot {
  readonly path: Path
  readonly value: PlainValue
}

interface Branch {
  readonly name: PlainValue
  entries: Entry[]
  children: Map<string, Branch> | undefined
}

/** Entries by their paths. What has nothing below it is not there. */
export class PathTree {
  readonly #root: Branch = { name: null, entries: [], children: undefined }

  /** What stands right at a path. */
  at(path: Path): readonly Entry[] {
    return this.#find(path)?.entries ?? []
  }

  /** What stands at a path or anywhere below. */
  *under(path: Path): Generator<Entry> {
    const start = this.#find(path)
    const waiting = start === undefined ? [] : [start]
    for (let branch = waiting.pop(); branch !== undefined; branch = waiting.pop()) {
      yield* branch.entries
      waiting.push(...(branch.children?.values() ?? []))
    }
  }

  /** How paths go on behind this one. */
  names(path: Path): PlainValue[] {
    return Array.from(this.#find(path)?.children?.values() ?? [], ({ name }) => name)
  }

  insert(entry: Entry): void {
    let branch = this.#root
    for (const name of entry.path) branch = childOf(branch, name)
    branch.entries.push(entry)
  }

  /** Removes an entry, and the branches that it leaves empty. */
  remove(entry: Entry): void {
    removeFrom(this.#root, entry, 0)
  }

  #find(path: Path): Branch | undefined {
    let branch: Branch | undefined = this.#root
    for (const name of path) branch = branch?.children?.get(keyOfValue(name))
    return branch
  }
}

function childOf(parent: Branch, name: PlainValue): Branch {
  const key = keyOfValue(name)
  parent.children ??= new Map()
  const known = parent.children.get(key)
  if (known !== undefined) return known
  const child: Branch = { name, entries: [], children: undefined }
  parent.children.set(key, child)
  return child
}

/** @returns whether nothing is left */
function removeFrom(branch: Branch, entry: Entry, depth: number): boolean {
  if (depth === entry.path.length) branch.entries = branch.entries.filter((other) => other !== entry)
  else {
    const key = keyOfValue(entry.path[depth] as PlainValue)
    const child = branch.children?.get(key)
    if (child !== undefined && removeFrom(child, entry, depth + 1)) branch.children?.delete(key)
  }
  return branch.entries.length === 0 && (branch.children?.size ?? 0) === 0
}
