import { normal } from '../../../../hearsay/src/base/normal.ts'

/** The true round trip between each two nodes, in seconds: a matrix that is the same both ways. */
export type Landscape = readonly Float64Array[]

/** Nodes in a row, each so far from the next. */
export function line(nodes: number, spacing: number): Landscape {
  return landscape(nodes, (i, j) => (j - i) * spacing)
}

/** Nodes in a square. */
export function grid(nodes: number, spacing: number): Landscape {
  const side = Math.floor(Math.sqrt(nodes))
  return landscape(nodes, (i, j) => {
    const [across, down] = [(j % side) - (i % side), Math.floor(j / side) - Math.floor(i / side)]
    return spacing * Math.sqrt(across * across + down * down)
  })
}

/** Two places, near within and far between. */
export function split(nodes: number, near: number, far: number): Landscape {
  const isFirst = (node: number): boolean => node <= Math.floor(nodes / 2)
  return landscape(nodes, (i, j) => near + (isFirst(i) === isFirst(j) ? 0 : far))
}

/** Nodes on a circle, and one as far from all as only a node above its centre can be: it has a slow link of its own. */
export function circle(nodes: number, radius: number): Landscape {
  const angle = (node: number): number => (2 * Math.PI * node) / nodes
  return landscape(nodes, (i, j) => radius * (i === 0 ? 2 : 2 * Math.sin((angle(j) - angle(i)) / 2)))
}

/** Round trips that are those of no space. */
export function scattered(nodes: number, mean: number, deviation: number, random: () => number): Landscape {
  return landscape(nodes, () => mean + deviation * normal(random))
}

function landscape(nodes: number, rtt: (i: number, j: number) => number): Landscape {
  const rows = Array.from({ length: nodes }, () => new Float64Array(nodes))
  for (const [i, row] of rows.entries()) {
    for (let j = i + 1; j < nodes; j++) row[j] = (rows[j] as Float64Array)[i] = rtt(i, j)
  }
  return rows
}
