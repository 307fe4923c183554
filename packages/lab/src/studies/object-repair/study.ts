import { measured } from '../measured.ts'
import { loadRegions } from '../regions.ts'
import { StudyOptionError } from '../run-study.ts'
import type { Study, StudyClaim, StudyContext, StudyNetwork, StudyResult } from '../study.ts'
import { answer } from './answer.ts'
import { PRIVATE_PREFIX, Region } from './app.ts'
import { MemoryBucket } from './bucket.ts'

type Parameter = 'objects' | 'changes' | 'objectBytes' | 'bytesPerSecond' | 'skewSeconds' | 'intervalMs'
type Context = StudyContext<Parameter>
const FAULTS = ['missing', 'corrupt', 'deleted', 'updated', 'concurrent', 'deleted and updated'] as const
/** The bytes per object in a compact listing: the key, a 16-byte ETag, the size and the time. */
const LISTED_BYTES = 'objects/00000000'.length + 16 + 8 + 8

const claim = (
  provenance: StudyClaim['provenance'],
  id: string,
  band: StudyClaim['band'],
  text: string,
): StudyClaim => ({ id, text, measure: id, provenance, band })
const integer = (value: number, min: number, max: number, description: string) => ({
  default: value,
  min,
  max,
  integer: true,
  description,
})

/** Anti-entropy between the buckets of several regions. */
export const study: Study<Parameter> = {
  name: 'object-repair',
  aliases: ['aws', 's3'],
  title: 'Cross-region object repair',
  question:
    'Do the copies of a bucket become correct again after objects are lost, corrupted, deleted or written concurrently, and how many bytes does that take?',
  seconds: 5,
  parameters: {
    nodes: integer(4, 2, 200, 'Regions, each with one node and one bucket'),
    objects: integer(4000, 1, 1e6, 'Objects that no fault affects'),
    changes: integer(4, 1, 1000, 'Objects with each of the six kinds of fault'),
    objectBytes: integer(10_000, 16, 1e6, 'The size of an object with a fault, in bytes'),
    bytesPerSecond: integer(20_000, 10_000, 1e9, 'The bandwidth budget of each region'),
    skewSeconds: integer(60, 0, 86_400, 'How far the slowest bucket clock is behind the fastest'),
    intervalMs: integer(1000, 10, 60_000, 'The pause between two rounds of a region'),
  },
  sizes: {
    small: { nodes: 3, objects: 100, changes: 2 },
    real: { objects: 500, bytesPerSecond: 200_000, intervalMs: 100 },
    full: { nodes: 25, objects: 4000, changes: 10 },
  },
  claims: [
    claim('guarantee', 'wrong-objects', { max: 0 }, 'Every bucket ends with the latest writes, and with no others'),
    claim('guarantee', 'older-overwrites', { max: 0 }, 'No object is overwritten by an older version'),
    claim('guarantee', 'budget-share', { max: 1 }, 'No region exceeds its bandwidth budget'),
    claim('guarantee', 'repaired-objects', { min: 6 }, 'The buckets differed before the repair'),
    claim('pilot', 'sketch-wrong-objects', { min: 1 }, 'The baseline leaves wrong objects'),
    claim('pilot', 'idle-bytes', { max: 500 }, 'Comparing two equal buckets takes a few bytes'),
    claim(
      'unsourced',
      'saved-share',
      { min: 0.95 },
      'An unsourced report claims that comparing two buckets takes 95% less traffic than a full listing',
    ),
  ],
  memoryBytes: ({ nodes, objects, changes, objectBytes }) =>
    1e8 + nodes * (objects * (3500 + 150 * nodes) + changes * objectBytes * 20 + nodes * 1e5),
  run(context) {
    if (context.parameters.objects < 3 * context.parameters.changes)
      throw new StudyOptionError('objects must be at least three times changes, or a bucket may look wiped')
    const { names, latencyMs } = loadRegions(context.data, context.parameters.nodes)
    return context.withNetwork({ regionLatencyMs: latencyMs }, (net) => runScenario(context, net, names))
  },
}

