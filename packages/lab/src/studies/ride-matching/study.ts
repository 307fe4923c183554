import { claim } from '../claim.ts'
import { measured } from '../measured.ts'
import { quantile, type Study, type StudyContext } from '../study.ts'
import { answer } from './answer.ts'
import type { Point } from './geo-index.ts'
import { type Outcome, type Parameter, type Search, simulate } from './scenario.ts'

const PICKUPS = 34_061
const LABELS = { sketch: 'Baseline (own cell only)', fixed: 'Fixed cells', adaptive: 'Split and moved cells' } as const

/** Restaurants and drivers, sharded by H3 cell. */
export const study: Study<Parameter> = {
  name: 'ride-matching',
  aliases: ['uber', 'ringpop'],
  title: 'Ride matching on a ring of H3 cells',
  question:
    'Are riders still matched correctly with drivers while the servers redistribute the map, and what goes wrong if the network splits?',
  seconds: 10,
  parameters: {
    nodes: { default: 12, min: 2, max: 1000, integer: true, description: 'Servers' },
    drivers: { default: 400, min: 50, max: 20_000, integer: true, description: 'Drivers' },
    restaurants: { default: 1000, min: 1, max: 500_000, integer: true, description: 'Restaurants' },
    ridesPerSecond: { default: 30, min: 5, max: 1000, description: 'Ride requests per second' },
    splitLoad: { default: 25, min: 1, max: 100_000, description: 'Requests per second above which a cell is split' },
    seconds: { default: 12, min: 2, max: 600, description: 'Duration of the connected phase, in seconds' },
    partitionSeconds: { default: 10, min: 0, max: 600, description: 'Duration of the partition, in seconds' },
  },
  sizes: {
    small: {
      nodes: 4,
      drivers: 60,
      restaurants: 100,
      ridesPerSecond: 10,
      splitLoad: 5,
      seconds: 3,
      partitionSeconds: 1,
    },
    real: { nodes: 6, drivers: 100, restaurants: 500, splitLoad: 10, seconds: 2, partitionSeconds: 5 },
    full: { nodes: 200, drivers: 3000, restaurants: 500_000, ridesPerSecond: 175 },
  },
  claims: [
    claim('guarantee', 'wrong-results', { max: 0 }, 'In a connected cluster, results equal a brute-force search'),
    claim('guarantee', 'double-assignments', { max: 0 }, 'In a connected cluster, no driver is assigned twice'),
    claim('guarantee', 'failed-requests', { max: 0 }, 'No request fails because of a split, move, join or leave'),
    claim('guarantee', 'matched-rides', { min: 1 }, 'Rides were matched'),
    claim(
      'guarantee',
      'healing-timeouts',
      { max: 0 },
      'After the partition, all servers agree again on which server owns each cell',
    ),
    claim('pilot', 'split-cells', { min: 1 }, 'Hot cells are split'),
    { ...claim('pilot', 'imbalance-ratio', { max: 0.8 }, 'Splits and moves even out the load'), needs: 'simulation' },
    claim('pilot', 'partition-double-assignments', { min: 1 }, 'Both sides of a partition assign the same drivers'),
    claim('unsourced', 'healing-s', { max: 45 }, 'that the servers recover from a partition within 45 s'),
    {
      ...claim('unsourced', 'routing-accuracy', { min: 0.9999 }, 'that 99.99% of requests are routed correctly'),
      unit: 'fraction',
    },
    claim('unsourced', 'lookup-p99-ms', { max: 100 }, 'that a restaurant lookup takes under 100 ms'),
    claim('unsourced', 'matched-in-2-s-share', { min: 0.995 }, 'that 99.5% of the rides get a driver within 2 s'),
  ],
  memoryBytes: ({ nodes, restaurants, drivers, ridesPerSecond, seconds, partitionSeconds }) =>
    1e8 +
    4e4 * nodes * nodes +
    1500 * (restaurants + drivers) +
    5000 * ridesPerSecond * (3 * seconds + partitionSeconds),
  async run(context) {
    const pickups = loadPickups(context)
    const runs = new Map<keyof typeof LABELS, Outcome>()
    for (const design of context.isReal ? (['adaptive'] as const) : (['sketch', 'fixed', 'adaptive'] as const)) {
      context.progress(runs.size / 4, LABELS[design])
      runs.set(design, await context.withNetwork({}, (net) => simulate(context, net, pickups, design)))
    }
    const { searches, counts, partitionedAt, reconnectedAt, healingMs } = runs.get('adaptive') as Outcome
    const connected = searches.filter(({ end }) => end < partitionedAt)
    const later = searches.filter(({ end }) => end >= partitionedAt)
    const during = later.filter(({ start }) => start < reconnectedAt)
    const rides = connected.filter(({ kind }) => kind === 'ride')
    const lookupsMs = connected.filter(({ kind }) => kind === 'restaurant').map(({ start, end }) => end - start)
    const lastWrongAt = later.reduce((last, { isWrong, end }) => (isWrong ? Math.max(last, end) : last), reconnectedAt)
    const m = {
      ...counts,
      searches: connected.length,
      'wrong-results': connected.filter(({ isWrong }) => isWrong).length,
      'double-assignments': count(connected, 'assigned twice'),
      'failed-requests': count(connected, 'failed'),
      'matched-rides': count(rides, 'found'),
      'matched-in-2-s-share': share(rides, ({ outcome, start, end }) => outcome === 'found' && end - start <= 2000),
      'routing-accuracy': share(connected, ({ isRouted }) => isRouted),
      'lookup-p99-ms': quantile(lookupsMs, 0.99) || 0,
      'partition-rides': during.filter(({ kind }) => kind === 'ride').length,
      'partition-double-assignments': count(later, 'assigned twice'),
      'partition-failed-requests': count(later, 'failed'),
      'partition-wrong-share': share(during, ({ isWrong }) => isWrong),
      'healing-s': (healingMs ?? 120_000) / 1000,
      'healing-timeouts': Number(healingMs === undefined),
      'last-wrong-result-s': (lastWrongAt - reconnectedAt) / 1000,
    }
    const measurements: Record<string, number> = { ...m }
    for (const [design, run] of runs) {
      const { busiest, imbalance } = balanceOf(run.loads.slice(-4))
      Object.assign(measurements, { [`${design}-busiest-per-s`]: busiest, [`${design}-imbalance`]: imbalance })
      if (design === 'fixed')
        measurements['imbalance-ratio'] = balanceOf(runs.get('adaptive')?.loads.slice(-4)).imbalance / imbalance
      if (design !== 'sketch') continue
      measurements['sketch-wrong-share'] = share(
        run.searches.filter(({ kind }) => kind === 'ride'),
        ({ isWrong }) => isWrong,
      )
      measurements['sketch-double-assignments'] = count(run.searches, 'assigned twice')
    }
    const series = [...runs].map(([design, { loads }]) => ({
      label: LABELS[design],
      points: loads.map((load, i) => ({
        x: ((i + 1) * context.parameters.seconds) / 10,
        value: balanceOf([load]).imbalance,
      })),
    }))
    const axes = { xLabel: 'Time (s)', yLabel: 'Requests of the busiest node / mean' }
    const summary = answer(measured(measurements), context.parameters.partitionSeconds, runs.has('sketch'))
    return { summary, measurements, figures: [{ title: 'Load balance of the driver index', ...axes, series }] }
  },
}

