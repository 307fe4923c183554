import type { RecordStorage, StorageWrite } from '../../../packages/hearsay/src/core/record-storage.ts'
import { MemoryStorage } from '../../../packages/hearsay/src/features/store/protocol/replica/storage.ts'
import type { SimNode, Simulation } from '../../../packages/hearsay/src/sim/index.ts'

/** The duration of one flush. */
const FLUSH_MS = 5

/** A disk that loses unflushed writes in a crash and keeps the rest until it is wiped. */
export class SimulatedDisk implements RecordStorage {
  readonly #sim: Simulation
  readonly #node: () => SimNode | undefined
  #flushed = new MemoryStorage()
  /** The contents as seen by the running process, including unflushed writes. */
  #seen = new MemoryStorage()
  #pending: { readonly batch: readonly StorageWrite[]; readonly onDurable: () => void }[] = []
  #opened = 0

  constructor(sim: Simulation, node: number) {
    this.#sim = sim
    this.#node = () => sim.nodes[node]
  }

  get(key: string): Uint8Array | undefined {
    return this.#seen.get(key)
  }

  entries(from: string): Iterable<readonly [key: string, record: Uint8Array]> {
    return this.#seen.entries(from)
  }

  write(batch: readonly StorageWrite[], onDurable: () => void): void {
    this.#seen.write(batch, () => undefined)
    this.#pending.push({ batch: batch.map(([key]) => [key, this.#seen.get(key)]), onDurable })
    if (this.#pending.length === 1) this.#flushLater(this.#opened)
  }

  /** Opens the disk for a new process, discarding unflushed writes. */
  reopen(): this {
    this.#opened++
    this.#pending = []
    this.#seen = new MemoryStorage()
    for (const [key, record] of this.#flushed.entries('')) this.#seen.set(key, record)
    return this
  }

  /** Erases the disk. */
  wipe(): void {
    this.#flushed = new MemoryStorage()
  }

  #flushLater(opened: number): void {
    this.#sim.at(this.#sim.now + FLUSH_MS, () => {
      const state = this.#node()?.state
      if (opened !== this.#opened || state === 'crashed') return
      if (state === 'paused') return this.#flushLater(opened) // a paused process cannot run the callbacks
      for (const { batch, onDurable } of this.#pending.splice(0)) this.#flushed.write(batch, onDurable)
    })
  }
}
