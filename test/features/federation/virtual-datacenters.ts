import { catalog, federation, type FederationOptions } from '../../../packages/hearsay/src/plugins.ts'
import type { HearsayNode } from '../../../packages/hearsay/src/assembly/plan-node.ts'
import type { VirtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'

/** A member of a datacenter. */
export type FederatedNode = HearsayNode<[ReturnType<typeof catalog>, ReturnType<typeof federation>]>

/** With `snapshot`, the members of a LAN pool remember each other through a restart. */
export type DatacenterOptions = FederationOptions & { readonly snapshot?: boolean }

/** The two nodes of a gateway. In the virtual network, each has its own machine. */
export interface VirtualGateway {
  lan: FederatedNode
  wan: HearsayNode
}

/** A LAN pool with gateways and one other member. Its nodes have its name as their region. */
export interface VirtualDatacenter {
  readonly name: string
  readonly gateways: readonly [VirtualGateway, ...VirtualGateway[]]
  readonly member: FederatedNode
  /** Returns all current nodes, for partitions. */
  readonly nodes: () => HearsayNode[]
  /** Kills a gateway's process, and starts it again. */
  restart(gateway: VirtualGateway, join?: readonly string[]): Promise<void>
}

/** Creates datacenters whose pools have already formed, with the given number of gateways by name. */
export async function createDatacenters<Name extends string>(
  net: VirtualNetwork,
  sizes: Readonly<Record<Name, number>>,
  { snapshot = false, ...options }: DatacenterOptions = {},
): Promise<Record<Name, VirtualDatacenter>> {
  const places = Object.entries<number>(sizes).flatMap(([region, size]) =>
    Array.from({ length: size }, (_, i) => ({ region, name: `wan-${i}.${region}` })),
  )
  const wans = await net.createCluster(places.length, (i) => ({ ...places[i], profile: 'wan', label: 'wan' }))
  const datacenters: Record<string, VirtualDatacenter> = {}
  for (const name of Object.keys(sizes)) {
    const own = wans.filter((_, i) => places[i]?.region === name)
    const pluginsOf = (wan?: HearsayNode) => [catalog({ datacenter: name }), federation({ ...options, wan })] as const
    const lans = await net.createCluster(own.length + 1, (i) => ({
      name: `${name}-${i < own.length ? `gateway-${i}` : 'member'}`,
      region: name,
      ...(snapshot && { snapshot: '/snapshot' }),
      plugins: pluginsOf(own[i]),
    }))
    const gateways = own.map((wan, i) => ({ wan, lan: lans[i] })) as [VirtualGateway]
    const member = lans.at(-1) as FederatedNode
    datacenters[name] = {
      name,
      gateways,
      member,
      nodes: () => [member, ...gateways.flatMap(({ lan, wan }) => [lan, wan])],
      async restart(gateway, join = [member.name]) {
        net.crash(gateway.lan)
        gateway.wan = await net.restart(gateway.wan)
        gateway.lan = await net.restart(gateway.lan, { join, plugins: pluginsOf(gateway.wan) })
      },
    }
  }
  return datacenters
}

/** Collects what an iterator yields. */
export function collect<T>(iterator: AsyncIterable<T>): T[] {
  const items: T[] = []
  void (async () => {
    for await (const item of iterator) items.push(item)
  })()
  return items
}
