import { act, frame, notice, run } from './state.ts'

/**
 * Moves nodes to one side of a network partition. If `side` is omitted, they form a new side. If only one side remains,
 * the partition heals.
 */
export function moveToSide(nodes: readonly number[], side = Number.MAX_SAFE_INTEGER): void {
  const current = frame.peek()?.groups ?? []
  const sides = Array.from(current)
  for (const node of nodes) sides[node] = side
  const groups = [...new Set(sides)]
    .sort((a, b) => a - b)
    .map((id) => [...sides.keys()].filter((node) => sides[node] === id))
  // The first side consists of the nodes that are in no group.
  if (groups.length > 1) void act({ kind: 'partition', groups: groups.slice(1) })
  else if (current.some((group) => group !== 0)) void act({ kind: 'heal' })
  else notice.value = 'A partition needs nodes on both sides. Draw the loop around only some of the nodes.'
}

/** Returns whether a node has its side of the partition to itself. @param sides - Each node's side. */
export function isAlone(sides: Uint8Array | readonly number[], node: number): boolean {
  return sides.every((side, other) => other === node || side !== sides[node])
}

/** Moves a node that is alone to the side that has most of the nodes that it was last connected to. */
export function reconnect(node: number): void {
  const { groups = [], nowMs = 0 } = frame.peek() ?? {}
  const others = [...groups.keys()].filter((other) => other !== node)
  const before = run
    .peek()
    .actions.filter(({ at, kind }) => at <= nowMs && (kind === 'partition' || kind === 'heal'))
    .map((action) => ('groups' in action ? action.groups : []))
    .map((parts) => Array.from(groups, (_, member) => parts.findIndex((part) => part.includes(member))))
    .findLast((sides) => !isAlone(sides, node))
  const former = others.filter((other) => before?.[other] === before?.[node])
  const [largest] = [...Map.groupBy(former, (other) => groups[other])].sort(([, a], [, b]) => b.length - a.length)
  moveToSide([node], largest?.[0])
}
