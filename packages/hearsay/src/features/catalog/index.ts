import { checkOptions } from 'hearsay-common'
import type { Plugin } from '../../node/plugin.ts'
import { serf } from '../serf/index.ts'
import type { CatalogApi, CatalogOptions, CatalogStats } from './api.ts'
import { NodeCatalog } from './catalog.ts'
import { checkGrace } from './entries.ts'
import { Listing } from './listing.ts'
import { CatalogGossip } from './protocol/catalog-gossip.ts'
import { CATALOG_PROTOCOL } from './protocol/protocol.ts'
import { DATACENTER } from './records.ts'

export type * from './api.ts'
export { DATACENTER, DATACENTER_NAME, NODE_DESCRIPTION, SERVICE } from './records.ts'
export { selectInstances } from './select.ts'
export { CatalogTable } from './table.ts'

/**
 * Adds `node.catalog`: each member registers its own services, and every member with this plugin has a copy of all
 * services. Changes spread by rumor mongering. Missed changes are recovered by Scuttlebutt reconciliation (van Renesse
 * et al. 2008).
 *
 * @throws {HearsayError} `ERR_BAD_OPTION` if an option is invalid.
 * @example
 * const node = await createNode({ plugins: [catalog()] })
 * node.catalog.register({ name: 'orders', port: 8080 })
 * console.log(await node.catalog.discover('orders'))
 */
export function catalog(options: CatalogOptions = {}): Plugin<CatalogApi, never, { readonly catalog: CatalogStats }> {
  checkOptions(options, { datacenter: DATACENTER, restartGraceMs: 'number', bootId: 'string' })
  const { datacenter = 'dc1', restartGraceMs = 15_000, bootId } = options
  const graceMs = checkGrace(restartGraceMs)
  return {
    name: 'catalog',
    cluster: options.datacenter,
    setup(context) {
      const { node, membership, trust } = context
      const instance = Number.parseInt(node.instance, 16)
      const mounted = context.mount(CATALOG_PROTOCOL, (env, peers) => new CatalogGossip(env, peers, instance, trust))
      const { layer } = mounted
      const listing = new Listing(context, datacenter, (name) => (name === node.name ? layer.own : layer.stateOf(name)))
      mounted.on('state-changed', ({ member }) => listing.invalidate(member))
      mounted.on('entries-received', ({ member, entries }) => listing.prepare(member, entries))
      mounted.on('state-too-large', ({ member }) => listing.reportTooLarge(member))
      for (const type of ['join', 'leave', 'fail', 'update', 'reap'] as const)
        membership.serf.on(type, ({ member }) => listing.invalidate(member.node))
      if (trust !== undefined) {
        listing.reserveName(node.name, true)
        membership.serf.on('join', ({ member }) => listing.reserveName(member.node, true))
        membership.serf.on('reap', ({ member }) => listing.reserveName(member.node, false))
        trust.onRevocation((key) => {
          for (const { name } of node.members()) if (trust.publicKeyOf(name) === key) listing.invalidate(name)
        })
      }

      let isClosed = false
      context.hook('start', () => void context.joined.then(() => isClosed || context.run(() => layer.onJoined())))
      context.hook('closing', () => void (isClosed = true))
      context.diagnose(() =>
        layer.unreadable.slice(0, 5).map((name) => ({
          code: 'ERR_NOT_CAUGHT_UP',
          message: `the catalog lacks the services of ${name}, which is alive but does not send them`,
          advice: `check that TCP connections to it are allowed: run "hearsay reach ${name}"`,
        })),
      )
      context.stats(() => {
        const { table, restarting } = listing
        const instances = { passing: 0, warning: 0, critical: 0 }
        for (const { name } of table.nodes()) for (const { status } of table.instancesOn(name)) instances[status]++
        const nodes = table.nodes().length
        const services = table.services().size
        return { catalog: { isReady: api.isReady, nodes, services, instances, restarting } }
      })

      const coordinates = context.use(serf())
      const rtt = (a: string, b: string = node.name): number | undefined => {
        if (a === b) return 0
        return node.member(a) && node.member(b) && coordinates.rtt(a, b)
      }
      const api = new NodeCatalog(context, mounted, listing, { graceMs, bootId }, rtt)
      return { catalog: api }
    },
  }
}
