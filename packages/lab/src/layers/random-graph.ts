import type { PeerId, PeerSampler } from 'hearsay/core'

/** The neighbors of each node. */
export type Graph = readonly (readonly PeerId[])[]

/** Creates a Bitcoin-style graph: each node connects to `outbound` random nodes that it is not yet connected to. */
export function randomGraph(random: { int(bound: number): number }, size: number, outbound: number): Graph {
  const links: Set<PeerId>[] = Array.from({ length: size }, () => new Set<PeerId>())
  for (let node = 0; node < size; node++) {
    for (let left = outbound; left > 0 && (links[node]?.size ?? 0) < size - 1; ) {
      const other = random.int(size)
      if (other === node || links[node]?.has(other as PeerId)) continue
      links[node]?.add(other as PeerId)
      links[other]?.add(node as PeerId)
      left--
    }
  }
  return links.map((peers) => [...peers])
}

/** Returns a sampler that picks from a node's fixed neighbors. The fixed links model persistent connections. */
export function staticSampler(graph: Graph, node: PeerId): PeerSampler {
  const neighbors = graph[node] as readonly PeerId[]
  return { neighbors, sample: (count) => neighbors.slice(0, count) }
}
