import type { Json } from '../../../packages/lab/src/maelstrom/index.ts'

/** One operation of a transaction: read or write, register, value. */
export type Operation = readonly ['r' | 'w', number, number | null]

/** A transaction as its client observed it. */
export interface Transaction {
  readonly operations: readonly Operation[]
  /** `fail`: it definitely did not commit. `info`: the outcome is unknown. */
  readonly outcome: 'ok' | 'fail' | 'info'
}

/** Identifies a write. The same value is never written to the same register twice. */
type Version = string

/**
 * Finds violations of read committed (Adya, "Weak Consistency", 1999: G0, G1a, G1b and G1c).
 *
 * As in Elle's register checker, a version that a transaction read precedes the version that it then wrote. Also finds
 * reads that contradict the same transaction's earlier operations, and reads of values that were never written.
 */
export function findAnomalies(transactions: readonly Transaction[]): string[] {
  const writers = new Map<Version, number>()
  for (const [i, { operations }] of transactions.entries()) {
    for (const [kind, key, value] of operations) if (kind === 'w') writers.set(version(key, value), i)
  }
  const problems: string[] = []
  for (const [i, transaction] of transactions.entries()) {
    if (transaction.outcome === 'ok') problems.push(...invalidReads(transaction, i, transactions, writers))
  }
  const cycle = findCycle(dependencies(transactions, writers))
  if (cycle !== undefined) problems.push(`G0 or G1c: transactions ${cycle.join(', ')} form a dependency cycle`)
  return problems
}

function invalidReads(
  { operations }: Transaction,
  reader: number,
  transactions: readonly Transaction[],
  writers: ReadonlyMap<Version, number>,
): string[] {
  const own = new Map<number, number | null>()
  const problems: string[] = []
  for (const [kind, key, value] of operations) {
    const before = own.get(key)
    own.set(key, value)
    if (kind === 'w') continue
    if (before !== undefined) {
      if (before !== value) problems.push(`internal: transaction ${reader} read ${key} = ${value} after ${before}`)
      continue
    }
    if (value === null) continue
    const writer = writers.get(version(key, value))
    if (writer === undefined) problems.push(`transaction ${reader} read ${key} = ${value}, which was never written`)
    else problems.push(...invalidSource(reader, writer, key, value, transactions[writer] as Transaction))
  }
  return problems
}

function invalidSource(reader: number, writer: number, key: number, value: number, source: Transaction): string[] {
  const read = `transaction ${reader} read ${key} = ${value} of ${writer}`
  if (source.outcome === 'fail') return [`G1a: ${read}, which aborted`]
  const last = source.operations.findLast(([kind, written]) => kind === 'w' && written === key)
  return last?.[2] === value ? [] : [`G1b: ${read}, whose final write was ${last?.[2]}`]
}

/** Maps each transaction to the transactions that depend on it. */
function dependencies(
  transactions: readonly Transaction[],
  writers: ReadonlyMap<Version, number>,
): ReadonlyMap<number, ReadonlySet<number>> {
  const after = new Map<number, Set<number>>(transactions.map((_, i) => [i, new Set()]))
  for (const [i, { operations, outcome }] of transactions.entries()) {
    if (outcome !== 'ok') continue
    for (const [kind, key, value] of operations) {
      const writer = kind === 'r' ? writers.get(version(key, value)) : undefined
      if (writer !== undefined && writer !== i) after.get(writer)?.add(i) // a wr edge, and also a ww edge if it then writes the register
    }
  }
  return after
}

/** Returns a cycle of transaction indexes, if there is one. */
function findCycle(after: ReadonlyMap<number, ReadonlySet<number>>): number[] | undefined {
  const left = new Map([...after].map(([node, nexts]) => [node, new Set(nexts)]))
  for (;;) {
    const ends = [...left].filter(([, nexts]) => nexts.size === 0).map(([node]) => node)
    if (ends.length === 0) break
    for (const end of ends) left.delete(end)
    for (const nexts of left.values()) for (const end of ends) nexts.delete(end)
  }
  return left.size === 0 ? undefined : cycleIn(left)
}

/** Every remaining node has a successor, so any walk eventually revisits a node. */
function cycleIn(left: ReadonlyMap<number, ReadonlySet<number>>): number[] {
  const path: number[] = []
  let at = left.keys().next().value as number
  while (!path.includes(at)) {
    path.push(at)
    at = left.get(at)?.values().next().value as number
  }
  return path.slice(path.indexOf(at))
}

function version(key: number, value: Json): Version {
  return `${key}=${JSON.stringify(value)}`
}
