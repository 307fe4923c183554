import { deriveSeed } from 'hearsay-common'
import { RUMOR_TAGS, type RumorOptions } from 'hearsay-extras/unstable'
import type { Claim, Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
import { yieldToEventLoop, proportionOf } from '../measure.ts'
import { DEMERS_SOURCE } from '../spreading/demers-tables.ts'
import { meanOfRuns, RumorRepeater } from './repeat-rumors.ts'
import { RumorCluster, type RumorPlan } from './rumor-cluster.ts'
import { powerWeights, sortedListWeights, weightedBy } from './spatial-sampler.ts'
import { line, twoContinents } from './two-continents.ts'
import type { ReceiveListener } from './watched-rumor.ts'

const MAP = twoContinents()
const SECOND = MAP.sites - MAP.first
/**
 * The expected number of calls that cross the long-distance link in one cycle, if peers are chosen uniformly:
 * 2·n1·n2/(n − 1).
 */
const CROSSINGS = (2 * MAP.first * SECOND) / (MAP.sites - 1)
/** The distance exponents in tables 4 and 5 of Demers et al. The value 0 stands for uniform peer selection. */
const EXPONENTS = [0, 1.2, 1.4, 1.6, 1.8, 2]
/** The number of runs for each distance exponent. An exponent gets more runs if a claim depends on it. */
const RUNS: Readonly<Record<number, number>> = { 0: 150, 1.2: 10, 1.4: 10, 1.6: 10, 1.8: 10, 2: 80 }
const LIMITS = { free: 1000, limited: 1 } as const
type Limit = keyof typeof LIMITS
/**
 * The expected traffic per link when n sites form a line. With distance exponent `a`, the traffic grows as n^`power`.
 */
const LINE_LAWS = [
  { a: 0.5, law: 'O(n)', power: 1 },
  { a: 1.5, law: 'O(n^(2 − a))', power: 0.5 },
  { a: 2.5, law: 'O(1)', power: 0 },
]
const LINE_SIZES = [64, 128, 256, 512]
const LINE_CYCLES = 60
/** A run with distance exponent 2 is this many times longer, because its traffic is noisy. */
const CYCLE_FACTOR_A2 = 12
/**
 * The counter limit k for uniform peer selection. With this limit, only one rumor in several thousand fails to reach
 * every site.
 */
const UNIFORM_K = 12
const SPATIAL_A = 1.2
const TRIALS = 1000

/** Reproduces tables 4 and 5 of Demers et al.: preferring nearby peers reduces the load on long-distance links. */
export const spatialLayer: Experiment = {
  id: 'rumor-layer-spatial',
  title: 'Spatial distributions with the production layer: traffic on the long-distance link',
  source: DEMERS_SOURCE.replace('section 1.4, tables 1-3', 'section 3, tables 4-5'),
  seconds: 240,
  parameters: {
    map: `${MAP.first} and ${SECOND} sites on two continents joined by one link; the paper's topology is not published, so only trends are compared`,
    layer: 'packages/extras/src/rumor/protocol, push-pull, stop "no-end", payloads on request: rounds of anti-entropy',
    peers: 'WeightedSampler with the paper’s sorted-list distribution',
    'compare traffic': 'accepted calls that cross the link, per cycle',
    'update traffic': 'payloads that cross the link, per rumor',
    'connection limit 1': 'a site accepts one call per cycle and rejects the rest (hunt limit 0)',
    runs: `${RUNS[0]} uniform, ${RUNS[2]} with a = 2, ${RUNS[1.2]} for the exponents in between; ${TRIALS} for rumors with a stopping rule`,
  },
  claims: [...tableClaims(), ...limitClaims(), ...LINE_LAWS.map(lineClaim), logClaim(), ...counterClaims()],
  figures: [
    {
      title: 'Comparisons across the long-distance link',
      xLabel: 'exponent a (0: uniform)',
      yLabel: 'per cycle',
      isLogarithmic: true,
      series: (['free', 'limited'] as const).map((limit) => ({
        label: limit === 'free' ? 'no limit' : 'connection limit 1',
        points: EXPONENTS.map((x) => ({ x, measure: `compare-${limit}-a${x}` })),
      })),
    },
  ],
  run,
}

function tableClaims(): Claim[] {
  return [
    {
      id: 'uniform-crossings',
      text: 'uniform: comparisons across the link, 2·n1·n2/(n1 + n2) per cycle',
      measure: 'compare-free-a0',
      published: CROSSINGS,
      provenance: 'formula',
      band: { min: 0.95 * CROSSINGS, max: 1.05 * CROSSINGS },
    },
    {
      ...ratioClaim('spared', 'comparisons across the link, uniform relative to a = 2', 31, { min: 20 }),
      provenance: 'pilot',
    },
    ratioClaim('slower', 'last receipt, a = 2 relative to uniform', 1.71, { min: 1.5, max: 2.1 }),
    ...[
      { measure: 't-last-free-a0', text: 'uniform, no limit: last receipt', published: 7.8 },
      { measure: 't-ave-free-a0', text: 'uniform, no limit: mean receipt', published: 5.3 },
      { measure: 't-last-limited-a0', text: 'uniform, connection limit 1: last receipt', published: 11 },
      { measure: 't-ave-limited-a0', text: 'uniform, connection limit 1: mean receipt', published: 7 },
    ].map(uniformTime),
  ]
}

function ratioClaim(measure: string, text: string, published: number, band: Claim['band']): Claim {
  return { id: measure, text, measure, published, provenance: 'source', band }
}

/** Creates a claim about how many cycles an update takes to spread with uniform peer selection. */
function uniformTime({ measure, text, published }: { measure: string; text: string; published: number }): Claim {
  return {
    id: measure,
    text,
    measure,
    published,
    unit: 'cycles',
    provenance: 'source',
    band: { min: published - 0.3, max: published + 0.3 },
    informative: 'the paper gives the number of sites only as several hundred',
  }
}

function limitClaims(): Claim[] {
  const text = 'uniform: comparisons without a connection limit relative to a limit of 1'
  return [
    ratioClaim('limit-reduces-traffic', text, 1.6, { min: 1.4, max: 1.8 }),
    ratioClaim('limit-updates', 'uniform: updates across the link with the limit relative to without', 1.01, {
      min: 0.95,
      max: 1.05,
    }),
    ratioClaim('limited-slower', 'connection limit 1: last receipt, a = 2 relative to uniform', 2.24, {
      min: 1.5,
      max: 2.5,
    }),
  ]
}

function lineClaim({ a, law, power }: (typeof LINE_LAWS)[number]): Claim {
  return {
    id: `line-a${a}`,
    text: `line, a = ${a}: calls per link grow as ${law} (fitted exponent)`,
    measure: `line-a${a}`,
    published: power,
    provenance: 'source',
    band: { min: power - 0.15, max: power + 0.15 },
  }
}

function logClaim(): Claim {
  return {
    id: 'line-a2',
    text: 'line, a = 2: calls per link grow as O(log n) (increase in the last doubling relative to the first)',
    measure: 'line-a2',
    published: 1,
    provenance: 'source',
    band: { min: 0.6, max: 1.4 },
  }
}

function counterClaims(): Claim[] {
  return [
    {
      id: 'uniform-k',
      text: `push rumor, k = ${UNIFORM_K}, uniform: rumors that reach every node`,
      measure: 'uniform-k',
      published: 1,
      provenance: 'pilot',
      band: { min: 0.995 },
    },
    {
      id: 'spatial-k',
      text: `push rumor, k = ${3 * UNIFORM_K}, a = ${SPATIAL_A}: rumors that reach every node`,
      measure: 'spatial-k',
      provenance: 'pilot',
      band: { max: 0.99 },
    },
    {
      id: 'spatial-polling',
      text: `push-pull in which every site polls, a = ${SPATIAL_A}, k = 4: rumors that reach every node`,
      measure: 'spatial-polling',
      published: 0,
      provenance: 'source',
      band: { max: 1 - 1 / TRIALS },
      informative:
        'the paper needs k = 36 with push-pull on its own topology; here uninformed sites poll in every cycle, and k = 4 is enough',
    },
  ]
}

async function run(context: RunContext): Promise<Measurements> {
  const repeater = new RumorRepeater(context, 2 * EXPONENTS.length + 3)
  const table: Record<string, Measurement> = {}
  for (const limit of ['free', 'limited'] as const) {
    for (const a of EXPONENTS) Object.assign(table, await measureRow(repeater, limit, a))
  }
  return { ...table, ...ratios(table), ...(await measureCounters(repeater)), ...(await measureLines(context)) }
}

/** Measures one row of table 4 or 5 in Demers et al. */
async function measureRow(repeater: RumorRepeater, limit: Limit, a: number): Promise<Measurements> {
  let calls = 0
  let bodies = 0
  const watch: ReceiveListener = (from, to, { tag }, isAccepted) => {
    if (!isAccepted || !MAP.crosses(from, to)) return
    if (tag === RUMOR_TAGS.call) calls++
    else if (tag === RUMOR_TAGS.bodies) bodies++
  }
  const options = { mode: 'push-pull', stop: 'no-end', maxIncomingCalls: LIMITS[limit] } as const
  const plan = { ...planOf(options, a), watch }
  const runs = await repeater.run({ plan, runs: RUNS[a] as number, perCluster: 1, until: 'all-know' })
  const cycles = runs.reduce((sum, { silentAfter }) => sum + silentAfter, 0)
  const key = `${limit}-a${a}`
  return {
    [`compare-${key}`]: { value: calls / cycles, n: runs.length },
    [`update-${key}`]: { value: bodies / runs.length, n: runs.length },
    [`t-last-${key}`]: meanOfRuns(runs, ({ tLast }) => tLast),
    [`t-ave-${key}`]: meanOfRuns(runs, ({ tAve }) => tAve),
  }
}

function planOf(options: Partial<RumorOptions>, a: number): RumorPlan {
  const weighted = weightedBy((self) => sortedListWeights(MAP, self, a))
  return { nodes: MAP.sites, options, ...(a === 0 ? {} : { sampler: weighted }) }
}

function ratios(table: Measurements): Measurements {
  const ratio = (numerator: string, denominator: string): Measurement => ({
    value: (table[numerator] as Measurement).value / (table[denominator] as Measurement).value,
  })
  return {
    spared: ratio('compare-free-a0', 'compare-free-a2'),
    slower: ratio('t-last-free-a2', 't-last-free-a0'),
    'limit-reduces-traffic': ratio('compare-free-a0', 'compare-limited-a0'),
    'limit-updates': ratio('update-limited-a0', 'update-free-a0'),
    'limited-slower': ratio('t-last-limited-a2', 't-last-limited-a0'),
  }
}

/** Measures how large the counter limit must be for a rumor to reach every site. */
async function measureCounters(repeater: RumorRepeater): Promise<Measurements> {
  const share = async (mode: 'push' | 'push-pull', k: number, a: number): Promise<Measurement> => {
    const plan = planOf({ mode, stop: 'feedback-counter', k }, a)
    const runs = await repeater.run({ plan, runs: TRIALS })
    return proportionOf(runs.filter(({ missed }) => missed === 0).length, runs.length)
  }
  return {
    'uniform-k': await share('push', UNIFORM_K, 0),
    'spatial-k': await share('push', 3 * UNIFORM_K, SPATIAL_A),
    'spatial-polling': await share('push-pull', 4, SPATIAL_A),
  }
}

async function measureLines(context: RunContext): Promise<Measurements> {
  const all: Record<string, Measurement> = {}
  for (const { a } of LINE_LAWS) {
    const traffic = await lineTraffic(context, a)
    const first = traffic[0] as number
    const last = traffic.at(-1) as number
    all[`line-a${a}`] = {
      value: Math.log(last / first) / Math.log((LINE_SIZES.at(-1) as number) / (LINE_SIZES[0] as number)),
    }
  }
  const [one, two, three, four] = (await lineTraffic(context, 2)) as [number, number, number, number]
  return { ...all, 'line-a2': { value: (four - three) / (two - one) } }
}

/**
 * Runs one cluster for each size in `LINE_SIZES`. The sites of a cluster are arranged in a line. For each cluster,
 * returns the mean number of calls per link per cycle.
 */
async function lineTraffic({ seed, scale, signal }: RunContext, a: number): Promise<number[]> {
  const traffic: number[] = []
  for (const sites of LINE_SIZES) {
    const map = line(sites)
    let links = 0
    const cluster = new RumorCluster(deriveSeed(seed, sites, Math.round(10 * a)), {
      nodes: sites,
      options: { mode: 'push-pull', stop: 'no-end' },
      sampler: weightedBy((self) => powerWeights(map, self, a)),
      watch: (from, to, { tag }) => {
        if (tag === RUMOR_TAGS.call) links += map.distance(from, to)
      },
    })
    const cycles = Math.max(2, Math.round(LINE_CYCLES * scale * (a === 2 ? CYCLE_FACTOR_A2 : 1)))
    cluster.runCycles(cycles)
    traffic.push(links / (cycles * (sites - 1)))
    await yieldToEventLoop(signal)
  }
  return traffic
}
