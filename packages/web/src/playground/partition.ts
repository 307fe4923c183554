import { act, frame, notice } from './state.ts'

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
