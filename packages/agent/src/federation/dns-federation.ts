import { HearsayError } from 'hearsay'
import { type CatalogNode, CatalogTable, LIMITS, toNode } from 'hearsay/unstable/admin'
import * as v from 'valibot'
import type { RemoteLookup } from '../dns/remote-lookup.ts'
import type { AgentNode } from '../options.ts'
import { readPeerJson } from '../peer-json.ts'
import type { AgentFederationOptions } from './wan-node.ts'

const NODE_METHOD = 'hearsay.agent.node'

const pairs = v.record(v.string(), v.string())
/** The fields that DNS uses, with the limits of a local node. */
const remoteNodes = v.array(
  v.pipe(
    v.object({ name: v.string(), address: v.string(), meta: pairs, taggedAddresses: pairs }),
    v.transform((node) => toNode(node)),
  ),
)

/**
 * Returns the function that DNS uses to query other datacenters. Also starts answering the node lookups that other
 * datacenters send here.
 */
export function remoteLookup({ federation, catalog }: AgentNode, options: AgentFederationOptions = {}): RemoteLookup {
  const { dnsFailover: failover = 0 } = options
  federation.handle(NODE_METHOD, (payload) => {
    const wanted = Buffer.from(payload.subarray(0, 1024)).toString() // longer than any name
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
      .then((response) => ({ nodes: readNodes(datacenter, response) }))
  }
}

function readNodes(datacenter: string, response: Uint8Array): readonly CatalogNode[] {
  const nodes = readPeerJson(remoteNodes, response, 2 * LIMITS.catalogEntryBytes)
  if (nodes === undefined) throw new HearsayError('ERR_UNDECODABLE', `datacenter "${datacenter}" sent an invalid node`)
  const table = new CatalogTable(datacenter, Date.now)
  for (const node of nodes) table.set(node, [])
  return table.nodes()
}
