import { clock } from 'hearsay-extras'
import { crdt } from 'hearsay/plugins'
import type { Random, StudyContext, StudyNetwork } from '../study.ts'
import { type Purchase, Shop, type ShopNode } from './app.ts'

const POLL_MS = 100

/** Splits the stock into fixed quotas. `ratios` must add up to 1. */
function allocateBySketch(units: number, ratios: readonly number[], random: Random): number[] {
  const quotas = ratios.map((ratio) => Math.floor(units * ratio))
  for (let left = units - quotas.reduce((sum, quota) => sum + quota, 0); left > 0; left--) {
    const shop = random.int(quotas.length)
    quotas[shop] = (quotas[shop] as number) + 1
  }
  return quotas
}

/**
 * Runs the baseline's countdown, and resolves with the time at which the node starts selling. The node
 * receives the remaining time in a message, and checks its deadline every 100 ms.
 *
 * @param phase - The delay from the deadline to the next check, as a fraction of the 100 ms interval.
 */
function followCountdown(net: StudyNetwork, node: ShopNode, phase: number): Promise<number> {
  return new Promise((resolve) => {
    node.handle('countdown', (payload) => {
      const remainingMs = Number(Buffer.from(payload).toString())
      if (remainingMs > 0) net.setTimeout(() => resolve(net.now), remainingMs + phase * POLL_MS)
    })
  })
}

/** The names of the study's parameters. */
export type Parameter =
  | 'units'
  | 'demand'
  | 'saleS'
  | 'countdownS'
  | 'forecastError'
  | 'forecastSum'
  | 'failed'
  | 'failAtS'
  | 'skewMs'
  | 'wrongClocks'
  | 'latencyMs'
  | 'asymmetry'

type Context = StudyContext<Parameter>

const EPOCH_MS = Date.UTC(2023, 9, 8)
const HOUR_MS = 3_600_000
const DRIFT_PPM = 100
/** A tolerance for timers, which are rounded up to whole milliseconds. */
const TIMER_MS = 2
const SETUP_TIMEOUT_MS = 120_000

/**
 * A customer who arrives `atMs` after the start. The load balancer sends the customer to `shop`, or to `fallback` if
 * `shop` has failed.
 */
interface Customer {
  readonly atMs: number
  readonly shop: number
  readonly fallback: number
}

/** The input that all variants share. Shop 0 announces the sale, and does not fail. */
export interface Workload {
  readonly ratios: readonly number[]
  readonly skewsMs: readonly number[]
  readonly failing: readonly number[]
  readonly customers: readonly Customer[]
}

/** The outcome of one sale in which each shop runs a full hearsay node. */
export interface Sale {
  readonly purchases: readonly { readonly result: Purchase; readonly waitMs: number }[]
  /** How long after the announced start time each surviving shop opened. */
  readonly startsMs: readonly number[]
  readonly sketchStartsMs: readonly number[]
  /** The number of shops that opened too early or too late by more than the clock's error bound. */
  readonly outsideBound: number
}

/** Generates a random workload: the forecast, the true demand, the clocks and the failures. */
export function createWorkload({ parameters: p, random: randomFor }: Context): Workload {
  const random = randomFor('workload')
  const shops = Array.from({ length: p.nodes }, (_, i) => i)
  const forecast = shops.map(() => random.float(0.5, 1.5))
  const total = forecast.reduce((sum, share) => sum + share, 0)
  const demand = forecast.map((share) => share * Math.exp(p.forecastError * random.normal()))
  const wrong = random.sample(shops.slice(1), Math.round(p.wrongClocks * p.nodes))
  const failing = random.sample(shops.slice(1), Math.round(p.failed * p.nodes))
  const surviving = shops.filter((shop) => !failing.includes(shop))
  const count = Math.ceil(p.units * p.demand)
  return {
    ratios: forecast.map((share) => (share / total) * p.forecastSum),
    skewsMs: shops.map((shop) => p.skewMs * random.normal() + (wrong.includes(shop) ? HOUR_MS : 0)),
    failing,
    customers: Array.from({ length: count }, (_, i) => ({
      atMs: (i / count) * p.saleS * 1000,
      shop: random.weighted(demand),
      fallback: random.pick(surviving),
    })),
  }
}

function route({ atMs, shop, fallback }: Customer, failing: readonly number[], failAtS: number): number {
  return atMs >= failAtS * 1000 && failing.includes(shop) ? fallback : shop
}

/**
 * Simulates the sale with the baseline's fixed quotas. In this design, the shops exchange no messages.
 * Returns how many units were sold and how many remain in failed shops.
 */
