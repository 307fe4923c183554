import type { PeerId } from '../core/env.ts'
import type { Host } from '../host/host.ts'
import { hasQueueKey, protocolOf } from './frames.ts'
import type { DrainOptions } from './ports.ts'

const RESOLVED = Promise.resolve()
/** A congested peer counts as stalled once it has made no progress for more than this many checks. */
const CHECKS_UNTIL_STALLED = 4

interface QueueAddress {
  readonly id: number
  readonly peer: PeerId
}

interface Waiter {
  readonly protocol: number
  readonly options: DrainOptions | undefined
  readonly release: () => void
}

/** Lets senders wait until congested send queues drain. A queue is congested while it is above its high-water mark. */
export class Backpressure {
  /**
   * How often a sender checks whether congested peers are making progress, in milliseconds. A busy receiver reports its
   * progress at the same interval.
   */
  readonly checkMs: number
  readonly #host: Pick<Host, 'schedule' | 'defer'>
  readonly #timeoutMs: number
  readonly #ping: (peer: PeerId) => void
  readonly #congested = new Set<QueueAddress>()
  readonly #waiters = new Set<Waiter>()
  /** For each peer, the number of checks since the peer last made progress. Reconnecting does not reset the count. */
  readonly #silentChecks = new Map<PeerId, number>()
  #isCheckScheduled = false

  /** @param ping - Asks a peer to report its progress. */
  constructor(host: Pick<Host, 'schedule' | 'defer'>, timeoutMs: number, ping: (peer: PeerId) => void) {
    this.checkMs = Math.max(1000, timeoutMs / 10) / CHECKS_UNTIL_STALLED
    this.#host = host
    this.#timeoutMs = timeoutMs
    this.#ping = ping
  }

  /** Records that a queue has risen above its high-water mark or fallen below it. */
  set(queue: QueueAddress, isCongested: boolean): void {
    if (isCongested) {
      this.#congested.add(queue)
      this.#scheduleCheck()
    } else if (this.#congested.delete(queue)) this.#releaseWaiters()
  }

  /**
   * Forgets a queue whose messages were dropped. Blocked senders are released asynchronously, so that they learn of the
   * drop before they resume.
   */
  remove(queue: QueueAddress): void {
    if (this.#congested.delete(queue)) this.#host.defer(() => this.#releaseWaiters())
  }

  /**
   * Records that a peer is reading from its socket, so that the peer is not marked as stalled. Has no effect on a peer
   * that is already stalled: such a peer must handle messages to recover.
   */
  onReading(peer: PeerId): void {
    if (!this.#isStalled(peer)) this.reset(peer)
  }

  /** Stops treating a peer as stalled. Called when the peer has handled messages or is no longer a member. */
  reset(peer: PeerId): void {
    this.#silentChecks.delete(peer)
  }

  /** Resolves when no matching queue is congested, when the signal is aborted, or after the timeout. */
  drained(protocol: number, options: DrainOptions | undefined): Promise<void> {
    const signal = options?.signal
    if (this.#congested.size === 0 || signal?.aborted === true || !this.#mustWait(protocol, options)) return RESOLVED
    return new Promise((resolve) => {
      const release = (): void => {
        this.#waiters.delete(waiter)
        signal?.removeEventListener('abort', release)
        cancel()
        resolve()
      }
      const waiter = { protocol, options, release }
      const cancel = this.#host.schedule(this.#timeoutMs, release)
      signal?.addEventListener('abort', release)
      this.#waiters.add(waiter)
    })
  }

  #scheduleCheck(): void {
    if (this.#isCheckScheduled || this.#congested.size === 0) return
    this.#isCheckScheduled = true
    this.#host.schedule(this.checkMs, () => {
      this.#isCheckScheduled = false
      for (const peer of new Set([...this.#congested].map((queue) => queue.peer))) {
        if (this.#isStalled(peer)) continue
        this.#silentChecks.set(peer, (this.#silentChecks.get(peer) ?? 0) + 1)
        this.#ping(peer)
      }
      this.#releaseWaiters()
      this.#scheduleCheck()
    })
  }

  #isStalled(peer: PeerId): boolean {
    return (this.#silentChecks.get(peer) ?? 0) > CHECKS_UNTIL_STALLED
  }

  #releaseWaiters(): void {
    for (const { protocol, options, release } of this.#waiters) if (!this.#mustWait(protocol, options)) release()
  }

  #mustWait(protocol: number, { to, key }: DrainOptions = {}): boolean {
    for (const { id, peer } of this.#congested) {
      if (protocolOf(id) !== protocol || (key !== undefined && !hasQueueKey(id, key))) continue
      if (to === undefined ? !this.#isStalled(peer) : to === peer) return true
    }
    return false
  }
}
