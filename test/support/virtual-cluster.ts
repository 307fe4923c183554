import type { HearsayNode } from '../../packages/hearsay/src/index.ts'
import type { VirtualNetwork } from '../../packages/hearsay/src/testing/index.ts'

/** Creates a cluster of nodes n0, n1, … and waits until its overlay is connected. */
export async function createConnectedCluster<N extends HearsayNode>(
  net: VirtualNetwork<N>,
  size: number,
): Promise<N[]> {
  const nodes: N[] = []
  for (let i = 0; i < size; i++) {
    nodes.push(await net.createNode({ name: `n${i}`, ...(i === 0 ? {} : { join: 'n0' }) }))
  }
  await net.until(() => nodes.every((node) => node.members().length === size))
  await net.until(() => size === 1 || nodes.every((node) => node.stats().connections > 0))
  return nodes
}
