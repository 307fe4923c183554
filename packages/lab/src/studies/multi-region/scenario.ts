import type { HearsayNode } from 'hearsay'
import { cache, store } from 'hearsay/plugins'
import type { Regions } from '../regions.ts'
import type { StudyContext, StudyNetwork } from '../study.ts'
import { cachedProducts, type Database, type ProductOptions, type Products, replicatedProducts } from './app.ts'
import { naiveProducts, sketch, topicChannel } from './baselines.ts'

/** The parameters of the study. */
export type Parameter = 'regions' | 'requests' | 'requestsPerSecond' | 'writes' | 'maxStaleMs' | 'warmUpMs' | 'loss'

/** The ways to keep the servers' copies fresh. */
export const VARIANTS = ['cache', 'sketch', 'store', 'topic'] as const
/** One of {@link VARIANTS}. */
export type Variant = (typeof VARIANTS)[number]

/** The measurements of one variant. */
export interface VariantResult {
  /**
   * How long each write took to reach each of the other servers. `ms` is the time from the write's acknowledgement to
   * its arrival, or Infinity if it never arrived. `responseMs` is the time from the commit to the acknowledgement.
   */
  readonly arrivals: readonly { readonly ms: number; readonly responseMs: number }[]
  readonly writes: number
  readonly loads: number
  /** The staleness of each read in the replayed trace, in milliseconds. */
  readonly staleness: readonly number[]
  readonly inPartition: readonly number[]
  readonly staleAfterHealing: number
  /** The total bytes that the servers sent during the replay. `from` and `to` are the replay's start and end times. */
  readonly traffic: Record<'bytes' | 'from' | 'to', number>
}

interface Server {
  readonly node: HearsayNode
  readonly region: number
  readonly products: Products
  /** When the server learned of each key's first change. */
  readonly learnedAt: Map<string, number>
}

const TICK_MS = 10
const TIMEOUT_MS = 120_000
/** The keys that are written during the partition. */
const AUDITED_KEYS = ['audit-1', 'audit-2', 'audit-3']

/** The database, located in the first region. It records all writes so that stale reads can be detected. */
class Origin {
  loads = 0
  readonly committedAt = new Map<string, number>()
  /** When each write was acknowledged to its writer, indexed by key and then by version. */
  readonly #acknowledgedAt = new Map<string, number[]>()
  readonly #net: StudyNetwork

  constructor(net: StudyNetwork) {
    this.#net = net
  }

