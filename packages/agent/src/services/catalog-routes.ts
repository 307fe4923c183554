import type { HealthStatus } from 'hearsay/plugins'
import { type JsonFields, jsonBody } from '../consul/json-body.ts'
import { isUuid } from '../consul/query.ts'
import { ConsulError, type ConsulRequest, type ConsulRoute, type Permissions } from '../consul/route.ts'
import type { ConsulRouter } from '../consul/router.ts'
import { checkBodyScope } from '../consul/scopes.ts'
import type { AgentNode } from '../options.ts'
import type { LocalService } from './api.ts'
import { readService } from './consul-format.ts'
import { toService } from './definitions.ts'
import type { ExternalCheck, ExternalNodes, ExternalParts } from './external-nodes.ts'
import { MAX_OUTPUT_BYTES, truncate } from './probes/probe.ts'

type Edit = (parts: ExternalParts, name: string, body: JsonFields, permissions: Permissions) => void

/** Returns `/v1/catalog/register` and `/v1/catalog/deregister`, which manage external nodes. */
export function externalNodeRoutes(
  nodes: Pick<ExternalNodes, 'update'>,
  node: AgentNode,
  router: Pick<ConsulRouter, 'forward'>,
): ConsulRoute[] {
  const { datacenter } = node.catalog.view
  const route = (verb: string, edit: Edit): ConsulRoute => ({
    methods: ['PUT'],
    path: `/v1/catalog/${verb}`,
    isForwarded: true,
    async handle(request: ConsulRequest) {
      const body = jsonBody(request)
      const name = body.string('Node') || fail('Must provide node')
      const wanted = body.string('Datacenter')?.toLowerCase() || datacenter
      if (wanted !== datacenter && request.query.get('dc')) fail('?dc= and the Datacenter in the body differ')
      if (wanted !== datacenter) return router.forward(wanted, request, route(verb, edit))
      request.permissions.require('node', name, 'write')
      if (/\p{Cc}/u.test(name) || Buffer.byteLength(name) > 255) {
        if (verb === 'deregister') return { json: true }
        throw new ConsulError(400, 'A node name must have at most 255 bytes, and no control characters')
      }
      const isMember = node.members().some((member) => member.name === name && member.status !== 'left')
      await nodes.update(name, (parts) => {
        if (isMember && (verb === 'register' || parts.node === undefined))
          throw new ConsulError(
            400,
            `Node "${name}" is a member: use /v1/agent on it, or force-leave it if it has failed`,
          )
        edit(parts, name, body, request.permissions)
      })
      return { json: true }
    },
  })
  return [route('register', register), route('deregister', deregister)]
}

/** Throws an error with status 500. Consul uses that status for invalid requests to these routes. */
function fail(message: string): never {
  throw new ConsulError(500, message)
}

function register(parts: ExternalParts, name: string, body: JsonFields, permissions: Permissions): void {
  if (parts.node === undefined || body.boolean('SkipNodeUpdate') !== true) parts.node = readNode(name, body)
  const service = readExternalService(body)
  if (service !== undefined) {
    for (const each of [service, parts.services.get(service.id) ?? service])
      permissions.require('service', each.name, 'write')
    parts.services.set(service.id, service)
  }
  for (const fields of [body.object('Check') ?? [], body.objects('Checks') ?? []].flat()) {
    const check = readExternalCheck(name, fields)
    if (check.serviceId !== '' && !parts.services.has(check.serviceId))
      fail(`failed inserting check: Missing service registration on node "${name}"`)
    for (const each of [check, parts.checks.get(check.id)]) requireService(parts, each?.serviceId, permissions)
    parts.checks.set(check.id, check)
  }
}

function requireService(parts: ExternalParts, id: string | undefined, permissions: Permissions): void {
  const service = parts.services.get(id ?? '')
  if (service !== undefined) permissions.require('service', service.name, 'write')
}

function deregister(parts: ExternalParts, _name: string, body: JsonFields, permissions: Permissions): void {
  const serviceId = body.string('ServiceID')
  const checkId = body.string('CheckID')
  const affected = serviceId ? [serviceId] : checkId ? [parts.checks.get(checkId)?.serviceId] : parts.services.keys()
  for (const id of affected) requireService(parts, id, permissions)
  if (serviceId) parts.services.delete(serviceId)
  else if (checkId) parts.checks.delete(checkId)
  else parts.node = undefined
}

function readNode(name: string, body: JsonFields): ExternalParts['node'] {
  const id = body.string('ID') ?? ''
  const address = body.string('Address') || fail('Must provide address if SkipNodeUpdate is not set')
  if (id !== '' && !isUuid(id)) fail('Bad node ID: it must be a UUID')
  return {
    name,
    id,
    address,
    meta: body.stringMap('NodeMeta') ?? {},
    taggedAddresses: body.stringMap('TaggedAddresses') ?? {},
  }
}

function readExternalService(body: JsonFields): LocalService | undefined {
  if (body.object('Service') === undefined) return undefined
  const definition = readService(body.raw('Service'), 'request')
  if (!definition.name) fail('Must provide service name with ID')
  const isUnweighted = !definition.weights?.passing && !definition.weights?.warning // Go clients always send weights
  const { service } = toService({
    ...definition,
    checks: [],
    ...(isUnweighted && { weights: { passing: 1, warning: 1 } }),
  })
  return { ...service, taggedAddresses: definition.taggedAddresses ?? {} }
}

function readExternalCheck(node: string, fields: JsonFields): ExternalCheck {
  checkBodyScope(fields.value)
  const [name = '', notes = '', output = '', type = '', serviceId = ''] = [
    'Name',
    'Notes',
    'Output',
    'Type',
    'ServiceID',
  ].map((field) => fields.string(field))
  const owner = fields.string('Node') || node
  if (owner !== node) fail(`check node "${owner}" does not match node "${node}"`)
  const status = (fields.string('Status') || 'critical') as HealthStatus // the catalog validates it
  return {
    id: fields.string('CheckID') || name,
    name,
    status,
    notes,
    output: truncate(output, MAX_OUTPUT_BYTES),
    type,
    serviceId,
  }
}
