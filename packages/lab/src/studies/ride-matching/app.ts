import type { HearsayNode } from 'hearsay'
import { type ring, type store } from 'hearsay/plugins'
import { GeoIndex, type GeoIndexOptions, type Place, type Point } from './geo-index.ts'

/** One server of the matching service. Any server accepts any request. */
export interface Dispatcher {
  readonly drivers: GeoIndex
  readonly restaurants: GeoIndex
  /**
   * Reports that a driver is available. The driver's app calls this method every few seconds, and raises `version`
   * after each trip.
   */
  report(driver: Omit<Place, 'expiresAt'>): Promise<void>
  /** Assigns the nearest free driver, if there is one. `nearby` is the result of the last search. */
  match(ride: string, pickup: Point): Promise<{ readonly driver?: Place; readonly nearby: Place[] }>
  close(): void
}

type Assignment = { readonly version: number; readonly ride: string }

/** The number of drivers that one search returns. */
export const CANDIDATES = 3
const EXPIRY_MS = 60_000
const MAX_SEARCHES = 4

/**
 * Starts a ride-matching server on a node. The geospatial index only suggests drivers. The server that owns a driver's
 * id decides whether to assign that driver.
 */
export async function openDispatcher(
  node: HearsayNode<[ReturnType<typeof store>, ReturnType<typeof ring>]>,
  options: GeoIndexOptions,
): Promise<Dispatcher> {
  const drivers = new GeoIndex(node, 'drivers', await node.store('driver-splits'), options)
  const restaurants = new GeoIndex(node, 'restaurants', await node.store('restaurant-splits'), options)
  const state = new Map<string, Assignment>()
  const assignments = node.ring('assignments', {
    state,
    merge: (local, received) => (received.version > local.version ? received : local),
    handle(driver, wanted: Assignment) {
      if (wanted.version > (state.get(driver)?.version ?? -1)) state.set(driver, wanted)
      return state.get(driver)?.ride === wanted.ride
    },
  })
  await Promise.all([drivers.ring.ready(), restaurants.ring.ready(), assignments.ready()])
  const expiring = (place: Omit<Place, 'expiresAt'>): Place => ({ ...place, expiresAt: options.clock.now + EXPIRY_MS })
  return {
    drivers,
    restaurants,
    report: (driver) => drivers.put([expiring(driver)]),
    async match(ride, pickup) {
      for (let searches = 1; ; searches++) {
        const nearby = await drivers.nearest(pickup, CANDIDATES)
        for (const driver of nearby) {
          const isOurs = await assignments.request(driver.id, { version: driver.version, ride }, { idempotent: true })
          await drivers.put([expiring({ ...driver, isRemoved: true })])
          if (isOurs) return { driver, nearby }
        }
        if (nearby.length === 0 || searches === MAX_SEARCHES) return { nearby }
      }
    },
    close: () => [drivers, restaurants].forEach((index) => index.close()),
  }
}
