import type { SimNode, Simulation } from '../../packages/hearsay/src/sim/index.ts'
import { MemoryStorage, type RecordStorage, type StorageWrite } from '../../packages/hearsay/src/protocols/state/index.ts'

/** What one flush takes. */
const FLUSH_MS = 5

/** A disk that loses what it has not flushed when the process ends, and keeps the rest until somebody wipes it. */
export class SimulatedDisk implements RecordStorage {
  readonly #sim: Simulation
  readonly #node: () => SimNode | undefined
  #flushed = new MemoryStorage()
  /** What the process sees. */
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

  keys(prefix: string): Iterable<string> {
    return this.#seen.keys(prefix)
  }

  write(batch: readonly StorageWrite[], onDurable: () => void): void {
    this.#seen.write(batch, () => undefined)
    this.#pending.push({ batch, onDurable })
    if (this.#pending.length === 1) this.#flushLater(this.#opened)
  }

  /** A new process opens it. */
  reopen(): this {
    this.#opened++
    this.#pending = []
    this.#seen = new MemoryStorage()
    for (const key of this.#flushed.keys('')) this.#seen.write([[key, this.#flushed.get(key)]], () => undefined)
    return this
  }

  /** Another disk is put in. */
  wipe(): void {
    this.#flushed = new MemoryStorage()
  }

  #flushLater(opened: number): void {
    this.#sim.at(this.#sim.now + FLUSH_MS, () => {
      const state = this.#node()?.state
      if (opened !== this.#opened || state === 'crashed') return
      if (state === 'paused') return this.#flushLater(opened) // nobody is there to hear of it
      for (const { batch, onDurable } of this.#pending.splice(0)) this.#flushed.write(batch, onDurable)
    })
  }
}
