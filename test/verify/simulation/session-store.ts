import type { ReplicatedStore } from '../../../packages/hearsay/src/index.ts'
import type { Check } from '../check.ts'
import { dataNetwork, type DataNode } from '../../support/data-node.ts'
import { collectGarbage } from '../../support/heap.ts'

const HOURS = { small: 12, full: 9 * 24 }
/** Shorter than the default of 31 days, so that the full size lasts three times as long. */
const TOMBSTONE_MS = 3 * 86_400_000
const TTL_MS = 3_600_000
/** The writes of this many seconds are made together, and time then jumps, because idle probes would take hours. */
const STEP_SECONDS = 300
const LIVE_KEYS = TTL_MS / 1000
/** Room for the live keys only, so that a write is refused if an expired key still counts. */
const MAX_KEYS = LIVE_KEYS + STEP_SECONDS
const MAX_MEMORY_GROWTH_BYTES = 8_000_000
const VALUE = new Uint8Array(100)

/** A store under TTL churn, on a durable replica and one in memory. */
export const check: Check = {
  name: 'session-store',
  title: 'a store with one new key a second and a one-hour TTL stays bounded for nine days, and never refuses a write',
  async run(size, report, signal) {
    const net = dataNetwork({ trace: 'off' })
    const nodes = [await net.createNode({ name: 'a' }), await net.createNode({ name: 'b', join: 'a' })]
    const [a, b] = nodes as [DataNode, DataNode]
    const options = { maxKeys: MAX_KEYS, tombstoneMs: TOMBSTONE_MS }
    const stores = [await a.store('s', { ...options, durable: '/s' }), await b.store('s', options)]
    await net.settle(Promise.all(stores.map((store) => store.ready())))
    const steps = (HOURS[size] * 3600) / STEP_SECONDS
    const early = { diskBytes: 0, memoryBytes: 0 }
    const max = { diskBytes: 0, records: 0 }
    for (let step = 0; step < steps && !signal.aborted; step++) {
      const writes = Array.from({ length: STEP_SECONDS }, (_, i) => {
        const key = `session/${(Math.imul(step * STEP_SECONDS + i, 0x9e3779b1) >>> 0).toString(16).padStart(8, '0')}`
        return { key, value: VALUE, ttlMs: TTL_MS - 1000 * i }
      })
      await (stores[step % 2] as ReplicatedStore).batch(writes)
      await net.advance(500)
      await net.fastForward(STEP_SECONDS * 1000 - 500)
      max.diskBytes = Math.max(max.diskBytes, net.disk(a).usedBytes)
      for (const info of nodes.flatMap((node) => node.stores()))
        max.records = Math.max(max.records, info.size + info.tombstones)
      if (step === 72) Object.assign(early, { diskBytes: max.diskBytes, memoryBytes: usedMemory() })
      if (step % 288 === 0) report.progress(`day ${step / 288}`)
    }
    const growth = usedMemory() - early.memoryBytes
    await net.until(() => stores[0]?.digest === stores[1]?.digest)
    report.figure('writes', steps * STEP_SECONDS)
    report.figure('most records on a replica', max.records, `(at most ${MAX_KEYS})`)
    report.figure('most data on disk, in the first six hours', early.diskBytes, 'bytes')
    report.figure('most data on disk, ever', max.diskBytes, 'bytes')
    report.figure('growth of memory after six hours', growth, 'bytes')
    report.expect(max.records >= LIVE_KEYS - STEP_SECONDS && max.records <= MAX_KEYS, `${max.records} records`)
    report.expect(max.diskBytes <= 1.1 * early.diskBytes, 'the disk usage keeps growing')
    // At the small size, other tests share the heap.
    if (size === 'full') report.expect(growth <= MAX_MEMORY_GROWTH_BYTES, 'the memory usage keeps growing')
  },
}

function usedMemory(): number {
  for (let i = 0; i < 2; i++) collectGarbage()
  const { heapUsed, arrayBuffers } = process.memoryUsage()
  return heapUsed + arrayBuffers
}