  connect(oneWayMs: number): Database {
    const roundTrip = async (run: () => number): Promise<{ version: number }> => {
      await this.#net.sleep(oneWayMs)
      const version = run()
      await this.#net.sleep(oneWayMs)
      return { version }
    }
    return {
      load: (key) => {
        this.loads++
        return roundTrip(() => this.history(key).length)
      },
      update: async (key) => {
        const row = await roundTrip(() => {
          this.committedAt.set(key, this.#net.now)
          this.#acknowledgedAt.set(key, [...this.history(key), Number.POSITIVE_INFINITY])
          return this.history(key).length
        })
        this.history(key)[row.version - 1] = this.#net.now
        return row
      },
    }
  }

  history(key: string): number[] {
    return this.#acknowledgedAt.get(key) ?? []
  }

  /**
   * Reads a key. Returns how long the result had already been stale when the read started, or 0 if the result was
   * fresh.
   */
  async staleMs({ products }: Server, key: string): Promise<number> {
    const startedAt = this.#net.now
    const { version } = await products.read(key)
    return Math.max(0, startedAt - Math.min(...this.history(key).slice(version)))
  }
}

/** Replays the trace, with writes added to it. Then disconnects one region for longer than the staleness bound. */
export async function runVariant(
  context: StudyContext<Parameter>,
  net: StudyNetwork,
  { variant, regions, trace }: { variant: Variant; regions: Regions; trace: readonly number[] },
): Promise<VariantResult> {
  const { maxStaleMs, warmUpMs } = context.parameters
  const origin = new Origin(net)
  const servers = await startServers(context, net, variant, regions, origin)
  // A publisher's first message also fetches subscriptions and opens connections, which is not the cost of a write.
  for (const { products } of variant === 'topic' ? servers : []) {
    void products.write('warm-up').catch(() => {})
    await net.sleep((2 * warmUpMs) / servers.length)
  }
  await net.sleep(warmUpMs)

  const sentBytes = (): number => servers.reduce((sum, { node }) => sum + node.stats().bytesSent, 0)
  const bytesBefore = sentBytes()
  const startedAt = net.now
  const { staleness, writes } = await replay(context, net, servers, origin, trace)
  const traffic = { bytes: sentBytes() - bytesBefore, from: startedAt, to: net.now }
  const { loads } = origin
  const hasArrived = (): boolean =>
    writes.every(({ key, writer }) => servers.every((server) => server === writer || server.learnedAt.has(key)))
  await net.until(hasArrived, variant === 'sketch' ? Math.min(5000, maxStaleMs) : TIMEOUT_MS, 200)
  const arrivals = writes.flatMap(({ key, writer }) => {
    const [acknowledgedAt = 0] = origin.history(key)
    const responseMs = acknowledgedAt - (origin.committedAt.get(key) ?? 0)
    const delayOf = ({ learnedAt }: Server): number => Math.max(0, (learnedAt.get(key) ?? Infinity) - acknowledgedAt)
    return servers.filter((server) => server !== writer).map((server) => ({ ms: delayOf(server), responseMs }))
  })

  const audit = async (): Promise<number[]> =>
    Promise.all(servers.flatMap((server) => AUDITED_KEYS.map((key) => origin.staleMs(server, key))))
  await audit() // fills the caches
  const isolated = servers.filter(({ region }) => region === regions.names.length - 1)
  const rest = servers.filter((server) => !isolated.includes(server))
  const nodesOf = (side: Server[]): HearsayNode[] => side.map(({ node }) => node)
  const heal = net.partition(nodesOf(isolated), nodesOf(rest))
  // Both sides still reach the database, and write one key at the same time.
  await Promise.all([
    ...AUDITED_KEYS.map((key) => rest[0]?.products.write(key)),
    isolated[0]?.products.write(AUDITED_KEYS[0] as string),
  ])
  await net.sleep(maxStaleMs + TICK_MS)
  const inPartition = await audit()
  heal()
  const deadline = variant === 'sketch' ? net.now : net.now + TIMEOUT_MS // the baseline has no repair to wait for
  let staleAfterHealing = 0
  do {
    await net.sleep(250)
    staleAfterHealing = (await audit()).filter((ms) => ms > 0).length
  } while (staleAfterHealing > 0 && net.now < deadline)
  return { arrivals, writes: writes.length, staleness, loads, traffic, inPartition, staleAfterHealing }
}

async function startServers(
  context: StudyContext<Parameter>,
  net: StudyNetwork,
  variant: Variant,
  { names, latencyMs }: Regions,
  origin: Origin,
): Promise<Server[]> {
  const { nodes: count, maxStaleMs } = context.parameters
  const random = context.random('forwarding')
  const regionOf = (i: number): string => names[i % names.length] as string
  const base = (i: number) => ({ region: regionOf(i), profile: 'wan', broadcasts: variant === 'topic' }) as const
  const open = <N extends HearsayNode>(
    nodes: N[],
    create: (node: N, options: ProductOptions) => Products | Promise<Products>,
  ): Promise<Server[]> =>
    Promise.all(
      nodes.map(async (node, i) => {
        const learnedAt = new Map<string, number>()
        const database = origin.connect(1 + (context.isReal ? 0 : latencyMs(regionOf(i), regionOf(0))))
        const onChange = (key: string): void => void learnedAt.set(key, learnedAt.get(key) ?? net.now)
        return { node, region: i % names.length, learnedAt, products: await create(node, { database, onChange }) }
      }),
    )
  if (variant === 'cache') {
    const nodes = await net.createCluster(count, (i) => ({ ...base(i), plugins: [cache()] }))
    return open(nodes, (node, options) => cachedProducts(node, { ...options, maxStaleMs }))
  }
  if (variant === 'sketch') {
    const nodes = await net.createCluster(count, (i) => ({ ...base(i), plugins: [sketch(random)] }))
    return open(nodes, (node, options) => naiveProducts(node.sketch, options))
  }
  if (variant === 'store')
    return open(await net.createCluster(count, (i) => ({ ...base(i), plugins: [store()] })), replicatedProducts)
  return open(await net.createCluster(count, base), (node, all) => naiveProducts(topicChannel(node), all))
}

/**
 * Replays the reads from the trace in random regions, and adds some writes. Popular keys are more likely to be written,
 * but no key is written twice.
 */
async function replay(
  context: StudyContext<Parameter>,
  net: StudyNetwork,
  servers: readonly Server[],
  origin: Origin,
  trace: readonly number[],
) {
  const { regions, requestsPerSecond, writes: count } = context.parameters
  const random = context.random('requests')
  const byRegion = Array.from({ length: regions }, (_, i) => servers.filter(({ region }) => region === i))
  const keys = random.shuffled([...new Set(random.shuffled(trace))].slice(0, count))
  const writes = keys.map((key) => ({ key: `${key}`, writer: random.pick(servers) }))
  const reading: Promise<number>[] = []
  const writing: Promise<void>[] = []
  const startedAt = net.now
  for (const [position, key] of trace.entries()) {
    const waitMs = startedAt + (1000 * position) / requestsPerSecond - net.now
    if (waitMs >= TICK_MS) await net.sleep(waitMs)
    const region = random.pick(byRegion)
    reading.push(origin.staleMs(region[key % region.length] as Server, `${key}`))
    const write = writes[writing.length]
    if (write !== undefined && position * writes.length >= writing.length * trace.length - writes.length)
      writing.push(write.writer.products.write(write.key))
  }
  const [staleness] = await Promise.all([Promise.all(reading), Promise.all(writing)])
  return { staleness, writes }
}
