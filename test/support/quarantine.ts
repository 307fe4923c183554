import type { NodeOptions } from '../../packages/hearsay/src/index.ts'
import { type DataNetwork, dataNetwork, type DataNode } from './data-node.ts'

/** A list of at least three. */
export type Three<T> = [T, T, T, ...T[]]
/** The node options that the tests of quarantine vary. */
export type Options = Pick<NodeOptions, 'reputation' | 'partition' | 'snapshot'>

/** Starts n0, n1 and so on. */
export async function cluster(size = 3, options: Options = {}): Promise<{ net: DataNetwork; nodes: Three<DataNode> }> {
  const net = dataNetwork()
  const nodes = await net.createCluster(size, (i) => ({ name: `n${i}`, ...options }))
  return { net, nodes: nodes as Three<DataNode> }
}

/** Reports enough invalid messages for a quarantine. */
export const reject = (node: DataNode, name: string): void => node.reputation.report(name, 'orders', 'reject', 8)
/** Returns the members that a node has quarantined. */
export const quarantinedAt = (node: DataNode): string[] => node.reputation.list().quarantined.map(({ name }) => name)
/** Returns the codes of a node's findings. */
export const codes = (node: DataNode): string[] => node.findings().map(({ code }) => code)
