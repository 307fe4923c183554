import type { KeptPosts } from './kept-posts.ts'
import { SenderLog } from './sender-log.ts'

/** Who is silent is told from who is not no finer than this, ms. */
const STEP_MS = 1000

/** The logs of all authors on all topics, a bounded number: the one that was silent for longest is forgotten. */
export class SenderLogs {
  readonly #most: number
  readonly #kept: KeptPosts
  /** By origin, the longest silent first. */
  readonly #logs = new Map<number, SenderLog>()
  readonly #byId = new Map<number, SenderLog>()
  #lastId = 0

  constructor(most: number, kept: KeptPosts) {
    this.#most = most
    this.#kept = kept
  }

  get size(): number {
    return this.#logs.size
  }

  byId(id: number): SenderLog | undefined {
    return this.#byId.get(id)
  }

  find(origin: number): SenderLog | undefined {
    return this.#logs.get(origin)
  }

  all(): Iterable<SenderLog> {
    return this.#logs.values()
  }

  /** @param through up to this number nothing is waited for */
  open(topic: string, origin: number, through: number, now: number): SenderLog {
    if (this.#logs.size >= this.#most) this.forget(this.#logs.values().next().value as SenderLog)
    const log = new SenderLog(++this.#lastId, topic, origin, through, now)
    this.#byId.set(log.id, log)
    this.#logs.set(origin, log)
    return log
  }

  /** Something is new here. */
  refresh(log: SenderLog, now: number): void {
    if (now - log.activeAt < STEP_MS) return
    log.activeAt = now
    this.#logs.delete(log.origin)
    this.#logs.set(log.origin, log)
  }

  forget(log: SenderLog): void {
    this.#kept.forget(log)
    this.#byId.delete(log.id)
    this.#logs.delete(log.origin)
  }
}
