import type { PeerId } from 'hearsay/core'

/** Returns the neighbors of a node in one of the topologies that Maelstrom suggests. */
export type Topology = (self: number, size: number) => readonly PeerId[]

/** A full mesh. */
export const total: Topology = (self, size) => inRange(allNodes(size), size).filter((peer) => peer !== self)

/** A chain. */
export const line: Topology = (self, size) => inRange([self - 1, self + 1], size)

/** A square grid, filled row by row. */
export const grid: Topology = (self, size) => {
  const side = Math.ceil(Math.sqrt(size))
  const sameRow = [self - 1, self + 1].filter((peer) => Math.floor(peer / side) === Math.floor(self / side))
  return inRange([...sameRow, self - side, self + side], size)
}

/** A tree with four children per node. */
export const tree4: Topology = (self, size) => {
  const children = [1, 2, 3, 4].map((child) => 4 * self + child)
  return inRange(self === 0 ? children : [Math.floor((self - 1) / 4), ...children], size)
}

function allNodes(size: number): number[] {
  return Array.from({ length: size }, (_, peer) => peer)
}

function inRange(peers: readonly number[], size: number): PeerId[] {
  return peers.filter((peer) => peer >= 0 && peer < size) as PeerId[]
}
