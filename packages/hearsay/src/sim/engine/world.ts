import { atLeast, deriveSeed, integer, randomFloat, Rng, TimingWheel } from 'hearsay-common'
import type { Message } from '../../core/message.ts'
import { Network } from '../network/network.ts'
import { Recorder } from '../trace/recorder.ts'
import { Counters } from './counters.ts'
import { EVENT, EVENT_BITS, EVENT_MASK, msToTicks, TICKS_PER_MS } from './event-kind.ts'
import type { SimOptions, Wire } from './options.ts'
import { TimerLists } from './timer-lists.ts'

/** The ids of the random streams. Each stream has its own seed, derived from the simulation's seed. */
export const STREAM = { node: 1, network: 2, faults: 3, workload: 4, clock: 5 } as const

/** The state that all parts of a simulation share: the clock, network, counters and trace. */
export class World {
  #seed: number
  readonly wheel: TimingWheel = new TimingWheel(1024)
  readonly timers: TimerLists = new TimerLists()
  readonly network: Network
  readonly counters: Counters = new Counters()
  readonly recorder: Recorder
  readonly packetBudget: number
  readonly wire: Wire | undefined
  readonly sizeOf: (message: Message) => number
  /** Called for each datagram and each piece of stream data that is sent. `delayMs` is negative if the data is lost. */
  onSend: ((from: number, to: number, content: Message | Uint8Array, delayMs: number) => void) | undefined
  readonly #serviceMs: number | undefined
  readonly #driftPpm: number

  constructor(options: SimOptions) {
    this.#seed = options.seed
    this.network = new Network(options.network ?? {}, deriveSeed(options.seed, STREAM.network))
    this.recorder = new Recorder(options.trace ?? 'hash')
    this.packetBudget = integer(options.packetBudget ?? 1398, 1, 'packetBudget')
    this.#serviceMs = options.serviceMs === undefined ? undefined : atLeast(options.serviceMs, 0, 'serviceMs')
    this.#driftPpm = checkedDrift(options.driftPpm ?? 0)
    this.wire = options.wire
    this.sizeOf = options.sizeOf ?? (() => 50)
  }

  get seed(): number {
    return this.#seed
  }

  /** Switches the simulation's seed and the network's random stream. */
  reseed(seed: number): void {
    this.#seed = seed
    this.network.reseed(deriveSeed(seed, STREAM.network))
  }

  /** The virtual time in ticks. */
  get tick(): number {
    return this.wheel.now
  }

  /** The virtual time in milliseconds. */
  get now(): number {
    return this.wheel.now / TICKS_PER_MS
  }

  /** Returns the CPU time per message, in ticks, for a node with the given CPU share. */
  serviceTicks(share: number): number {
    if (this.#serviceMs === undefined && share === 1) return 0
    return msToTicks((this.#serviceMs ?? STARVED_SERVICE_MS) / share)
  }

  /** Returns the built-in drift of a node's clock, in parts per million. It depends only on the seed and the node. */
  driftPpmOf(node: number): number {
    if (this.#driftPpm === 0) return 0
    const rng = new Rng(deriveSeed(this.seed, STREAM.clock, node))
    return this.#driftPpm * (2 * randomFloat(() => rng.next()) - 1)
  }

  /** Schedules an event that is not affected by pauses or crashes. */
  schedule(tick: number, owner: number, event: number, key: number): void {
    this.wheel.schedule(tick, owner, event, key)
  }

  /**
   * Schedules an event that belongs to `node`, and returns its handle. Pausing the node delays the event, and a crash
   * cancels it.
   */
  scheduleOwned(tick: number, node: number, event: number, kind: number, key: number): number {
    const handle = this.wheel.schedule(tick, node, (kind << EVENT_BITS) | event, key)
    this.timers.add(node, this.wheel.entryOf(handle))
    return handle
  }

  /** Cancels one of the node's scheduled events. Does nothing if the handle is stale or belongs to another node. */
  cancelOwned(node: number, handle: number): void {
    const entry = this.wheel.entryOf(handle)
    if (entry === -1 || this.wheel.ownerOf(entry) !== node) return
    this.timers.remove(node, entry)
    this.wheel.cancel(handle)
  }

  /** Cancels all of a node's events that were scheduled with {@link scheduleOwned}. */
  cancelAllOwned(node: number): void {
    for (const entry of this.timers.entriesOf(node)) this.wheel.cancel(this.wheel.handleOf(entry))
    this.timers.clear(node)
  }

  /**
   * Shifts a node's events in time by `ticks`, preserving their order. Affects all events that were scheduled with
   * {@link scheduleOwned}.
   */
  shiftAllOwned(node: number, ticks: number): void {
    for (const entry of this.timers.entriesOf(node)) {
      this.wheel.move(this.wheel.handleOf(entry), this.wheel.atOf(entry) + ticks)
    }
  }

  /**
   * Reschedules all timers and timeouts of a node. `to(at)` returns the new tick for an event that was due at tick
   * `at`. Events for CPU work are not moved.
   */
  moveAllOwned(node: number, to: (at: number) => number): void {
    for (const entry of this.timers.entriesOf(node)) {
      if ((this.wheel.kindOf(entry) & EVENT_MASK) === EVENT.serve) continue
      this.wheel.move(this.wheel.handleOf(entry), to(this.wheel.atOf(entry)))
    }
  }
}

/** The default CPU time per message for a node whose CPU is limited, in milliseconds. Measured on a real node. */
const STARVED_SERVICE_MS = 0.05

function checkedDrift(ppm: number): number {
  if (atLeast(ppm, 0, 'driftPpm') < 1_000_000) return ppm
  throw new RangeError(`driftPpm: ${ppm} could stop a clock; it must be below 1000000`)
}
