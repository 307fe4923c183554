import { HearsayError } from 'hearsay-common'
import type { Host } from '../../host/host.ts'
import { type Catalog, selectInstances, type ServiceInstance } from '../catalog/index.ts'
import type { FederatedInstances, FederatedQuery } from './api.ts'
import type { Mirror } from './mirror.ts'
import type { RemoteCatalogs } from './remote-catalogs.ts'

/** How long failover waits for a datacenter's services to load before it tries the next datacenter. */
const FIRST_COPY_TIMEOUT_MS = 1500

/** The state of a lookup. `result` is unset while the outcome is still unknown. */
export interface Lookup {
  readonly result?: FederatedInstances
  /** Set if the lookup found no instances and further waiting is unlikely to help. */
  readonly error?: HearsayError | undefined
}

/**
 * Searches this node's cached catalogs for a datacenter that can answer a query. If a catalog is not cached, starts
 * fetching it.
 */
export function lookUp(
  host: Host,
  catalog: Catalog,
  remote: RemoteCatalogs,
  service: string,
  query: FederatedQuery,
): Lookup {
  const { datacenter, failover = Infinity, tags, passing } = query
  const select = (instances: readonly ServiceInstance[]): readonly ServiceInstance[] =>
    selectInstances(instances, { tags, passing }, () => undefined)
  const local = catalog.view.datacenter
  const unavailable: string[] = []
  const errors: HearsayError[] = []
  const none = { datacenter: datacenter ?? local, instances: [], ageMs: 0, unavailable }
  let names: readonly string[] = typeof failover === 'number' ? [] : failover.filter((name) => name !== local)

  if (datacenter !== undefined && datacenter !== local) names = [datacenter]
  else {
    if (!catalog.isReady) return {}
    const instances = select(catalog.view.instances(service))
    if (instances.length > 0 || datacenter === local || failover === 0) return { result: { ...none, instances } }
    if (typeof failover === 'number') {
      const known = remote.known()
      if (known === undefined) return {}
      names = known.slice(0, failover).map(({ name }) => name)
      const mayBeMore = remote.isListPartial || (known.length === 0 && remote.listError !== undefined)
      if (mayBeMore && known.length < failover) unavailable.push(local)
      if (unavailable.length > 0 && remote.listError?.code === 'ERR_UNAVAILABLE') errors.push(remote.listError)
    }
  }

  const mirrorOf = (name: string): Mirror | HearsayError => {
    try {
      return remote.mirror({ datacenter: name, service, isReplicated: false })
    } catch (error) {
      return error as HearsayError
    }
  }
  let stale: FederatedInstances | undefined
  for (const [position, name] of names.entries()) {
    const mirror = mirrorOf(name)
    if (mirror instanceof HearsayError) errors.push(mirror)
    else if (mirror.isUsable) {
      const instances = select(mirror.table.instances(service))
      const result = { datacenter: name, instances, ageMs: mirror.ageMs ?? 0, unavailable }
      if (datacenter !== undefined || (instances.length > 0 && mirror.state === 'current')) return { result }
      if (instances.length > 0) stale ??= result
      continue
    } else {
      const error = mirror.hasFailed ? mirror.error : undefined
      const isYoung = error === undefined && host.elapsed() - mirror.createdAt < FIRST_COPY_TIMEOUT_MS
      if (mirror.state === 'syncing' && (datacenter !== undefined || isYoung)) {
        // Each step asks twice as many datacenters, so that the last one is reached in a few round trips.
        for (const next of names.slice(position + 1, 2 * position + 2)) mirrorOf(next)
        return { error }
      }
      if (error !== undefined) errors.push(error)
    }
    unavailable.push(name)
  }
  return { result: stale ?? none, error: !stale && errors.length === unavailable.length ? errors[0] : undefined }
}