async function runScenario(context: Context, net: StudyNetwork, names: readonly string[]): Promise<StudyResult> {
  const { nodes: count, objects, changes, objectBytes, bytesPerSecond, intervalMs } = context.parameters
  const nodes = await net.createCluster(count, (i) => ({ name: names[i] as string, region: names[i] as string }))
  const ours = new World(context, net)
  const sketch = new World(context, net)
  const options = { clock: net, secret: context.random('secret').bytes(16), bytesPerSecond }
  const regions = nodes.map((node, i) => new Region(node, { ...options, bucket: ours.buckets[i] as MemoryBucket }))
  const total = (stat: keyof Region['stats']): number => regions.reduce((sum, { stats }) => sum + stats[stat], 0)
  const [first, second] = regions as [Region, Region]
  const sync = async (region: Region, peer = 0): Promise<void> => {
    for (const action of await region.plan(names[peer] as string)) await region.apply(names[peer] as string, action)
  }

  context.progress(0, 'building the indexes')
  for (const region of regions) await region.scan()
  for (let i = 1; i < count; i++) await sync(first, i)
  for (const region of regions.slice(1)) await sync(region)

  context.progress(0.5, 'repairing')
  await net.sleep(intervalMs)
  for (const world of [ours, sketch]) world.injectFaults()
  const before = { at: net.now, wrong: ours.countWrong(), bytes: total('comparisonBytes'), runs: total('comparisons') }
  const fetchedBefore = total('objectBytes')
  const stop = new AbortController()
  let retries = 0
  const running = regions.map((region) => region.run(intervalMs, stop.signal, () => retries++))
  const timeoutMs = 60_000 + count * (10 * intervalMs + (20_000 * changes * objectBytes) / bytesPerSecond)
  await net.until(() => ours.countWrong(true) === 0, timeoutMs, intervalMs / 4)
  const seconds = (net.now - before.at) / 1000
  const budgetShare = Math.max(...regions.map(({ stats }) => stats.objectBytes)) / (bytesPerSecond * seconds)
  stop.abort()
  await Promise.all(running)
  const bytes = (total('comparisonBytes') - before.bytes) / Math.max(1, total('comparisons') - before.runs)
  const fetchedBytes = total('objectBytes') - fetchedBefore
  const listingBytes = (objects + FAULTS.length * changes) * LISTED_BYTES
  repairByTimestamp(sketch.buckets)
  const wrong = ours.countWrong()
  const sketchWrong = sketch.countWrong()
  const saved = 1 - bytes / listingBytes

  context.progress(0.9, 'comparing with a full listing')
  await sync(first, 1).then(() => sync(second))
  const points = []
  for (const x of [0, 0.003, 0.01, 0.03, 0.1, 0.2].map((share) => Math.round(share * objects))) {
    for (let i = points.at(-1)?.x ?? 0; i < x; i++) ours.buckets[0]?.put(`new/${i}`, Buffer.from('0'))
    const start = await first.scan().then(() => second.stats.comparisonBytes)
    await second.plan(names[0] as string)
    points.push({ x, value: second.stats.comparisonBytes - start } as const)
  }
  const series = [
    { label: 'hearsay', points },
    { label: 'full listing', points: points.map(({ x }) => ({ x, value: listingBytes + x * LISTED_BYTES })) },
  ]
  const measurements = {
    'wrong-objects': wrong,
    'older-overwrites': ours.olderOverwrites,
    'repaired-objects': before.wrong - wrong,
    'convergence-s': seconds,
    'retried-actions': retries,
    'budget-share': budgetShare,
    'idle-bytes': points[0]?.value ?? 0,
    'saved-share': saved,
    'sketch-wrong-objects': sketchWrong,
    'sketch-older-overwrites': sketch.olderOverwrites,
  }
  const repair = { regions: count, isReal: context.isReal, comparisonBytes: bytes, listingBytes, fetchedBytes }
  return {
    summary: answer(measured(measurements), repair),
    measurements,
    figures: [{ title: 'The cost of one comparison', xLabel: 'objects that differ', yLabel: 'bytes', series }],
  }
}

