import type { Service, ServiceInstance } from 'hearsay/plugins'
import type { CatalogNode, HealthCheck } from 'hearsay/unstable/admin'
import type { FilterShape } from './filter.ts'

/** Converts a node to Consul's format. */
export function nodeJson(node: CatalogNode): object {
  const { createIndex: CreateIndex, modifyIndex: ModifyIndex } = node
  return { ...nodeFields(node), Meta: node.meta, CreateIndex, ModifyIndex }
}

function nodeFields({ id, name, address, datacenter, taggedAddresses }: CatalogNode): object {
  return { ID: id, Node: name, Address: address, Datacenter: datacenter, TaggedAddresses: taggedAddresses }
}

/** A service in Consul's format. */
export type ServiceJson = Readonly<Record<string, unknown>> & { readonly ID: string }

/** Converts a service to Consul's JSON. Includes only the fields that the catalog and `/v1/agent` have in common. */
export function serviceFields(service: Omit<Service, 'checks'>): ServiceJson {
  const tagged = Object.entries(service.taggedAddresses).map(
    ([name, { address, port }]) => [name, { Address: address, Port: port }] as const,
  )
  return {
    ID: service.id,
    Service: service.name,
    Tags: service.tags,
    Address: service.address,
    TaggedAddresses: tagged.length === 0 ? undefined : Object.fromEntries(tagged),
    Meta: service.meta,
    Port: service.port,
    Weights: { Passing: service.weights.passing, Warning: service.weights.warning },
    EnableTagOverride: service.enableTagOverride,
  }
}

/** Converts an instance to Consul's format, without its node and its checks. */
export function serviceJson(instance: ServiceInstance): ServiceJson {
  const { createIndex: CreateIndex, modifyIndex: ModifyIndex } = instance
  return { ...serviceFields(instance), Proxy: { MeshGateway: {}, Expose: {} }, Connect: {}, CreateIndex, ModifyIndex }
}

/** Converts a service instance to an entry of `/v1/catalog/service`, with field names such as `ServiceName`. */
export function catalogServiceJson(instance: ServiceInstance): {
  readonly NodeMeta: Readonly<Record<string, string>>
  readonly ServiceName: string
  readonly ServiceTags: readonly string[]
} {
  const { Service: _name, Tags: _tags, CreateIndex, ModifyIndex, ...fields } = serviceJson(instance)
  const { node, name: ServiceName, tags: ServiceTags } = instance
  const service = { ServiceKind: '', ServiceName, ServiceTags, ...prefixed(fields), CreateIndex, ModifyIndex }
  return { ...nodeFields(node), NodeMeta: node.meta, ...service }
}

/** Converts an instance to an entry of `/v1/health/service`. */
export function healthServiceJson(instance: ServiceInstance): object {
  const { node } = instance
  return {
    Node: nodeJson(node),
    Service: serviceJson(instance),
    Checks: [...checksJson(node), ...checksJson(node, instance)],
  }
}

/** A check in Consul's format. */
export interface CheckJson {
  readonly Node: string
  readonly CheckID: string
  readonly Status: string
  readonly [field: string]: unknown
}

/** Converts the checks of an instance, or the node's own checks if no instance is given. */
export function checksJson(node: CatalogNode, instance?: ServiceInstance): CheckJson[] {
  const owner = instance ?? node
  const sorted = owner.checks.toSorted((a, b) => (a.id.toLowerCase() < b.id.toLowerCase() ? -1 : 1)) // as Consul's index
  return sorted.map((check) => checkJson(check, node.name, instance, owner))
}

/** Converts a check to Consul's format. For a node check, `instance` is undefined. The indexes default to 0. */
export function checkJson(
  { id, name, status, notes, output, type }: HealthCheck,
  nodeName: string,
  instance: Pick<Service, 'id' | 'name' | 'tags'> | undefined,
  { createIndex = 0, modifyIndex = 0 }: Partial<Pick<CatalogNode, 'createIndex' | 'modifyIndex'>> = {},
): CheckJson {
  return {
    Node: nodeName,
    CheckID: id,
    Name: name,
    Status: status,
    Notes: notes,
    Output: output,
    ServiceID: instance?.id ?? '',
    ServiceName: instance?.name ?? '',
    ServiceTags: instance?.tags ?? [],
    Type: type,
    Definition: {},
    CreateIndex: createIndex,
    ModifyIndex: modifyIndex,
  }
}

function prefixed<T>(fields: Readonly<Record<string, T>>): Record<string, T> {
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [`Service${name}`, value]))
}

const MAP = { '*': '' }
const NODE_FIELDS = { ID: '', Node: '', Address: '', Datacenter: '', TaggedAddresses: MAP }
const SERVICE_FIELDS = {
  Kind: '',
  ID: '',
  Tags: [''],
  Address: '',
  TaggedAddresses: { '*': { Address: '', Port: 0 } },
  Meta: MAP,
  Port: 0,
  Weights: { Passing: 0, Warning: 0 },
  EnableTagOverride: false,
  Connect: { Native: false },
}
const node = { ...NODE_FIELDS, Meta: MAP }
const service = { ...SERVICE_FIELDS, Service: '' }
const check = {
  Node: '',
  CheckID: '',
  Name: '',
  Status: '',
  Notes: '',
  Output: '',
  Type: '',
  ServiceID: '',
  ServiceName: '',
  ServiceTags: [''],
}

type Kind = 'node' | 'service' | 'check' | 'catalogService' | 'healthService' | 'agentService' | 'agentCheck'

/** The fields that `?filter` can select in each kind of entry. */
export const SHAPES: Readonly<Record<Kind, FilterShape>> = {
  node,
  service,
  check,
  catalogService: { ...NODE_FIELDS, NodeMeta: MAP, ServiceName: '', ...prefixed<FilterShape>(SERVICE_FIELDS) },
  healthService: { Node: node, Service: service, Checks: [check] },
  agentService: { ...service, Datacenter: '' },
  agentCheck: { ...check, Interval: '', Timeout: '' },
}
