import type { Env, Message, Protocol } from 'hearsay/core'
import { envelope, MemoryStorage, simWire, STORE_PROTOCOL, StoreReplica } from 'hearsay/unstable'
import { LayerCluster } from '../../layers/layer-cluster.ts'
import { uniformPeerSampler } from '../cluster/uniform-peer-sampler.ts'
import type { Band, Claim, Experiment, Measurements, RunContext } from '../experiment.ts'
import { meanOf } from '../measure.ts'
import { SeriesRunner } from '../series-runner.ts'

const IMAGES = 4000
const ORDERS = 1000
const CARTS = 100
const VALUE_BYTES = 1000
const BYTES_PER_SECOND = 100_000
const RUNS = 3
const DEADLINE_MS = 600_000
const WIRE = simWire(2)

/** Repairs a replica of the production store by anti-entropy alone. */
export const antiEntropy: Experiment = {
  id: 'anti-entropy',
  title: 'Anti-entropy for databases: comparing hashes, throttling, priorities and conflicts',
  source:
    'DeCandia et al., "Dynamo", SOSP 2007, sections 4.4 and 4.7; Meyer, "Range-Based Set Reconciliation", SRDS 2023',
  seconds: 3,
  parameters: {
    replicas: 'two, which do not push their writes',
    data: `${IMAGES} images and ${ORDERS} orders of ${VALUE_BYTES} bytes each`,
    throttle: `${BYTES_PER_SECOND} bytes per second`,
    conflicts: `${CARTS} carts, to which each replica adds an item at the same time`,
    runs: `${RUNS} of each`,
  },
  claims: [
    claim('one-key', 'Traffic to find and repair one changed key', 'kB', 'pilot', { max: 10 }),
    timeClaim('all', 'everything', IMAGES + ORDERS),
    timeClaim('orders-last', 'the urgent keys (orders) without priority', IMAGES + ORDERS),
    timeClaim('orders-first', 'the urgent keys (orders) with priority', ORDERS),
    claim('last-writer', 'Cart items lost if the last writer wins', '%', 'formula', { min: 50, max: 50 }),
    claim('merged', 'Cart items lost with a merge function', '%', 'guarantee', { max: 0 }),
  ],
  run,
}

function claim(id: string, text: string, unit: string, provenance: Claim['provenance'], band: Band): Claim {
  return { id, text, measure: id, unit, provenance, band }
}

/**
 * Returns the claim that fetching `records` takes their size divided by the throttle's rate. That formula counts only
 * the values, so the accepted range allows for keys and versions, and for the throttle's initial burst.
 */
function timeClaim(id: string, what: string, records: number): Claim {
  const published = (records * VALUE_BYTES) / BYTES_PER_SECOND
  const band = { min: published - 1.5, max: 1.1 * published + 1 }
  return { ...claim(id, `Time to fetch ${what}: bytes divided by the throttle`, 's', 'formula', band), published }
}

async function run(context: RunContext): Promise<Measurements> {
  const runner = new SeriesRunner(context, 2)
  const plain = await runner.run(RUNS, 1, (_, seed) => repair(seed, false))
  const tuned = await runner.run(RUNS, 1, (_, seed) => repair(seed, true))
  return {
    'one-key': meanOf(plain.map(({ oneKeyBytes }) => oneKeyBytes / 1000)),
    all: meanOf(tuned.map(({ allMs }) => allMs / 1000)),
    'orders-last': meanOf(plain.map(({ ordersMs }) => ordersMs / 1000)),
    'orders-first': meanOf(tuned.map(({ ordersMs }) => ordersMs / 1000)),
    'last-writer': meanOf(plain.map(({ lostShare }) => 100 * lostShare)),
    merged: meanOf(tuned.map(({ lostShare }) => 100 * lostShare)),
  }
}

/** Returns the size on the wire, with the header that a node adds to distinguish its stores. */
function sizeOf(message: Message): number {
  const withHeader = { store: 0, status: 0, ...message }
  return WIRE.sizeOf(envelope(STORE_PROTOCOL as Protocol, withHeader))
}

/**
 * Simulates three repairs between two replicas: a backlog, one changed key, and conflicting writes. With `isTuned`, the
 * store repairs `order/` keys first, and merges conflicting `cart/` values.
 */
function repair(seed: number, isTuned: boolean): Record<'ordersMs' | 'allMs' | 'oneKeyBytes' | 'lostShare', number> {
  const merge = (carts: readonly Uint8Array[]): Uint8Array => Uint8Array.from(carts.flatMap((cart) => [...cart]))
  const tuning = isTuned && { priorities: { 'order/': 1 }, conflicts: { 'cart/': merge } }
  const { sim, layers } = new LayerCluster({ seed, nodes: 2, trace: 'off', sizeOf }, (stack, env, world) => {
    const setup = { storage: new MemoryStorage(), wallMs: () => 1e12 + world.now, ...tuning }
    const options = { fanout: 0, bytesPerSecond: BYTES_PER_SECOND }
    const sampler = uniformPeerSampler(world, env)
    return stack.mount(STORE_PROTOCOL, (own: Env) => new StoreReplica(own, sampler, setup, options))
  }).start()
  const [source, target] = layers as [StoreReplica, StoreReplica]
  const keys = (prefix: string, length: number): string[] => Array.from({ length }, (_, i) => `${prefix}/${i}`)
  const isRepaired = (): boolean => source.digest === target.digest
  const runUntil = (isDone: () => boolean): number => {
    while (!isDone()) {
      if (sim.now > DEADLINE_MS) throw new Error('the replicas did not converge')
      sim.run(100)
    }
    return sim.now
  }

  const orders = keys('order', ORDERS)
  for (const key of [...keys('image', IMAGES), ...orders]) source.set(key, new Uint8Array(VALUE_BYTES))
  const ordersMs = runUntil(() => orders.every((key) => target.get(key) !== undefined))
  const allMs = runUntil(isRepaired)

  sim.run(5000) // the comparisons that are under way end
  const bytesBefore = sim.counters.bytes
  source.set('image/7', new Uint8Array(VALUE_BYTES).fill(1))
  runUntil(isRepaired)
  const oneKeyBytes = sim.counters.bytes - bytesBefore

  const carts = keys('cart', CARTS)
  for (const key of carts) for (const [item, store] of layers.entries()) store.set(key, Uint8Array.of(item))
  runUntil(isRepaired)
  const items = carts.reduce((sum, key) => sum + (target.get(key)?.values[0]?.length ?? 0), 0)
  return { ordersMs, allMs, oneKeyBytes, lostShare: 1 - items / (2 * CARTS) }
}
