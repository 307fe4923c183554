import type { ArrivalLine } from '../../index.ts'

/** A row of the propagation tree. The label is the member's name with its tree-drawing prefix. */
export interface TreeRow {
  readonly label: string
  readonly arrival: ArrivalLine
}

interface TreeNode {
  readonly arrival: ArrivalLine
  /** The tree-drawing characters before this member's name. `indent` is the prefix for its children's lines. */
  readonly prefix: string
  readonly indent: string
}

/**
 * Lays out a message's propagation tree. A member's parent is the peer from which it received the message. Siblings are
 * sorted by arrival time.
 */
export function arrivalTree(arrivals: readonly ArrivalLine[]): TreeRow[] {
  const children = new Map<string, ArrivalLine[]>(arrivals.map(({ member }) => [member, []]))
  const pending: TreeNode[] = []
  for (const arrival of arrivals) {
    const siblings = arrival.via === null ? undefined : children.get(arrival.via)
    if (siblings === undefined) pending.push({ arrival, prefix: '', indent: '' })
    else siblings.push(arrival)
  }
  const rows: TreeRow[] = []
  for (let node = pending.shift(); node !== undefined; node = pending.shift()) {
    const { arrival, prefix, indent } = node
    rows.push({ label: `${prefix}${arrival.member}`, arrival })
    pending.unshift(...childNodes(children.get(arrival.member) ?? [], indent))
  }
  return rows
}

function childNodes(arrivals: readonly ArrivalLine[], indent: string): TreeNode[] {
  return arrivals.map((arrival, i) => {
    const isLast = i === arrivals.length - 1
    return { arrival, prefix: `${indent}${isLast ? '└─ ' : '├─ '}`, indent: `${indent}${isLast ? '   ' : '│  '}` }
  })
}
