import type { HearsayNode, Plugin } from '../../../packages/hearsay/src/index.ts'
import { type ShardedMap, type ShardedMapOptions, shardedMap } from '../../../packages/hearsay/src/plugins.ts'
import {
  type VirtualNetwork,
  type VirtualNetworkOptions,
  type VirtualNodeOptions,
  virtualNetwork,
} from '../../../packages/hearsay/src/testing/index.ts'

type Plugins = [ReturnType<typeof shardedMap>]

/** The options of a cluster's network, and further plugins for each node. */
export type ClusterOptions = Omit<VirtualNetworkOptions, 'plugins'> & { readonly plugins?: readonly Plugin[] }

/** A node that has the map `m` open. */
export interface Member {
  readonly node: HearsayNode<Plugins>
  readonly map: ShardedMap
  /** The codes of the node's warnings. */
  readonly warnings: string[]
}

/** A virtual cluster with a sharded map. */
export interface MapCluster {
  readonly net: VirtualNetwork
  readonly members: [Member, Member, Member, Member, Member]
  readonly add: (options?: ShardedMapOptions, more?: VirtualNodeOptions) => Promise<Member>
  /** Runs an action on all {@link KEYS} at once. */
  readonly all: <R>(action: (key: string) => Promise<R>) => Promise<R[]>
  readonly codeOf: (promise: Promise<unknown>) => Promise<unknown>
}

/** Enough keys for every pair of five members to hold some. */
export const KEYS: string[] = Array.from({ length: 200 }, (_, i) => `key-${i}`)

/** The options of a map that serves on both sides of a partition. */
export const AVAILABLE: ShardedMapOptions = { requireQuorum: false }

/** Starts a cluster, and waits until its map is ready. */
export async function start(
  size: number,
  options: ShardedMapOptions = {},
  seed = 1,
  { plugins = [], ...network }: ClusterOptions = {},
): Promise<MapCluster> {
  const net = virtualNetwork({ ...network, seed })
  const members: Member[] = []
  const add: MapCluster['add'] = async (own = options, more = {}) => {
    const join = members.filter(({ node }) => !node.isClosed).map(({ node }) => node.address)
    const node = await net.createNode({
      name: `n${members.length}`,
      join,
      ...more,
      plugins: [shardedMap(), ...plugins] as Plugins,
    })
    const member = { node, map: node.shardedMap('m', own), warnings: [] as string[] }
    node.on('warning', ({ code }) => member.warnings.push(code))
    members.push(member)
    return member
  }
  for (let i = 0; i < size; i++) await add()
  await net.settle(Promise.all(members.map(({ map }) => map.ready())))
  await net.advance(1000)
  return {
    net,
    members: members as MapCluster['members'],
    add,
    all: (action) => net.settle(Promise.all(KEYS.map(action))),
    codeOf: (promise) => net.settle(promise.then(String, (error: { code: string }) => error.code)),
  }
}
