import type { RetransmitBuffer } from './retransmit-buffer.ts'
import { PublisherLog } from './publisher-log.ts'

/** Resolution of a log's last-activity time, in milliseconds. */
const STEP_MS = 1000

/** The logs of all publishers on all topics. When the limit is reached, the least recently active log is evicted. */
export class PublisherLogs {
  readonly #maxLogs: number
  readonly #retained: RetransmitBuffer
  /** By origin, least recently active first. */
  readonly #logs = new Map<number, PublisherLog>()
  readonly #byId = new Map<number, PublisherLog>()
  #lastId = 0

  constructor(maxLogs: number, retained: RetransmitBuffer) {
    this.#maxLogs = maxLogs
    this.#retained = retained
  }

  get size(): number {
    return this.#logs.size
  }

  byId(id: number): PublisherLog | undefined {
    return this.#byId.get(id)
  }

  find(origin: number): PublisherLog | undefined {
    return this.#logs.get(origin)
  }

  all(): Iterable<PublisherLog> {
    return this.#logs.values()
  }

  /** @param through - Sequence numbers up to this one are not expected. */
  open(topic: string, origin: number, through: number, now: number): PublisherLog {
    if (this.#logs.size >= this.#maxLogs) this.forget(this.#logs.values().next().value as PublisherLog)
    const log = new PublisherLog(++this.#lastId, topic, origin, through, now)
    this.#byId.set(log.id, log)
    this.#logs.set(origin, log)
    return log
  }

  /** Marks a log as active. */
  refresh(log: PublisherLog, now: number): void {
    if (now - log.activeAt < STEP_MS) return
    log.activeAt = now
    this.#logs.delete(log.origin)
    this.#logs.set(log.origin, log)
  }

  forget(log: PublisherLog): void {
    this.#retained.forget(log)
    this.#byId.delete(log.id)
    this.#logs.delete(log.origin)
  }
}
