/** The parts of Kubernetes' objects that hearsay reads and writes. */
export interface KubeObject {
  readonly metadata: {
    readonly namespace: string
    readonly name: string
    readonly uid?: string | undefined
    readonly resourceVersion?: string | undefined
    readonly creationTimestamp?: string
    readonly labels?: Readonly<Record<string, string>>
    readonly annotations?: Readonly<Record<string, string | null>>
  }
}

/** A port of a Service or an EndpointSlice. */
export interface Port {
  readonly name: string
  readonly port: number
  readonly protocol: string
}

/** A `v1` Service. */
export interface KubeService extends KubeObject {
  readonly spec: {
    readonly clusterIP?: string
    readonly ipFamilyPolicy?: string
    readonly ipFamilies?: readonly string[]
    readonly ports?: Partial<Port>[]
  }
}

/** A `discovery.k8s.io/v1` EndpointSlice. */
export interface KubeSlice extends KubeObject {
  readonly addressType: string
  readonly ports?: readonly Partial<Port>[] | null
  readonly endpoints?: readonly KubeEndpoint[] | null
}

/** An endpoint of a slice. A dual-stack pod is in one slice for each address family, with the same `targetRef`. */
interface KubeEndpoint {
  readonly addresses: string[]
  readonly conditions?: { ready?: boolean }
  readonly targetRef?: { readonly uid?: string; readonly name?: string }
}

/** The objects of one cluster. */
export interface ClusterState {
  readonly services: readonly KubeService[]
  readonly slices: readonly KubeSlice[]
}

/** The resources that hearsay uses. */
export type Resource = 'services' | 'endpointslices'

/** Matches a DNS label, which is the format of a namespace and of a port name. */
export const DNS_LABEL: RegExp = /^[a-z0-9](?:[-a-z0-9]{0,61}[a-z0-9])?$/

/** The label that ties an EndpointSlice to its Service. */
export const SERVICE_NAME = 'kubernetes.io/service-name'

/** The annotation that records where a slice came from. */
export const SOURCE = 'hearsay/source'

/** The annotation that holds the Service's definition, as JSON. The definition comes from the slice's source. */
export const DEFINITION = 'hearsay/definition'

/** The labels that mark an object as hearsay's own. */
export const MANAGED_BY = {
  services: 'app.kubernetes.io/managed-by',
  endpointslices: 'endpointslice.kubernetes.io/managed-by',
} as const

/**
 * The value of the `managed-by` label on imported objects. Other tools, such as Helm, also set this label, so hearsay
 * needs a distinct value.
 */
export const MANAGER = 'hearsay-import'

/** Returns whether an importer created the object. */
export function isManaged(resource: Resource, { metadata }: KubeObject): boolean {
  return metadata.labels?.[MANAGED_BY[resource]] === MANAGER
}

/** Returns `namespace/name`. */
export function keyOf({ metadata }: KubeObject): string {
  return `${metadata.namespace}/${metadata.name}`
}

/** Returns the key of the Service that a slice belongs to. */
export function serviceKeyOf({ metadata }: KubeObject): string {
  return `${metadata.namespace}/${metadata.labels?.[SERVICE_NAME]}`
}

/** Returns only the name, number and protocol of a port, with defaults filled in. */
export function toPort({ name = '', port = 0, protocol = 'TCP' }: Partial<Port>): Port {
  return { name, port, protocol }
}
