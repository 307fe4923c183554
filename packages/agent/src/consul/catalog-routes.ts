import { formatHostPort } from 'hearsay-common'
import { type CatalogNode, selectInstances } from 'hearsay/unstable/admin'
import type { ServiceInstance } from 'hearsay/plugins'
import { requireSomeRead } from './acl.ts'
import {
  catalogServiceJson,
  type CheckJson,
  checksJson,
  healthServiceJson,
  nodeJson,
  serviceJson,
  SHAPES,
} from './catalog-json.ts'
import type { CatalogReads, Dependency, Render } from './catalog-reads.ts'
import type { CatalogSelection } from './catalog-selection.ts'
import { applyFilter } from './filter.ts'
import { booleanParam, requireRest } from './query.ts'
import type { ConsulRequest, ConsulRoute } from './route.ts'

/** Authorizes a request, and returns the part of the catalog that the response depends on. */
type Scope = (request: ConsulRequest) => Dependency

/** Returns the routes that read the catalog: `/v1/catalog`, `/v1/health` and `/v1/sd/prometheus`. */
export function catalogRoutes(reads: CatalogReads): ConsulRoute[] {
  const route = (path: string, scope: Scope, render: Render): ConsulRoute => ({
    methods: ['GET'],
    path,
    isForwarded: true,
    handle: (request) => reads.answer(request, path, scope(request), render),
  })
  return [
    route('/v1/catalog/nodes', allNodes, (selection, request) =>
      applyFilter(request, selection.nodes().map(nodeJson), SHAPES.node),
    ),
    route('/v1/catalog/services', allServices, listServices),
    route('/v1/catalog/service/', oneService, (selection, request) =>
      applyFilter(request, instancesOf(selection, request).map(catalogServiceJson), SHAPES.catalogService),
    ),
    route('/v1/catalog/node/', oneNode, async (selection, request) => {
      const { Node, Services } = await nodeServices(selection, request)
      return Node && { Node, Services: Object.fromEntries((Services ?? []).map((service) => [service.ID, service])) }
    }),
    route('/v1/catalog/node-services/', oneNode, nodeServices),
    route('/v1/health/service/', oneService, (selection, request) => {
      const instances = instancesOf(selection, request, booleanParam(request, 'passing'))
      return applyFilter(request, instances.map(healthServiceJson), SHAPES.healthService)
    }),
    route('/v1/health/checks/', oneService, (selection, request) => {
      const instances = selection.instances(selection.view.instances(request.rest))
      const checks = instances.flatMap((instance) => checksJson(instance.node, instance))
      return applyFilter(request, checks.sort(byNodeAndId), SHAPES.check)
    }),
    route('/v1/health/node/', oneNode, (selection, request) => {
      const node = selection.node(request.rest)
      return applyFilter(request, node === undefined ? [] : checksOn(selection, node), SHAPES.check)
    }),
    route('/v1/health/state/', allChecks, (selection, request) => {
      const state = request.rest.toLowerCase()
      const checks = selection.nodesWithServices().flatMap((node) => checksOn(selection, node))
      const inState = checks.filter(({ Status }) => state === 'any' || Status === state)
      return applyFilter(request, inState, SHAPES.check)
    }),
    route('/v1/sd/prometheus', allInstances, (selection, request) => {
      const wanted = request.query.getAll('service').filter((name) => name !== '')
      const names = wanted.length > 0 ? wanted : [...selection.view.services().keys()]
      const passing = booleanParam(request, 'passing')
      return [...new Set(names.filter((name) => selection.mayRead('service', name)).map((name) => name.toLowerCase()))]
        .flatMap((rest) => instancesOf(selection, { ...request, rest }, passing))
        .map(prometheusTargets)
    }),
  ]
}

function allNodes({ permissions }: ConsulRequest): Dependency {
  requireSomeRead(permissions, 'node')
  return 'nodes'
}

function allServices({ permissions, query }: ConsulRequest): Dependency {
  requireSomeRead(permissions, 'service')
  if (!query.has('node-meta') && !query.get('filter')) return 'services'
  requireSomeRead(permissions, 'node')
  return 'all'
}

