import type { HearsayNode } from '../../packages/hearsay/src/index.ts'
import type { VirtualNetwork } from '../../packages/hearsay/src/testing/index.ts'

/** Starts n0, n1 and so on, and waits until each lists all the others. */
export async function createJoinedCluster<N extends HearsayNode>(net: VirtualNetwork<N>, size: number): Promise<N[]> {
  const nodes: N[] = []
  for (let i = 0; i < size; i++) {
    nodes.push((await net.createNode({ name: `n${i}`, ...(i === 0 ? {} : { join: 'n0' }) })) as N)
  }
  await net.until(() => nodes.every((node) => node.members().length === size))
  return nodes
}
