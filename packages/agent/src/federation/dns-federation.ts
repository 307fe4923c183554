import type { CatalogNode } from 'hearsay/plugins'
import type { RemoteLookup } from '../dns/remote-lookup.ts'
import type { AgentNode } from '../options.ts'
import type { AgentFederationOptions } from './wan-node.ts'

const NODE_METHOD = 'hearsay.agent.node'

/**
 * Returns the function that DNS uses to query other datacenters. Also starts answering the node lookups that other
 * datacenters send here.
 */
export function remoteLookup({ federation, catalog }: AgentNode, options: AgentFederationOptions = {}): RemoteLookup {
  const { dnsFailover: failover = 0 } = options
  federation.handle(NODE_METHOD, (payload) => {
    const wanted = Buffer.from(payload).toString()
    return JSON.stringify(catalog.view.nodes().filter(({ name }) => name.toLowerCase() === wanted))
  })
  return ({ datacenter, service, node = '', tags, passing }, signal) => {
    if (datacenter === undefined)
      return failover === 0 || service === undefined
        ? undefined
        : federation.discover(service, { failover, tags, passing, signal })
    // All instances, so that `hearsay dns` can say why some are left out.
    if (service !== undefined) return federation.discover(service, { datacenter, passing: false, signal })
    return federation
      .request(datacenter, NODE_METHOD, node, { idempotent: true, signal })
      .then((response) => ({ nodes: JSON.parse(Buffer.from(response).toString()) as CatalogNode[] }))
  }
}