function allInstances({ permissions }: ConsulRequest): Dependency {
  requireSomeRead(permissions, 'service')
  requireSomeRead(permissions, 'node')
  return 'all'
}

function allChecks(request: ConsulRequest): Dependency {
  requireRest(request, 'check state')
  requireSomeRead(request.permissions, 'node')
  return request.query.has('node-meta') ? 'all' : 'checks'
}

function oneService(request: ConsulRequest): Dependency {
  const name = requireRest(request, 'service name')
  request.permissions.require('service', name, 'read')
  requireSomeRead(request.permissions, 'node')
  return `service:${name.toLowerCase()}`
}

function oneNode(request: ConsulRequest): Dependency {
  const name = requireRest(request, 'node name')
  request.permissions.require('node', name, 'read')
  return `node:${name}`
}

function instancesOf(selection: CatalogSelection, { rest, query }: ConsulRequest, passing = false): ServiceInstance[] {
  const tags = query.getAll('tag')
  const visible = selection.instances(selection.view.instances(rest))
  const selected = new Set(selectInstances(visible, { tags, passing }, () => undefined))
  return visible.filter((instance) => selected.has(instance))
}

async function listServices(selection: CatalogSelection, request: ConsulRequest): Promise<object> {
  const { view } = selection
  if (!request.query.has('node-meta') && !request.query.get('filter'))
    return Object.fromEntries([...view.services()].filter(([name]) => selection.mayRead('service', name)))
  const instances = selection.nodesWithServices().flatMap(({ name }) => selection.instances(view.instancesOn(name)))
  const entries = await applyFilter(request, instances.map(catalogServiceJson), SHAPES.catalogService)
  const tags = new Map<string, Set<string>>()
  for (const { ServiceName, ServiceTags } of entries) {
    const union = tags.get(ServiceName) ?? new Set()
    for (const tag of ServiceTags) union.add(tag)
    tags.set(ServiceName, union)
  }
  return Object.fromEntries([...tags.keys()].sort().map((name) => [name, [...(tags.get(name) ?? [])].sort()]))
}

async function nodeServices(
  selection: CatalogSelection,
  request: ConsulRequest,
): Promise<{ Node: object | null; Services: readonly { readonly ID: string }[] | null }> {
  const node = selection.node(request.rest)
  const instances = selection.instances(selection.view.instancesOn(node?.name ?? ''))
  const Services = await applyFilter(request, instances.map(serviceJson), SHAPES.service)
  return node === undefined ? { Node: null, Services: null } : { Node: nodeJson(node), Services }
}

/** Returns the checks of a node and of its instances, sorted by id as Consul sorts them. */
function checksOn(selection: CatalogSelection, node: CatalogNode): CheckJson[] {
  const instances = selection.instances(selection.view.instancesOn(node.name))
  const checks = [...checksJson(node), ...instances.flatMap((instance) => checksJson(node, instance))]
  return checks.sort(byNodeAndId)
}

function byNodeAndId(a: CheckJson, b: CheckJson): number {
  if (a.Node !== b.Node) return a.Node < b.Node ? -1 : 1
  return a.CheckID.toLowerCase() < b.CheckID.toLowerCase() ? -1 : 1
}

/** Converts an instance to a target group of Prometheus's `http_sd_configs`. */
function prometheusTargets({ name, id, host, port, tags, meta, status, node }: ServiceInstance): object {
  const withPrefix = (prefix: string, map: object): [string, unknown][] =>
    Object.entries(map).map(([key, value]) => [prefix + key.replace(/\W/g, '_'), value])
  const labels = {
    service: name,
    service_id: id,
    node: node.name,
    dc: node.datacenter,
    health: status,
    tags: `,${tags.join(',')},`,
    ...Object.fromEntries([...withPrefix('service_metadata_', meta), ...withPrefix('metadata_', node.meta)]),
  }
  return { targets: [formatHostPort(host, port)], labels: Object.fromEntries(withPrefix('__meta_hearsay_', labels)) }
}
