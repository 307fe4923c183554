import type { StrongRange } from 'hearsay/unstable/admin'
import type { BlockingQueries } from '../consul/blocking.ts'
import { indexParam } from '../consul/query.ts'
import type { ConsulRequest, ConsulResponse } from '../consul/route.ts'
import { consulIndex } from './consul-index.ts'
import type { Listing, Watchable } from './entry.ts'

/** Answers a Consul blocking query on a key range. `render` converts the entries to the response. */
export function blockingRead<T>(
  blocking: BlockingQueries,
  request: ConsulRequest,
  [data, range, read = data.read]: readonly [Watchable<T>, StrongRange, (Watchable<T>['read'] | undefined)?],
  render: (entries: readonly T[]) => ConsulResponse,
): Promise<ConsulResponse> {
  const seen = Number(indexParam(request))
  let changed: Listing<T> | undefined // a waiting request keeps no values
  const index = async (): Promise<number> => {
    const listing = changed ?? (await read(range))
    const current = consulIndex(listing.index)
    if (current === seen || (current < seen && seen <= consulIndex(data.newestIndex ?? 0))) return seen
    changed = listing
    return current
  }
  return blocking.run(request, { index, subscribe: (wake) => data.subscribe(range, wake) }, async () => {
    const listing = changed ?? (await read(range))
    const response = render(listing.entries)
    const isDefaultStrong = data.newestIndex !== undefined && !request.query.has('consistent')
    const consistency =
      isDefaultStrong && !request.query.has('stale') ? { 'X-Consul-Effective-Consistency': 'leader' } : {}
    const headers = { 'X-Consul-Index': String(consulIndex(listing.index)), ...response.headers, ...consistency }
    return Object.assign(response, { headers })
  })
}
