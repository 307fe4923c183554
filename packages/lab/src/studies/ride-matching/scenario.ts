import { ring, store } from 'hearsay/plugins'
import type { StudyContext, StudyNetwork } from '../study.ts'
import { CANDIDATES, type Dispatcher, openDispatcher } from './app.ts'
import { cellOf, distanceKm, type Place, type Point, RADIUS_KM } from './geo-index.ts'

/** The study's parameters besides `nodes`. */
export type Parameter = 'drivers' | 'restaurants' | 'ridesPerSecond' | 'splitLoad' | 'seconds' | 'partitionSeconds'

/** A match or a restaurant lookup. */
export interface Search {
  readonly kind: 'ride' | 'restaurant'
  readonly start: number
  readonly end: number
  /** Whether the server knew the owner of the cell being searched. */
  readonly isRouted: boolean
  readonly outcome: 'found' | 'empty' | 'failed' | 'assigned twice'
  /** Whether the result differs from a brute-force search. */
  isWrong?: boolean
}

/** The observations of one run. Times are in milliseconds. */
export interface Outcome {
  readonly searches: readonly Search[]
  /**
   * The load on each node's driver index before the partition, in requests per second. That period is divided into ten
   * intervals, with one row for each.
   */
  readonly loads: readonly number[][]
  readonly counts: Readonly<Record<'split-cells' | 'moved-cells' | 'keys-handed-over' | 'failed-splits', number>>
  readonly partitionedAt: number
  readonly reconnectedAt: number
  readonly healingMs: number | undefined
}

/**
 * The ground truth for one version of a place. `maybe` and `surely` are time ranges. A search is allowed to return the
 * place during `maybe`, and must return it during `surely`.
 */
type Listing = { place: Place; maybe: [number, number]; surely: [number, number]; isAssigned?: true }

const TIMEOUT_MS = 120_000
const REPORT_MS = 4000
const MEAN_TRIP_MS = 5000
const LOOKUPS_PER_SECOND = 10

/**
 * Simulates ride requests and lookups while two nodes are replaced. If `design` is `adaptive`, it then also simulates a
 * partition.
 */
