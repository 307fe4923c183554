import { CausalOrder, shortestCycle, sortedBy } from './causal-order.ts'
import { type Operation, type ReadOperation, textOf } from './history.ts'

/**
 * The bad patterns of Bouajjani, Enea, Guerraoui, Hamza, "On verifying causal consistency", POPL 2017, named as in the
 * paper.
 */
export type BadPattern = 'CyclicCO' | 'ThinAirRead' | 'WriteCOInitRead' | 'WriteCORead' | 'CyclicCF'

/**
 * A session guarantee (Terry et al., "Session guarantees for weakly consistent replicated data", PDIS 1994), or full
 * causal consistency.
 */
export type Guarantee =
  | 'read your writes'
  | 'monotonic reads'
  | 'monotonic writes'
  | 'writes follow reads'
  | 'causal consistency'

/** A violation of causal consistency. */
export interface Violation {
  readonly pattern: BadPattern
  readonly breaks: Guarantee
  /** A human-readable description. */
  readonly text: string
}

/**
 * Checks a history for causal convergence. If each value is written once, the history passes exactly when it has none
 * of the paper's bad patterns.
 *
 * There are two extensions. An empty read may have observed any deletion, so it is a violation only if no deletion
 * explains it. A read of several values, or of one value that may be concurrent with a deletion, implies no order among
 * writes.
 * @param keepsAll - Returns whether a key keeps all concurrent values, so that none of them wins.
 */
export function violationsIn(history: readonly Operation[], keepsAll: (key: string) => boolean): Violation[] {
  const order = new CausalOrder(history)
  if (order.sorted.length < history.length)
    return [
      cyclic(
        'CyclicCO',
        history,
        history.map((_, i) => order.causesOf(i)),
      ),
    ]
  const bad = history.flatMap((operation, i) => (operation.kind === 'read' ? (badRead(order, operation, i) ?? []) : []))
  if (bad.length > 0) return bad
  const conflicts = conflictsIn(order, keepsAll)
  const isAcyclic = sortedBy(conflicts.map((lost, i) => [...lost, ...order.causesOf(i)])).length === history.length
  return isAcyclic ? [] : [cyclic('CyclicCF', history, betweenWrites(order, conflicts))]
}

function badRead(order: CausalOrder, read: ReadOperation, i: number): Violation | undefined {
  const invented = read.values.find((value) => order.sourceOf(read.key, value) === undefined)
  if (invented !== undefined)
    return {
      pattern: 'ThinAirRead',
      breaks: 'causal consistency',
      text: `${textOf(read)}: no client wrote ${invented}`,
    }
  const known = order.writesBefore(i, read.key)
  if (read.values.length === 0) return badEmptyRead(order, read, i, known)
  for (const source of order.readBy(read)) {
    const later = known.find((write) => order.isBefore(source, write))
    if (later !== undefined) return stale('WriteCORead', order, i, later)
  }
  return undefined
}

/**
 * Checks an empty read. It is valid before the first write, or after a deletion that no observed write has replaced.
 */
function badEmptyRead(order: CausalOrder, { key }: ReadOperation, i: number, known: number[]): Violation | undefined {
  const values = known.filter((write) => !isDeletion(order, write))
  const later = values.at(-1)
  if (later === undefined) return undefined
  return mayHaveReadDeletion(order, i, key) ? undefined : stale('WriteCOInitRead', order, i, later)
}

/** Returns whether some deletion neither follows the read nor was replaced by a write that the read observed. */
function mayHaveReadDeletion(order: CausalOrder, i: number, key: string): boolean {
  const known = order.writesBefore(i, key)
  const mayBeRead = (write: number): boolean =>
    isDeletion(order, write) && !order.isBefore(i, write) && !known.some((other) => order.isBefore(write, other))
  return order.writes.get(key)?.some(mayBeRead) ?? false
}

function isDeletion({ history }: CausalOrder, i: number): boolean {
  const operation = history[i]
  return operation?.kind === 'write' && operation.value === undefined
}

/** @param later - A write that the reader had observed and that replaced the value read. */
function stale(pattern: BadPattern, order: CausalOrder, i: number, later: number): Violation {
  const { history } = order
  const text = `${textOf(history[i])} after ${textOf(history[later])}`
  return { pattern, breaks: brokenBy(order, i, later), text }
}

/** Returns the weakest guarantee that would have prevented the violation. */
function brokenBy(order: CausalOrder, i: number, later: number): Guarantee {
  const own = [...earlierOperations(order, i)]
  if (own.includes(later)) return 'read your writes'
  const read = own.flatMap((one) => seenBy(order, one))
  if (read.includes(later)) return 'monotonic reads'
  const theirs = read.flatMap((write) => [...earlierOperations(order, write)])
  if (theirs.includes(later)) return 'monotonic writes'
  return theirs.some((one) => seenBy(order, one).includes(later)) ? 'writes follow reads' : 'causal consistency'
}

function seenBy(order: CausalOrder, i: number): number[] {
  const operation = order.history[i]
  return operation?.kind === 'read' ? order.readBy(operation) : []
}

/** Yields the client's earlier operations. */
function* earlierOperations({ history }: CausalOrder, i: number): Generator<number> {
  for (let at = history[i]?.previous; at !== undefined; at = history[at]?.previous) yield at
}

/**
 * Returns, for each write, the writes that it beat: a reader observed both and read this one. If a key keeps all
 * values, the missing write may instead have been replaced by a concurrent deletion, so no order is inferred.
 */
function conflictsIn(order: CausalOrder, keepsAll: (key: string) => boolean): number[][] {
  const lost = order.history.map(() => new Set<number>())
  for (const [i, operation] of order.history.entries()) {
    if (operation.kind !== 'read' || operation.values.length !== 1) continue
    const { key } = operation
    if (keepsAll(key) && mayHaveReadDeletion(order, i, key)) continue
    const [winner] = order.readBy(operation)
    for (const write of order.writesBefore(i, key))
      if (winner !== undefined && write !== winner) lost[winner]?.add(write)
  }
  return lost.map((set) => [...set])
}

/** Returns all writes that precede each write, so that reported cycles contain only writes. */
function betweenWrites(order: CausalOrder, conflicts: readonly number[][]): number[][] {
  const writes = [...order.writes.values()].flat()
  return conflicts.map((lost, i) =>
    order.history[i]?.kind === 'write' ? [...lost, ...writes.filter((write) => order.isBefore(write, i))] : [],
  )
}

/** @param causes - The predecessors of each operation. The graph must contain a cycle. */
function cyclic(pattern: BadPattern, history: readonly Operation[], causes: readonly (readonly number[])[]): Violation {
  const cycle = shortestCycle(causes).map((i) => textOf(history[i]))
  return { pattern, breaks: 'causal consistency', text: [...cycle, cycle[0]].join(' before ') }
}
