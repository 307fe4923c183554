import type { HearsayNode, KeyReport, Member } from 'hearsay'
import { errorMessage } from 'hearsay-common'
import { coordinateBody } from 'hearsay-common/msgpack'
import { withPort } from '../federation/wan-node.ts'
import { memberBody } from '../rpc/member-body.ts'
import { isAuthenticated, requireSomeRead } from './acl.ts'
import type { IndexSource } from './blocking.ts'
import { applyFilter, type FilterShape } from './filter.ts'
import { jsonBody } from './json-body.ts'
import { booleanParam, requireRest } from './query.ts'
import { ConsulError, type ConsulRequest, type ConsulResponse, type ConsulRoute } from './route.ts'
import type { ConsulContext, ConsulTarget } from './target.ts'

/** The release of Consul whose API is emulated. Clients use this version to choose features. */
export const CONSUL_VERSION = '1.17.0'

const UNCHANGING: IndexSource = { index: () => 1, subscribe: () => () => {} }
const MEMBER_STATUS = { alive: 1, suspect: 1, leaving: 2, left: 3, failed: 4 } as const
const MEMBER_SHAPE: FilterShape = { Name: '', Addr: '', Port: 0, Tags: { '*': '' }, Status: 0 }

/** Converts a member to Consul's format. Adds the tags that `consul members` needs for its columns. */
export function memberJson(member: Member, datacenter: string, isWan = false): object {
  const Tags = {
    role: 'node',
    dc: datacenter,
    segment: '',
    build: `${CONSUL_VERSION}:hearsay`,
    vsn: '2',
    ...member.tags,
    ...(isWan && { role: 'consul' }), // the command shows no datacenter for a role that it does not know
  }
  return { ...memberBody(member), Addr: member.host, Tags, Status: MEMBER_STATUS[member.status] }
}

/** Returns the routes for membership, datacenters, coordinates and encryption keys. */
export function clusterRoutes(api: ConsulContext, { node }: ConsulTarget): ConsulRoute[] {
  const { datacenter } = node.catalog.view
  /** Creates a GET route that requires permission to read nodes. */
  const read = (path: string, isForwarded: boolean, json: (request: ConsulRequest) => unknown): ConsulRoute => ({
    methods: ['GET'],
    path,
    isForwarded,
    handle: async (request) => {
      requireSomeRead(request.permissions, 'node')
      return { json: await json(request) }
    },
  })
  const coordinates = (request: ConsulRequest, names: readonly string[]): Promise<ConsulResponse> => {
    requireSomeRead(request.permissions, 'node')
    // Coordinates change with every probe, so a blocking query returns the latest ones at its timeout.
    return api.blocking.run(request, UNCHANGING, () => {
      const json = names.flatMap((Node) => {
        const coordinate = request.permissions.allows('node', Node, 'read') ? node.coordinate(Node) : undefined
        return coordinate === undefined ? [] : [{ Node, Segment: '', Coord: coordinateBody(coordinate) }]
      })
      return request.rest !== '' && json.length === 0 ? { status: 404 } : { json }
    })
  }
  const allNames = (): string[] => node.members().map(({ name }) => name)
  return [
    read('/v1/status/leader', true, async () => (await api.servers()).leader),
    read('/v1/status/peers', true, async () => (await api.servers()).peers),
    read('/v1/catalog/datacenters', false, () => api.datacenters()),
    read('/v1/coordinate/datacenters', false, () => wanCoordinates(api.wan())),
    read('/v1/agent/members', false, (request) => {
      const members = (booleanParam(request, 'wan') ? (api.wan()?.members() ?? []) : node.members())
        .filter(({ name }) => request.permissions.allows('node', name, 'read'))
        .map((member) => memberJson(member, datacenter, booleanParam(request, 'wan')))
      return applyFilter(request, members, MEMBER_SHAPE)
    }),
    { methods: ['GET'], path: '/v1/coordinate/nodes', isForwarded: true, handle: (r) => coordinates(r, allNames()) },
    {
      methods: ['GET'],
      path: '/v1/coordinate/node/',
      isForwarded: true,
      handle: (request) => coordinates(request, [requireRest(request, 'node name')]),
    },
    {
      methods: ['GET'],
      path: '/v1/query', // there are no prepared queries
      handle: (request) => {
        requireSomeRead(request.permissions, 'service')
        return api.blocking.run(request, UNCHANGING, () => ({ json: [] }))
      },
    },
    { methods: ['PUT'], path: '/v1/agent/join/', handle: (request) => join(request, node, api) },
    { methods: ['PUT'], path: '/v1/agent/force-leave/', handle: (request) => forceLeave(request, node, api) },
    {
      methods: ['GET', 'POST', 'PUT', 'DELETE'],
      path: '/v1/operator/keyring',
      handle: (request) => keyring(request, node, datacenter),
    },
  ]
}

