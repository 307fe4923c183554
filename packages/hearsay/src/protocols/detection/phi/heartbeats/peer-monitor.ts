import type { AccrualDetector } from '../accrual-detector.ts'
import type { Heartbeat } from './messages.ts'

/** The monitoring state of one peer. */
export class PeerMonitor {
  readonly since: number
  readonly detector: AccrualDetector
  /** Whether the peer is suspected, per level. */
  readonly suspected: boolean[]
  readonly #previousInstanceId: number | undefined
  #instanceId: number | undefined
  #sequence = 0

  /** @param previousInstanceId - The peer's previous instance, whose late heartbeats are ignored. */
  constructor(since: number, detector: AccrualDetector, levels: number, previousInstanceId?: number) {
    this.since = since
    this.#previousInstanceId = previousInstanceId
    this.detector = detector
    this.suspected = new Array<boolean>(levels).fill(false)
  }

  /** The instance that sent the latest heartbeat. */
  get instanceId(): number | undefined {
    return this.#instanceId
  }

  /** Returns whether the heartbeat comes from a new instance of the peer. */
  isNewInstance({ instanceId }: Heartbeat): boolean {
    return this.#instanceId !== undefined && instanceId !== this.#instanceId && instanceId !== this.#previousInstanceId
  }

  /** Records a heartbeat. Returns `false` if it is a duplicate or out of date. */
  record({ instanceId, sequence }: Heartbeat, now: number): boolean {
    if (instanceId === this.#previousInstanceId || sequence <= this.#sequence) return false
    this.#instanceId = instanceId
    this.#sequence = sequence
    this.detector.heartbeat(now)
    return true
  }
}
