import type { Env, Layer, LayerEvent } from 'hearsay/core'
import type { PublicationEvent, RepairEvent } from '../protocols/repair/events.ts'
import type { BroadcastRepair } from '../protocols/repair/repair.ts'
import type { Json } from './json.ts'

/**
 * The rate limit for publishing: a burst of `BURST` messages, then `PER_SECOND` per second. Repair covers the latest
 * 4096 messages, which at this rate is enough for a six-minute partition.
 */
const BURST = 50
const PER_SECOND = 10
/** The maximum number of updates per message. A full batch is sent immediately. */
const MAX_UPDATES = 1000

/**
 * A callback for the updates that any node publishes, including this node. Each update arrives exactly once, in no
 * particular order.
 */
export type UpdateListener = (update: Json) => void

/** Publishes and receives updates. Updates that exceed the rate limit are batched into one message. */
export class UpdateLayer implements Layer {
  readonly #env: Env
  readonly #repair: BroadcastRepair
  readonly #onUpdate: UpdateListener
  #waiting: Json[] = []
  #tokens = BURST
  #filledAt: number

  constructor(env: Env, repair: BroadcastRepair, onUpdate: UpdateListener) {
    this.#env = env
    this.#repair = repair
    this.#onUpdate = onUpdate
    this.#filledAt = env.now()
  }

  /** Broadcasts an update. The local node receives it synchronously. */
  publish(update: Json): void {
    this.#onUpdate(update)
    this.#waiting.push(update)
    if (this.#waiting.length === 1) this.#flushOrWait()
    else if (this.#waiting.length >= MAX_UPDATES) this.#flush()
  }

  start(): void {}

  onMessage(): void {}

  onTimer(): void {
    if (this.#waiting.length > 0) this.#flushOrWait()
  }

  onEvent(event: LayerEvent): void {
    const repairEvent = event as RepairEvent
    if (repairEvent.type !== 'publication' || repairEvent.from === this.#env.self) return
    for (const update of decodeUpdates(repairEvent)) this.#onUpdate(update)
  }

  #flushOrWait(): void {
    const now = this.#env.now()
    this.#tokens = Math.min(BURST, this.#tokens + ((now - this.#filledAt) * PER_SECOND) / 1000)
    this.#filledAt = now
    if (this.#tokens >= 1) this.#flush()
    else this.#env.setTimer(((1 - this.#tokens) * 1000) / PER_SECOND, 0, 0)
  }

  #flush(): void {
    const updates = this.#waiting
    this.#waiting = []
    this.#tokens = Math.max(0, this.#tokens - 1)
    this.#repair.publish(Buffer.from(JSON.stringify(updates)))
  }
}

function decodeUpdates({ publication }: PublicationEvent): readonly Json[] {
  try {
    const read = JSON.parse(Buffer.from(publication.body).toString()) as Json
    return Array.isArray(read) ? read.slice(0, MAX_UPDATES) : []
  } catch {
    return [] // not published by this program
  }
}