function poolOf(request: ConsulRequest, node: HearsayNode, api: ConsulContext): HearsayNode {
  const pool = booleanParam(request, 'wan') ? api.wan() : node
  if (pool === undefined) throw new ConsulError(500, 'This agent is not a gateway, so it has no WAN pool')
  return pool
}

function wanCoordinates(wan: HearsayNode | undefined): object[] {
  const datacenters = new Map<string, object[]>()
  for (const { name, tags } of wan?.members() ?? []) {
    const coordinate = wan?.coordinate(name)
    if (coordinate === undefined || tags['dc'] === undefined) continue
    const Node = name.replace(/\.[^.]*$/, '') // without the datacenter, as `consul rtt -wan` expects
    const others = datacenters.get(tags['dc']) ?? []
    datacenters.set(tags['dc'], [...others, { Node, Segment: '', Coord: coordinateBody(coordinate) }])
  }
  return [...datacenters.keys()]
    .sort()
    .map((name) => ({ Datacenter: name, AreaID: 'wan', Coordinates: datacenters.get(name) }))
}

async function join(request: ConsulRequest, node: HearsayNode, api: ConsulContext): Promise<ConsulResponse> {
  request.permissions.require('agent', node.name, 'write')
  const pool = poolOf(request, node, api)
  const address = requireRest(request, 'address')
  const { joined, failed } = await pool.join(pool === node ? address : withPort(address))
  if (joined.length > 0) return {}
  throw new ConsulError(500, failed.map((each) => `Failed to join ${each.address}: ${each.reason}`).join('\n'))
}

async function forceLeave(request: ConsulRequest, lan: HearsayNode, api: ConsulContext): Promise<ConsulResponse> {
  request.permissions.require('operator', '', 'write')
  const node = poolOf(request, lan, api)
  const name = requireRest(request, 'node name')
  if (node.member(name) === undefined) throw new ConsulError(500, `agent: No node found with name '${name}'`)
  await node.remove(name, { prune: request.query.has('prune'), force: true })
  return {}
}

const KEY_ACTIONS = { POST: 'install', PUT: 'use', DELETE: 'remove' } as const

async function keyring(request: ConsulRequest, { keys }: HearsayNode, datacenter: string): Promise<ConsulResponse> {
  const action = KEY_ACTIONS[request.method as keyof typeof KEY_ACTIONS] as 'install' | 'use' | 'remove' | undefined
  const reveal = request.query.has('raw')
  request.permissions.require('operator', '', action !== undefined || reveal ? 'write' : 'read')
  if (reveal && !isAuthenticated(request.permissions))
    throw new ConsulError(403, 'Permission denied: reading the cluster key needs a token, even from loopback')
  const pending = action === undefined ? keys.list({ reveal }) : keys[action](jsonBody(request).string('Key') ?? '')
  const report: KeyReport = await pending.catch((error: unknown) => {
    throw new ConsulError(500, errorMessage(error))
  })
  const errors = Object.entries(report.errors).map(([name, reason]) => `${name}: ${reason}`)
  if (errors.length > 0)
    throw new ConsulError(500, `${errors.length}/${report.expected} nodes reported failure\n${errors.join('\n')}`)
  if (action !== undefined) return {}
  const { keys: Keys, primaryKeys: PrimaryKeys, expected: NumNodes } = report
  return { json: [{ WAN: false, Datacenter: datacenter, Segment: '', Keys, PrimaryKeys, NumNodes }] }
}