export function runSketch(context: Context, { ratios, failing, customers }: Workload): { sold: number; lost: number } {
  const { units, failAtS } = context.parameters
  const quotas = allocateBySketch(units, ratios, context.random('remainder'))
  let sold = 0
  for (const customer of customers) {
    const shop = route(customer, failing, failAtS)
    if (quotas[shop] === 0) continue
    quotas[shop] = (quotas[shop] as number) - 1
    sold++
  }
  return { sold, lost: failing.reduce((sum, shop) => sum + (quotas[shop] as number), 0) }
}

/** Runs the allocation, the countdown and the sale. Each shop runs a full hearsay node. */
export function runSale(context: Context, workload: Workload): Promise<Sale> {
  const { latencyMs, asymmetry, countdownS, failAtS } = context.parameters
  const latency = (from: number, to: number): number => latencyMs * (from < to ? 1 + asymmetry : 1 - asymmetry)
  return context.withNetwork({ latency, jitterMs: latencyMs / 2, driftPpm: DRIFT_PPM }, async (net) => {
    const shops = await setUp(context, net, workload)
    const announcer = shops[0] as Shop
    const surviving = shops.filter((_, i) => !workload.failing.includes(i))
    const failing = shops.filter((shop) => !surviving.includes(shop))
    const random = context.random('polling')
    const countdowns = surviving.map(({ node }, i) =>
      followCountdown(net, node, (i + random.float()) / surviving.length),
    )
    const openings = surviving.map(async (shop) => {
      await shop.open()
      return { at: net.now, errorMs: shop.node.clock.read().errorMs }
    })
    for (const shop of failing) shop.open().catch(() => {})

    const countdownMs = countdownS * 1000
    const sendCountdown = (ms: number) =>
      Promise.allSettled(surviving.map(({ node }) => announcer.node.request(node.name, 'countdown', String(ms))))
    await sendCountdown(0) // opens the connections, so that the baseline is not late by a handshake
    await announcer.announce(countdownMs)
    const startAt = net.now + countdownMs
    const slackMs = announcer.node.clock.read().errorMs + (countdownMs * DRIFT_PPM) / 1e6 + TIMER_MS
    void sendCountdown(countdownMs)
    for (const { node } of failing) net.setTimeout(() => net.cutPower(node), countdownMs + failAtS * 1000)
    const opened = await within(net, countdownMs + SETUP_TIMEOUT_MS, 'the start', Promise.all(openings))

    const firstAt = net.now
    const purchases = workload.customers.map(async (customer) => {
      await net.sleep(customer.atMs)
      const result = await (shops[route(customer, workload.failing, failAtS)] as Shop).buy()
      return { result, waitMs: net.now - firstAt - customer.atMs }
    })
    const sketchStarts = within(net, SETUP_TIMEOUT_MS, "the baseline's start", Promise.all(countdowns))
    const [outcomes, sketchStartsAt] = await Promise.all([Promise.all(purchases), sketchStarts])
    return {
      purchases: outcomes,
      startsMs: opened.map(({ at }) => at - startAt),
      sketchStartsMs: sketchStartsAt.map((at) => at - startAt),
      outsideBound: opened.filter(({ at, errorMs }) => Math.abs(at - startAt) > errorMs + slackMs).length,
    }
  })
}

async function setUp(context: Context, net: StudyNetwork, { ratios, skewsMs }: Workload): Promise<Shop[]> {
  const { nodes: size, units } = context.parameters
  const plugins = [crdt(), clock({ minMembers: Math.floor(size / 2) + 1 })] as const
  const nodes = await net.createCluster(size, (i) => ({ plugins, clockOffsetMs: EPOCH_MS + (skewsMs[i] as number) }))
  for (const node of nodes) node.on('warning', () => {}) // wrong clocks and stranded units are intended
  const shops = nodes.map((node) => new Shop(node, 'phone'))
  const forecast = new Map(nodes.map(({ name }, i) => [name, ratios[i] as number]))
  await within(net, SETUP_TIMEOUT_MS, 'the allocation', (shops[0] as Shop).allocate(units, forecast))
  await net.until(() => nodes.every((node) => node.clock.read().isSynchronized), SETUP_TIMEOUT_MS)
  return shops
}

function within<T>(net: StudyNetwork, timeoutMs: number, step: string, work: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const cancel = net.setTimeout(() => reject(new Error(`${step} took more than ${timeoutMs} ms`)), timeoutMs)
    work.finally(cancel).then(resolve, reject)
  })
}