/**
 * Loads the pickup locations. If real data is missing, generates locations downtown, in the rest of the city and in the
 * outskirts. The mix gives the busiest cells the same share of pickups as in the real data.
 */
function loadPickups({ data, random: randomFor }: StudyContext<Parameter>): Point[] {
  const file = 'nyc-taxi-pickups.csv'
  const rows = data.csv(file, PICKUPS, (row): Point => [row.number('lat', -90, 90), row.number('lon', -180, 180)])
  const random = randomFor('pickups')
  const generate = (): Point => {
    const km = [1.2, 2.5, 6][random.weighted([52, 44, 4])] as number
    return [random.normal(40.756, km / 111), random.normal(-73.982, km / 84)]
  }
  return rows ?? Array.from({ length: PICKUPS }, generate)
}

function balanceOf(windows: readonly number[][] = []): { busiest: number; imbalance: number } {
  const loads = (windows[0] ?? []).map(
    (_, i) => windows.reduce((sum, load) => sum + (load[i] ?? 0), 0) / windows.length,
  )
  const busiest = Math.max(...loads)
  const total = loads.reduce((sum, load) => sum + load, 0)
  return { busiest, imbalance: total === 0 ? 1 : (busiest * loads.length) / total }
}

function count(searches: readonly Search[], outcome: Search['outcome']): number {
  return searches.filter((search) => search.outcome === outcome).length
}

function share(searches: readonly Search[], predicate: (search: Search) => unknown): number {
  return searches.filter(predicate).length / Math.max(1, searches.length)
}
