import type { Finding } from 'hearsay'
import type { ServiceRegistration } from 'hearsay/plugins'
import type { ExternalNode } from 'hearsay/unstable/admin'
import { type Definition, importedName, parseDefinition, shortHash } from './definition.ts'
import { CatalogNames } from './names.ts'
import { type ClusterState, isManaged, keyOf, type KubeService, type KubeSlice } from './objects.ts'
import { DEFINITION, DNS_LABEL, type Port, serviceKeyOf, SOURCE, toPort } from './objects.ts'
import { problem } from './problems.ts'

/**
 * The name of the catalog service that indexes the Services exported from a Kubernetes cluster. It has one instance per
 * exported Service, plus a {@link MANIFEST} instance.
 */
export const EXPORTS = 'hearsay-kubernetes-exports'

/**
 * The id of the manifest. The manifest is a catalog instance that holds a hash of a cluster's exports. Importers use
 * the hash to check that their copy is complete and current.
 */
export const MANIFEST = 'manifest'

/** The key of the built-in Service that identifies a cluster. */
export const API_SERVICE = 'default/kubernetes'

/**
 * The catalog registrations for a Kubernetes cluster's exported Services. The {@link MANIFEST} instance is not
 * included.
 */
export interface ClusterExport {
  readonly services: readonly ServiceRegistration[]
  readonly problems: readonly Finding[]
}

/**
 * Returns whether a Service is marked for export. An imported Service is never exported, because that would create a
 * loop.
 */
export function isExported(service: KubeService): boolean {
  return service.metadata.annotations?.['hearsay/export'] === 'true' && !isManaged('services', service)
}

/**
 * Returns a Kubernetes cluster's name and address in the catalog. Both are derived from the built-in `kubernetes`
 * Service. All agents in the cluster therefore get the same values without configuration.
 */
export function identify(service: KubeService | undefined): Pick<ExternalNode, 'name' | 'address'> {
  const { uid = 'cluster' } = service?.metadata ?? {}
  return { name: `kubernetes-${uid.slice(0, 8)}`, address: service?.spec.clusterIP ?? 'kubernetes.default.svc' }
}

/**
 * Converts the exported Services to catalog instances, one for each port of each pod.
 * @param listed - The cluster's instances that the catalog has now.
 */
export function exportCluster(
  { services, slices }: ClusterState,
  listed: readonly ServiceRegistration[] = [],
): ClusterExport {
  const mainPortOf = recallMainPorts({ services, slices }, listed)
  const names = new CatalogNames()
  const age = (service: KubeService): string => `${service.metadata.creationTimestamp} ${keyOf(service)}`
  const slicesOf = Map.groupBy(
    slices.filter((slice) => !isManaged('endpointslices', slice)),
    serviceKeyOf,
  )
  const problems: Finding[] = []
  const oldestFirst = services.filter(isExported).sort((a, b) => (age(a) < age(b) ? -1 : 1))
  const instances = oldestFirst.flatMap((service) => {
    const ports = names.orderPorts(service, mainPortOf(service))
    const result =
      ports === undefined
        ? 'its annotation hearsay/port is not the name or number of one of its ports'
        : exportService(service, ports, slicesOf.get(keyOf(service)) ?? [], names)
    if (typeof result !== 'string') return result
    problems.push(problem('ERR_KUBERNETES_SKIPPED', `Service ${keyOf(service)} is not exported: ${result}`))
    return []
  })
  return { services: instances, problems: [...problems, ...names.problems] }
}

/**
 * Returns a function that finds the main port of a Service's last export. The catalog forgets that port
 * when all exporters stop, but the cluster's import of its own Service is stored in Kubernetes.
 */
function recallMainPorts(
  { services, slices }: ClusterState,
  listed: readonly ServiceRegistration[],
): (service: KubeService) => Port | undefined {
  const { name: cluster } = identify(services.find((service) => keyOf(service) === API_SERVICE))
  const own = slices.filter(({ metadata }) => metadata.annotations?.[SOURCE]?.endsWith(`/${cluster}`))
  const imported = new Map(own.map((slice) => [serviceKeyOf(slice), slice.metadata.annotations?.[DEFINITION]]))
  const exported = new Map(listed.map(({ id, meta }) => [id, meta?.['definition']]))
  return (service) => {
    const { namespace, name } = service.metadata
    return parseDefinition(exported.get(idOf(service)) ?? imported.get(`${namespace}/${importedName(name)}`))?.ports[0]
  }
}

