import { readFileSync } from 'node:fs'
import { toHex } from '../../packages/hearsay/src/base/hex.ts'
import { Rng } from '../../packages/hearsay/src/base/rng.ts'
import { heapInUse } from '../../test/support/heap.ts'
import { automergeMap } from './automerge-map.ts'
import { lwwMap, orMap } from './hearsay-maps.ts'
import { Link } from './link.ts'
import type { Batch, MapCopy, MapKind } from './map-kind.ts'
import { reconciledMap } from './reconciled-map.ts'
import { yjsMap } from './yjs-map.ts'

/** What is compared. */
export const CONTESTANTS = ['LwwMap', 'OrMap', 'reconcile', 'Yjs', 'Automerge'] as const
export type ContestantName = (typeof CONTESTANTS)[number]

/** One trial of one contestant. */
export interface TrialPlan {
  readonly contestant: ContestantName
  /** A map of {@link buildMap}. */
  readonly file: string
  readonly keys: number
  /** Values that are written anew: half of them in either copy, none in both. */
  readonly changes: number
}

/** What it cost. CPU is that of all threads. */
export interface TrialFigures {
  /** The whole, as it is stored. */
  readonly storedBytes: number
  readonly loadMs: number
  /** One copy in memory. Means something only in a process of its own. */
  readonly memoryBytes: number
  /** One value. */
  readonly writeMs: number
  readonly bytesThere: number
  readonly bytesBack: number
  readonly roundTrips: number
  /** Both sides together, from the first message until both have all. */
  readonly reconcileMs: number
}

/** Values that are written at once while a map is built. */
const BATCH = 100

/** The stored form of a map, of which the copies of every trial are made. */
export function buildMap(contestant: ContestantName, keys: number): Uint8Array {
  return withKind(contestant, (kind) => kind.build(batchesOf(keys)).encode())
}

/** Two copies of one map are loaded, changed on both sides and made equal. @throws Error if they are not as they must be */
export function runTrial(plan: TrialPlan): TrialFigures {
  return withKind(plan.contestant, (kind) => measure(kind, plan))
}

/** One call for each, since a kind and its copies belong together. */
function withKind<T>(name: ContestantName, use: <Copy extends MapCopy>(kind: MapKind<Copy>) => T): T {
  switch (name) {
    case 'LwwMap':
      return use(lwwMap)
    case 'OrMap':
      return use(orMap)
    case 'reconcile':
      return use(reconciledMap)
    case 'Yjs':
      return use(yjsMap)
    case 'Automerge':
      return use(automergeMap)
  }
}

function measure<Copy extends MapCopy>(kind: MapKind<Copy>, { file, keys, changes }: TrialPlan): TrialFigures {
  const stored = new Uint8Array(readFileSync(file))
  const before = heapInUse()
  const [loadMs, here] = cpuMs(() => kind.load(stored))
  const memoryBytes = heapInUse() - before
  const there = kind.load(stored)
  const news = new Map(batchesOf(changes).flatMap((batch) => batch.map(([key], i) => [key, `news ${i}`])))
  const [writingMs] = cpuMs(() => [...news].forEach(([key, value], i) => (i % 2 === 0 ? here : there).set(key, value)))
  const link = new Link()
  const [reconcileMs] = cpuMs(() => kind.reconcile(here, there, link))
  for (const copy of [here, there]) checkCopy(copy, keys, news)
  const { bytesThere, bytesBack, roundTrips } = link
  const writeMs = writingMs / changes
  return {
    storedBytes: stored.length,
    loadMs,
    memoryBytes,
    writeMs,
    bytesThere,
    bytesBack,
    roundTrips,
    reconcileMs,
  }
}

function checkCopy(copy: MapCopy, keys: number, news: ReadonlyMap<string, string>): void {
  for (const [key, value] of batchesOf(keys).flat()) {
    const [expected, found] = [news.get(key) ?? value, copy.get(key)]
    if (found !== expected) throw new Error(`${key} is ${found} and not ${expected}`)
  }
}

/** The same keys and values each time, which no compression makes much shorter. */
function batchesOf(keys: number): Batch[] {
  const random = new Rng(1)
  const batches: (readonly [key: string, value: string])[][] = []
  for (let i = 0; i < keys; i++) {
    if (i % BATCH === 0) batches.push([])
    const value = toHex(new Uint8Array(Uint32Array.of(random.next(), random.next()).buffer))
    batches.at(-1)?.push([`user:${i}`, value])
  }
  return batches
}

function cpuMs<T>(work: () => T): [ms: number, result: T] {
  const started = process.cpuUsage()
  const result = work()
  const { user, system } = process.cpuUsage(started)
  return [(user + system) / 1000, result]
}