/**
 * Repairs the buckets by the baseline's rule: the latest timestamp wins. This method uses no tombstones. It
 * compares listings, not content.
 */
function repairByTimestamp(buckets: readonly MemoryBucket[]): void {
  for (const key of new Set(buckets.flatMap(({ objects }) => [...objects.keys()]))) {
    const copies = buckets.flatMap(({ objects }) => objects.get(key) ?? [])
    const { info, body } = copies.reduce((a, b) => (b.info.modifiedAt > a.info.modifiedAt ? b : a))
    for (const bucket of buckets) if (bucket.objects.get(key)?.info.etag !== info.etag) bucket.put(key, body)
  }
}

/** The simulated buckets and their expected contents. */
class World {
  readonly buckets: MemoryBucket[]
  olderOverwrites = 0
  readonly #context: Context
  /** The expected final contents of each key, including conflict copies. Keys with injected faults come first. */
  readonly #expected = new Map<string, Buffer[]>()

  constructor(context: Context, net: StudyNetwork) {
    const { nodes, objects, changes, skewSeconds } = context.parameters
    this.#context = context
    this.buckets = Array.from({ length: nodes }, (_, i) => {
      const bucket = new MemoryBucket(() => Math.round(net.now + (1000 * skewSeconds * i) / (nodes - 1)))
      bucket.onPut = (key, body) => {
        if ((bucket.objects.get(key)?.body[0] ?? 0) > (body[0] as number)) this.olderOverwrites++
      }
      return bucket
    })
    for (let i = 0; i < objects + FAULTS.length * changes; i++) {
      const key = `objects/${String(i).padStart(8, '0')}`
      const body = Buffer.from(`0 ${i}`)
      this.#expected.set(key, [body])
      if (i >= changes) for (const bucket of this.buckets) bucket.put(key, body)
    }
  }

  injectFaults(): void {
    const { changes, objectBytes } = this.#context.parameters
    const random = this.#context.random('faults')
    for (const [i, key] of [...this.#expected.keys()].slice(0, FAULTS.length * changes).entries()) {
      const fault = FAULTS[Math.floor(i / changes)] as (typeof FAULTS)[number]
      const [a, b] = random.sample(this.buckets, 2) as [MemoryBucket, MemoryBucket]
      const writers = { missing: [a], updated: [a], concurrent: [a, b], 'deleted and updated': [b], deleted: [] }
      if (fault.startsWith('deleted')) a.objects.delete(key)
      if (fault === 'corrupt') a.objects.get(key)?.body.fill('?', 1)
      else {
        const bodies = writers[fault].map((_, writer) => Buffer.alloc(objectBytes, `1 ${i} ${writer} `))
        for (const [writer, body] of bodies.entries()) writers[fault][writer]?.put(key, body)
        this.#expected.set(key, bodies)
      }
    }
  }

  /** Counts the keys whose objects differ from the ground truth, summed over all buckets. */
  countWrong(onlyFaults = false): number {
    const limit = onlyFaults ? FAULTS.length * this.#context.parameters.changes : undefined
    const expected = [...this.#expected].slice(0, limit)
    const etagInFirst = (key: string): string | undefined => this.buckets[0]?.objects.get(key)?.info.etag
    return this.buckets.flatMap(({ objects }) => {
      const extra = [...objects.keys()].filter((key) => !this.#expected.has(key) && !key.startsWith(PRIVATE_PREFIX))
      return expected.filter(([key, bodies]) => {
        const found = [key, ...extra.filter((it) => it.startsWith(key))].flatMap((it) => objects.get(it)?.body ?? [])
        const isComplete = found.length === bodies.length && bodies.every((body) => found.some((it) => it.equals(body)))
        return !isComplete || (bodies.length > 1 && objects.get(key)?.info.etag !== etagInFirst(key))
      })
    }).length
  }
}