/** Returns the {@link MANIFEST} instance for `services`. Its health check passes only if `isCurrent` is true. */
export function manifestOf(services: readonly ServiceRegistration[], isCurrent: boolean): ServiceRegistration {
  const checks = [{ id: MANIFEST, name: 'Export is current', status: isCurrent ? 'passing' : 'warning' } as const]
  return { name: EXPORTS, id: MANIFEST, replicate: true, meta: { digest: digestOf(services) }, checks }
}

/** Returns a hash of the instances' ids. The order of the instances does not matter. */
export function digestOf(instances: readonly Pick<ServiceRegistration, 'id'>[]): string {
  const ids = instances.map(({ id = '' }) => id).filter((id) => id !== MANIFEST)
  return shortHash(ids.sort().join(' '))
}

/** Converts one Service to catalog instances. If the Service cannot be exported, returns the reason instead. */
function exportService(
  service: KubeService,
  ports: readonly Port[],
  slices: readonly KubeSlice[],
  names: CatalogNames,
): ServiceRegistration[] | string {
  const { metadata, spec } = service
  const { namespace, name, creationTimestamp: createdAt = '', annotations } = metadata
  const json = JSON.stringify({
    namespace,
    name,
    createdAt,
    headless: spec.clusterIP === 'None',
    ports,
  } satisfies Definition)
  if (parseDefinition(json) === undefined) return 'it needs 1 to 100 ports, and a name that starts with a letter'
  const alias = annotations?.['hearsay/name']
  if (typeof alias === 'string' && !DNS_LABEL.test(alias)) return 'its annotation hearsay/name is not a DNS label'
  const tags = annotations?.['hearsay/tags']?.split(/[,\s]+/).filter((tag) => tag !== '') ?? []
  if (tags.length > 64 || tags.some((tag) => tag.length > 255))
    return 'its annotation hearsay/tags may have 64 tags of 255 characters'
  const id = idOf(service)
  const instances = ports.flatMap(({ name: portName }, index) => {
    const catalogName = names.claim(service, index === 0 ? '' : `-${portName}`)
    return backendsOf(slices, portName, spec.ipFamilies?.[0] ?? 'IPv4').map(([main, other]): ServiceRegistration => {
      const { address, port, isReady } = main
      const endpoint = `${id}.${portName}.${address.length > 39 ? shortHash(address) : address}.${port}`
      return {
        name: catalogName,
        id: endpoint,
        address,
        port,
        ...(other && { taggedAddresses: { ...tagged(main), ...tagged(other) } }),
        tags,
        meta: { 'kubernetes-service': id, 'kubernetes-port': portName },
        replicate: true,
        checks: [{ id: `ready:${endpoint}`, name: 'Kubernetes readiness', status: isReady ? 'passing' : 'critical' }],
      }
    })
  })
  return [{ name: EXPORTS, id, replicate: true, meta: { definition: json } }, ...instances]
}

interface Backend {
  readonly address: string
  readonly port: number
  readonly family: string
  readonly pod: string | undefined
  readonly isReady: boolean
}

/** Returns the backends of a port. A dual-stack pod has two addresses, of which the one of `family` comes first. */
function backendsOf(slices: readonly KubeSlice[], portName: string, family: string): [Backend, Backend?][] {
  const backends = new Map<string, Backend>()
  for (const { ports, endpoints, addressType } of slices) {
    const port = ports?.map(toPort).find(({ name }) => name === portName)?.port ?? 0
    for (const { addresses, conditions, targetRef } of port === 0 ? [] : (endpoints ?? [])) {
      const [address = ''] = addresses
      const isReady = conditions?.ready !== false
      const key = `${address} ${port}`
      if (!isReady && backends.has(key)) continue // an endpoint can be in two slices while it moves
      backends.set(key, { address, port, family: addressType, pod: targetRef?.uid ?? targetRef?.name, isReady })
    }
  }
  const pods = Map.groupBy(backends.values(), ({ pod, address, port }) => `${pod ?? address} ${port}`)
  return [...pods.values()].flatMap((all): [Backend, Backend?][] => {
    const main = all.find((backend) => backend.family === family)
    const other = all.find((backend) => backend.family !== family)
    return main && other && all.length === 2 ? [[main, other]] : all.map((backend) => [backend])
  })
}

/** Returns an address under the tag that Consul's clients and the DNS server read for its family. */
function tagged({ family, address, port }: Backend): ServiceRegistration['taggedAddresses'] {
  return { [`lan_${family.toLowerCase()}`]: { address, port } }
}

function idOf({ metadata }: KubeService): string {
  return `${metadata.name}.${metadata.namespace}`
}
