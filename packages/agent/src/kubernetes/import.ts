import { isDeepStrictEqual } from 'node:util'
import type { Finding } from 'hearsay'
import { type Definition, describePort, mergeDefinitions, parseDefinition } from './definition.ts'
import { type ClusterState, isManaged, keyOf, type KubeObject, type KubeService } from './objects.ts'
import {
  DEFINITION,
  type KubeSlice,
  MANAGED_BY,
  MANAGER,
  type Resource,
  serviceKeyOf,
  SOURCE,
  toPort,
} from './objects.ts'
import { problem } from './problems.ts'
import { buildSlices, SYNCED_AT } from './slices.ts'
import type { Offer, Source } from './sources.ts'

const CONFLICT = 'hearsay/conflict'

/**
 * An imported Service without EndpointSlices is deleted only after it reaches this age. Until then, another importer
 * may still be creating the slices.
 */
const NEW_MS = 30_000

/** How long a Service and its cluster IP are kept after all of its endpoints have expired. */
const KEEP_EXPIRED_MS = 86_400_000

/**
 * A write request to the API server. A patch or deletion succeeds only if the object still has the expected
 * `resourceVersion`.
 */
export interface Write {
  readonly verb: 'create' | 'patch' | 'delete'
  readonly resource: Resource
  readonly object: KubeObject
}

/** The input of {@link planImports}. Times are in milliseconds since the Unix epoch. */
export interface ImportInput extends ClusterState {
  readonly sources: readonly Source[]
  readonly now: number
  readonly expireAfterMs: number
  /** The `staleSince` of the previous plan. */
  readonly staleSince: ReadonlyMap<string, number>
}

/** The writes that bring a Kubernetes cluster up to date with the import sources. */
export interface ImportPlan {
  readonly writes: Write[]
  readonly problems: Finding[]
  /** Maps a source's name to the time when this importer first noticed that the source was out of sync. */
  readonly staleSince: Map<string, number>
}

/** Plans the Kubernetes writes that are needed to import the services of `input.sources`. */
export function planImports(input: ImportInput): ImportPlan {
  const { sources, now, expireAfterMs } = input
  const plan: ImportPlan = { writes: [], problems: [], staleSince: new Map() }
  const managed = input.slices.filter((slice) => isManaged('endpointslices', slice))
  const retained = new Set<KubeSlice>()
  const expired = new Set<KubeSlice>()
  for (const [source, slices] of Map.groupBy(managed, sourceOf)) {
    if (sources.some(({ name }) => name === source)) continue
    const since = input.staleSince.get(source) ?? now
    plan.staleSince.set(source, since)
    const syncedAt = slices.reduce((latest, slice) => Math.max(latest, syncTimeOf(slice)), 0)
    const overdueMs = now - Math.max(since, syncedAt) - expireAfterMs
    const isExpired = overdueMs >= 0
    if (overdueMs < KEEP_EXPIRED_MS) for (const slice of slices) (isExpired ? expired : retained).add(slice)
    const outcome = isExpired ? 'have expired' : `are from ${new Date(syncedAt).toISOString()}, and will expire`
    if (isExpired || now - since >= expireAfterMs / 20)
      plan.problems.push(
        problem('ERR_KUBERNETES_STALE', `${source} is not synchronized: its imported endpoints ${outcome}`),
      )
  }
  const offers = Map.groupBy(
    sources.flatMap((source) => source.offers.map((offer) => ({ ...offer, source: source.name }))),
    ({ definition }) => keyOf({ metadata: definition }),
  )
  const slicesOf = Map.groupBy(managed, serviceKeyOf)
  const services = new Map(input.services.map((service) => [keyOf(service), service]))
  const imported = input.services.filter((service) => isManaged('services', service)).map(keyOf)
  for (const key of new Set([...offers.keys(), ...slicesOf.keys(), ...imported])) {
    const slices = slicesOf.get(key) ?? []
    const stale = slices.filter((slice) => retained.has(slice))
    const service = services.get(key)
    const isOwn = service !== undefined && isManaged('services', service)
    if (isOwn && !offers.has(key) && slices.length > 0 && slices.every((slice) => expired.has(slice)))
      plan.writes.push(...slices.flatMap(removeEndpoints))
    else planService({ key, service, slices, stale, offers: offers.get(key) ?? [] }, input, plan)
  }
  return plan
}

interface Import {
  readonly key: string
  readonly service: KubeService | undefined
  readonly slices: readonly KubeSlice[]
  /** The slices whose source is out of sync. They are kept until they expire. */
  readonly stale: readonly KubeSlice[]
  readonly offers: readonly (Offer & { readonly source: string })[]
}