export async function simulate(
  { parameters, random: randomFor }: StudyContext<Parameter>,
  net: StudyNetwork,
  pickups: readonly Point[],
  design: 'sketch' | 'fixed' | 'adaptive',
): Promise<Outcome> {
  const random = randomFor('drivers')
  const demand = randomFor('demand')
  const counts = { 'split-cells': 0, 'moved-cells': 0, 'keys-handed-over': 0, 'failed-splits': 0 }
  const splitLoad = design === 'adaptive' ? parameters.splitLoad : undefined
  const options = {
    plugins: [store(), ring()] as [ReturnType<typeof store>, ReturnType<typeof ring>],
    swim: { probeIntervalMs: 500, probeTimeoutMs: 250 },
  }
  const open = async (node: (typeof nodes)[number]): Promise<Dispatcher & { node: typeof node }> => {
    const app = await openDispatcher(node, { clock: net, splitLoad, onError: () => counts['failed-splits']++ })
    return { ...app, ...(design === 'sketch' && sketch(app)), node }
  }
  const nodes = await net.createCluster(parameters.nodes, () => options)
  const servers = await Promise.all(nodes.map(open))
  const isSettled = (): boolean =>
    servers.every(({ node }) => node.stats().rings.every((r) => r.owners === servers.length && r.keysToSend === 0))
  await net.until(isSettled, TIMEOUT_MS, 100)

  const pending = new Set<Promise<unknown>>()
  const track = (work: Promise<unknown>): void => {
    const task: Promise<unknown> = work.catch(() => {}).then(() => pending.delete(task)) // the next report repeats a failed one
    pending.add(task)
  }
  const listings = { ride: new Map<string, Listing>(), restaurant: new Map<string, Listing>() }
  const list = (kind: Search['kind'], id: string, version: number): Listing => {
    const place = { id, version, at: random.pick(pickups), expiresAt: Infinity }
    const listing: Listing = { place, maybe: [net.now, Infinity], surely: [Infinity, Infinity] }
    listings[kind].set(`${id} ${version}`, listing)
    return listing
  }
  let isOpen = true
  const report = (listing: Listing, delayMs = REPORT_MS): void => {
    if (!isOpen || listing.isAssigned) return
    const sent = random.pick(servers).report(listing.place)
    track(sent.then(() => (listing.surely[0] = Math.min(listing.surely[0], net.now))))
    net.setTimeout(() => report(listing), delayMs)
  }
  const restaurants = Array.from({ length: parameters.restaurants }, (_, i) => list('restaurant', `r${i}`, 0))
  for (let i = 0; i < restaurants.length; i += 1000)
    await random.pick(servers).restaurants.put(restaurants.slice(i, i + 1000).map(({ place }) => place))
  for (const { surely } of restaurants) surely[0] = net.now
  for (let i = 0; i < parameters.drivers; i++) report(list('ride', `d${i}`, 0), random.float(0, REPORT_MS))
  await Promise.all(pending)

  const searches: (Search & { near: Point; nearby: Place[] })[] = []
  let rides = 0
  const search = async (kind: Search['kind'], near: Point): Promise<void> => {
    const server = random.pick(servers)
    const start = net.now
    const cell = cellOf(near)
    const owner = server.drivers.ring.owner(cell).name
    const isRouted = servers.some(({ node, drivers }) => node.name === owner && drivers.ring.owns(cell))
    const result: Partial<Awaited<ReturnType<Dispatcher['match']>>> = await (kind === 'ride'
      ? server.match(`ride ${rides++}`, near)
      : server.restaurants.nearest(near, CANDIDATES).then((nearby) => ({ nearby }))
    ).catch(() => ({}))
    const { driver, nearby } = result
    const listing = driver && listings.ride.get(`${driver.id} ${driver.version}`)
    const isFound = kind === 'ride' ? driver !== undefined : nearby?.length !== 0
    const outcome = listing?.isAssigned ? 'assigned twice' : !nearby ? 'failed' : isFound ? 'found' : 'empty'
    searches.push({ kind, near, start, end: net.now, isRouted, outcome, nearby: nearby ?? [] })
    if (listing === undefined || listing.isAssigned) return
    Object.assign(listing, { isAssigned: true, maybe: [listing.maybe[0], net.now] }).surely[1] = start
    const { id, version } = listing.place
    net.setTimeout(() => report(list('ride', id, version + 1)), random.exponential(MEAN_TRIP_MS))
  }
  const arrive = (kind: Search['kind'], perSecond: number): void => {
    if (isOpen) track(search(kind, demand.pick(pickups)))
    if (isOpen) net.setTimeout(() => arrive(kind, perSecond), demand.exponential(1000 / perSecond))
  }
  arrive('ride', parameters.ridesPerSecond)
  arrive('restaurant', LOOKUPS_PER_SECOND)

  const replaceNodes = async (): Promise<void> => {
    for (let i = 0; i < 2; i++) {
      await net.sleep(i === 0 ? 950 : 100 * parameters.seconds) // the first join coincides with the first splits
      servers.push(await open(await net.createNode({ ...options, join: servers.map(({ node }) => node.address) })))
      const [leaving] = servers.splice(0, 1)
      await Promise.all(pending)
      leaving?.close()
      await leaving?.node.leave()
    }
  }
  const loads: number[][] = []
  const measureLoads = async (): Promise<void> => {
    const served = ({ node }: (typeof servers)[number]): number => node.stats().rings[0]?.served ?? 0
    while (loads.length < 10) {
      const before = new Map(servers.map((server) => [server, served(server)]))
      await net.sleep(100 * parameters.seconds)
      loads.push(servers.map((server) => (10 * (served(server) - (before.get(server) ?? 0))) / parameters.seconds))
    }
  }
  await Promise.all([replaceNodes(), measureLoads()])
  const [first] = servers as [(typeof servers)[number]]
  counts['split-cells'] = first.drivers.splits.size
  for (const { movedShards } of first.drivers.ring.members()) counts['moved-cells'] += movedShards
  for (const { node } of servers) for (const r of node.stats().rings) counts['keys-handed-over'] += r.keysReceived

  let partitionedAt = Infinity
  let reconnectedAt = Infinity
  let healingMs = undefined as number | undefined
  if (design === 'adaptive') {
    const all = servers.map(({ node }) => node)
    const heal = net.partition(all.slice(0, all.length >> 1), all.slice(all.length >> 1))
    partitionedAt = net.now
    await net.sleep(1000 * parameters.partitionSeconds)
    heal()
    reconnectedAt = net.now
    healingMs = await net.until(isSettled, TIMEOUT_MS, 100)
    await net.sleep(500 * parameters.seconds)
  }
  isOpen = false
  await Promise.all(pending)
  const truth = { ride: [...listings.ride.values()], restaurant: restaurants }
  for (const [i, one] of searches.entries()) {
    if (i % 100 === 0) await net.sleep(1) // lets the run be cancelled
    one.isWrong = one.outcome !== 'failed' && !equalsBruteForce(one, truth[one.kind], listings[one.kind])
  }
  return { searches, loads, counts, partitionedAt, reconnectedAt, healingMs }
}

/**
 * The baseline. A search queries only the cell that contains the pickup point,
 * and takes the first driver.
 */
function sketch({ drivers }: Dispatcher): Pick<Dispatcher, 'match'> {
  return {
    async match(_, near) {
      const nearby = (await drivers.ring.request(cellOf(near), { near, count: CANDIDATES })) as Place[]
      if (nearby[0] !== undefined) await drivers.put([{ ...nearby[0], isRemoved: true }])
      return { nearby, ...(nearby[0] && { driver: nearby[0] }) }
    },
  }
}

/**
 * Returns whether a search found the same result as a brute-force search over all places. A driver that was added or
 * assigned during the search may be either present or absent.
 */
function equalsBruteForce(
  { near, nearby, start, end }: Search & { near: Point; nearby: Place[] },
  all: readonly Listing[],
  byKey: ReadonlyMap<string, Listing>,
): boolean {
  const results = nearby.map(({ id, version }) => byKey.get(`${id} ${version}`))
  const distances = nearby.map(({ at }) => distanceKm(near, at))
  const limitKm = distances[CANDIDATES - 1] ?? RADIUS_KM
  const isDue = ({ surely, place }: Listing): boolean =>
    surely[0] < start && surely[1] > end && distanceKm(near, place.at) < limitKm
  return (
    new Set(results).size === results.length &&
    results.every((listing) => listing !== undefined && listing.maybe[0] <= end && listing.maybe[1] >= start) &&
    distances.every((km, i) => km <= (distances[i + 1] ?? RADIUS_KM)) &&
    all.every((listing) => !isDue(listing) || results.includes(listing))
  )
}
