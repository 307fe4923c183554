import { hashText } from 'hearsay-common'

/**
 * A member's monitoring relationships. As in Akka, members are placed on a ring by the hash of their names, and each is
 * monitored by the next few. Nodes with the same member list compute the same ring.
 */
export interface RingNeighbors {
  /** The members that monitor this member and receive its heartbeats. */
  readonly watchers: readonly string[]
  /** The members that this member monitors. */
  readonly watched: readonly string[]
}

/**
 * Returns a member's neighbors on the ring.
 * @param names - All member names, with or without `self`.
 * @param count - The number of watchers per member.
 */
export function ringNeighbors(names: Iterable<string>, self: string, count: number): RingNeighbors {
  const positions = [...new Set([...names, self])].map((name) => ({ name, place: ringPosition(name) }))
  const ring = positions.sort((a, b) => a.place - b.place || (a.name < b.name ? -1 : 1)).map(({ name }) => name)
  const at = ring.indexOf(self)
  const reach = Math.min(count, ring.length - 1)
  const steps = Array.from({ length: reach }, (_, i) => i + 1)
  const name = (offset: number): string => ring[(at + offset + ring.length) % ring.length] as string
  return { watchers: steps.map((step) => name(step)), watched: steps.map((step) => name(-step)) }
}

/** FNV-1a with a final mix, so that names differing only in the last character are not adjacent. */
function ringPosition(name: string): number {
  let hash = hashText(name)
  hash = Math.imul(hash ^ (hash >>> 16), 0x21f0aaad)
  hash = Math.imul(hash ^ (hash >>> 15), 0x735a2d97)
  return (hash ^ (hash >>> 15)) >>> 0
}