function planService({ key, service, slices, stale, offers }: Import, input: ImportInput, plan: ImportPlan): void {
  const definitions = new Map(offers.map(({ source, definition }) => [source, definition]))
  for (const slice of stale) {
    const definition = parseDefinition(slice.metadata.annotations?.[DEFINITION])
    if (definition !== undefined && keyOf({ metadata: definition }) === key)
      definitions.set(sourceOf(slice), definition)
  }
  const merged = definitions.size === 0 ? undefined : mergeDefinitions(definitions)
  if (typeof merged?.conflict === 'string')
    plan.problems.push(problem('ERR_KUBERNETES_CONFLICT', `${key}: ${merged.conflict}`))
  const isForeign = service !== undefined && !isManaged('services', service)
  if (isForeign && merged !== undefined)
    plan.problems.push(
      problem('ERR_KUBERNETES_SKIPPED', `${key} is not imported: hearsay does not manage the Service of that name`),
    )
  const write = (verb: Write['verb'], resource: Resource, object: KubeObject): void =>
    void plan.writes.push({ verb, resource, object })
  if (merged === undefined || isForeign) {
    for (const slice of slices) write('delete', 'endpointslices', slice)
    const isNew = slices.length === 0 && input.now - Date.parse(service?.metadata.creationTimestamp ?? '') < NEW_MS
    if (service !== undefined && !isForeign && !isNew) write('delete', 'services', service)
    return
  }
  // Slices wait until their Service exists, so that they cannot add endpoints to one that another client creates.
  const wanted = buildService(merged, merged.conflict)
  if (service === undefined) return write('create', 'services', wanted)
  if ((service.spec.clusterIP === 'None') !== merged.headless) return write('delete', 'services', service) // immutable
  if (!isDeepStrictEqual(serviceContent(service), serviceContent(wanted)))
    write('patch', 'services', at(service, wanted))

  const declared = new Set(merged.ports.map(describePort))
  const unused = new Map(slices.map((slice) => [slice.metadata.name, slice]))
  for (const slice of stale) {
    const port = definitions.get(sourceOf(slice))?.ports.find(({ name }) => name === (slice.ports?.[0]?.name ?? ''))
    if (port === undefined || declared.has(describePort(port))) unused.delete(slice.metadata.name)
  }
  for (const offer of offers) {
    const built = buildSlices(offer, declared, slices, input.now)
    plan.problems.push(...built.problems)
    for (const slice of built.slices) {
      const old = unused.get(slice.metadata.name)
      unused.delete(slice.metadata.name)
      if (old === undefined) write('create', 'endpointslices', slice)
      else if (
        input.now - syncTimeOf(old) >= input.expireAfterMs / 3 ||
        !isDeepStrictEqual(sliceContent(old), sliceContent(slice))
      )
        write('patch', 'endpointslices', at(old, slice))
    }
  }
  for (const slice of unused.values()) write('delete', 'endpointslices', slice)
}

function removeEndpoints({ metadata: { namespace, name, resourceVersion }, endpoints }: KubeSlice): Write[] {
  const object = { metadata: { namespace, name, resourceVersion }, endpoints: [] }
  return (endpoints?.length ?? 0) === 0 ? [] : [{ verb: 'patch', resource: 'endpointslices', object }]
}

function buildService({ namespace, name, headless, ports }: Definition, conflict: string | null): KubeService {
  const labels = { [MANAGED_BY.services]: MANAGER }
  const spec = { ports: [...ports], ipFamilyPolicy: 'PreferDualStack', ...(headless && { clusterIP: 'None' }) }
  return {
    metadata: { namespace, name, labels, ...(conflict !== null && { annotations: { [CONFLICT]: conflict } }) },
    spec,
  }
}

/**
 * Turns `wanted` into a conditional patch, which fails if the object has changed since it was read. The patch removes
 * the conflict annotation unless `wanted` sets it.
 */
function at({ metadata: { resourceVersion } }: KubeObject, wanted: KubeObject): KubeObject {
  const annotations = { [CONFLICT]: null, ...wanted.metadata.annotations }
  return { ...wanted, metadata: { ...wanted.metadata, annotations, resourceVersion } }
}

/**
 * Returns the fields to compare when checking whether a Service needs an update. Fields added by the API server are
 * ignored.
 */
function serviceContent({ metadata, spec }: KubeService): unknown {
  return [metadata.annotations?.[CONFLICT] ?? '', spec.ports?.map(toPort)]
}

function sliceContent({ metadata, ports, endpoints }: KubeSlice): unknown {
  const states = (endpoints ?? []).map(({ addresses, conditions }) => [addresses, conditions?.ready])
  return [metadata.annotations?.[SOURCE], metadata.annotations?.[DEFINITION], (ports ?? []).map(toPort), states]
}

function sourceOf({ metadata }: KubeSlice): string {
  return metadata.annotations?.[SOURCE] ?? 'an unknown source'
}

function syncTimeOf({ metadata }: KubeSlice): number {
  return Date.parse(metadata.annotations?.[SYNCED_AT] ?? '') || 0
}
