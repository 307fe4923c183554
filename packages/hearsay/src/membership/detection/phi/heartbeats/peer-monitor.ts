import type { AccrualDetector } from '../accrual-detector.ts'
import type { Heartbeat } from './protocol.ts'

/**
 * The maximum number of consecutive heartbeats that are ignored as outdated. After that many, the next heartbeat is
 * accepted even if it looks outdated, because the stored instance id or sequence number might be wrong.
 */
const MAX_IGNORED = 8

/** The monitoring state of one peer. */
export class PeerMonitor {
  readonly since: number
  readonly detector: AccrualDetector
  /** One flag per φ threshold: whether the peer is suspected at that threshold. */
  readonly suspected: boolean[]
  #previousInstanceId: number | undefined
  #instanceId: number | undefined
  #sequence = 0
  #ignored = 0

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
    const isPrevious = instanceId === this.#previousInstanceId
    if ((isPrevious || sequence <= this.#sequence) && ++this.#ignored <= MAX_IGNORED) return false
    if (isPrevious) this.#previousInstanceId = this.#instanceId
    this.#ignored = 0
    this.#instanceId = instanceId
    this.#sequence = sequence
    this.detector.heartbeat(now)
    return true
  }
}
