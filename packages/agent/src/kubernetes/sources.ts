import type { Finding } from 'hearsay'
import type { ServiceInstance } from 'hearsay/plugins'
import { type Definition, importedName, parseDefinition } from './definition.ts'
import { digestOf, EXPORTS, MANIFEST } from './export.ts'
import { problem } from './problems.ts'

/** The tag that selects a catalog service for import. */
const IMPORT_TAG = 'kubernetes-import'

/** A backend that serves one port of a Kubernetes Service. */
export interface Endpoint {
  readonly portName: string
  readonly address: string
  readonly port: number
  readonly ready: boolean
}

/**
 * The definition and endpoints that one source contributes to an imported Service. The definition already uses the
 * imported Service's name.
 */
export interface Offer {
  readonly definition: Definition
  readonly endpoints: readonly Endpoint[]
}

/**
 * A source of endpoints to import. It is either a Kubernetes cluster (named `DATACENTER/NODE`) or a datacenter's tagged
 * services (named `DATACENTER/catalog`). A source that is missing from a list might still exist, because lists omit
 * incomplete and outdated sources.
 */
export interface Source {
  readonly name: string
  readonly offers: readonly Offer[]
}

/** The synchronized sources of one datacenter. */
export interface Sources {
  readonly sources: readonly Source[]
  readonly problems: readonly Finding[]
}

/**
 * Finds the import sources in a datacenter. `instances` must come from an up-to-date copy of that datacenter's catalog.
 * @param namespace - The namespace for services that run outside Kubernetes.
 */
export function readSources(datacenter: string, instances: readonly ServiceInstance[], namespace: string): Sources {
  const problems: Finding[] = []
  const define = (json: string | undefined, subject: string): Definition[] => {
    const definition = parseDefinition(json)
    if (definition !== undefined) return [definition]
    const reason = 'Kubernetes needs a port, and a name of 1 to 63 letters, digits and "-" that starts with a letter'
    problems.push(problem('ERR_KUBERNETES_SKIPPED', `service "${subject}" in ${datacenter} is not imported: ${reason}`))
    return []
  }
  const exportOf = ({ meta }: ServiceInstance): string => meta['kubernetes-service'] ?? ''
  const exported = instances.filter((instance) => instance.name === EXPORTS || exportOf(instance) !== '')
  const clusters = [...Map.groupBy(exported, ({ node }) => node.name)].flatMap(([cluster, all]) => {
    const manifest = all.find(({ id }) => id === MANIFEST)
    if (manifest?.status !== 'passing' || manifest.meta['digest'] !== digestOf(all)) return []
    const endpoints = Map.groupBy(all, exportOf)
    const records = all.filter(({ name, id, meta }) => name === EXPORTS && id !== MANIFEST && 'definition' in meta)
    const offers = records.flatMap(({ id, meta }) =>
      define(meta['definition'], id).map((definition) => ({
        definition: { ...definition, name: importedName(definition.name) },
        endpoints: (endpoints.get(id) ?? []).flatMap(podEndpoints),
      })),
    )
    return [{ name: `${datacenter}/${cluster}`, offers }]
  })
  const tagged = instances.filter((instance) => instance.tags.includes(IMPORT_TAG) && exportOf(instance) === '')
  const offers = [...Map.groupBy(tagged, ({ name }) => name.toLowerCase())].flatMap(([name, all]) => {
    const numbers = [...new Set(all.map(servicePort))].sort((a, b) => a - b)
    const ports = numbers.map((port) => ({ name: `tcp-${port}`, port, protocol: 'TCP' }))
    const json = JSON.stringify({ namespace, name, createdAt: 'none', headless: false, ports })
    const endpoints = all.map((instance) => toEndpoint(instance, `tcp-${servicePort(instance)}`))
    return define(json, name).map((definition) => ({ definition, endpoints }))
  })
  return { sources: [...clusters, { name: `${datacenter}/catalog`, offers }], problems }
}

function servicePort({ meta, port }: ServiceInstance): number {
  return Number(meta['kubernetes-service-port'] ?? port)
}

/** Returns the endpoints of an exported instance: two for a dual-stack pod, and otherwise one. */
function podEndpoints(instance: ServiceInstance): Endpoint[] {
  const endpoint = toEndpoint(instance, instance.meta['kubernetes-port'] ?? '')
  const addresses = Object.values(instance.taggedAddresses).map(({ address }) => address)
  return Array.from(new Set([endpoint.address, ...addresses]), (address) => ({ ...endpoint, address }))
}

function toEndpoint({ host, port, status }: ServiceInstance, portName: string): Endpoint {
  return { portName, address: host, port, ready: status !== 'critical' }
}
