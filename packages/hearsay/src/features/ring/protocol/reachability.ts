import type { Env, PeerId } from '../../../core/env.ts'
import { RING_TAGS, RING_TIMERS, type RingMessage } from './protocol.ts'

const PING_MS = 1000
/**
 * The shortest wait before a member counts as unreachable. The wait gives the transport time to find a relay, and gives
 * the failure detector time to detect a crash.
 */
const MIN_TIMEOUT_MS = 15_000

/**
 * Finds the members that answer the failure detector's datagrams, but that no connection reaches. A map cannot store
 * a backup on such a member, so the rings must go on without it, as in a partition.
 */
export class Reachability {
  readonly #env: Env<RingMessage>
  readonly #maxPauseMs: () => number
  readonly #onChange: (peer: PeerId, isReachable: boolean) => void
  /**
   * The members that have not answered a ping on a connection. `since` is the time of the first ping. `heardAt` is
   * that of the member's first datagram since then. `isCutOff` is set once the member counts as unreachable.
   */
  readonly #silent = new Map<PeerId, { readonly since: number; heardAt?: number; isCutOff: boolean }>()
  #hasTimer = false

  constructor(env: Env<RingMessage>, maxPauseMs: () => number, onChange: (peer: PeerId, isReachable: boolean) => void) {
    this.#env = env
    this.#maxPauseMs = maxPauseMs
    this.#onChange = onChange
  }

  isCutOff(peer: PeerId): boolean {
    return this.#silent.get(peer)?.isCutOff === true
  }

  /** Pings a member until it answers. */
  check(peer: PeerId): void {
    if (this.#silent.has(peer)) return
    this.#silent.set(peer, { since: this.#env.now(), isCutOff: false })
    this.#env.send(peer, { tag: RING_TAGS.ping }, 'connection')
    this.#setTimer()
  }

  /**
   * Handles a member's report that it cannot connect to this node. Checks all members, because the fault may be in this
   * node's own network.
   */
  onComplaint(from: PeerId, peers: readonly PeerId[]): void {
    if (this.#silent.get(from)?.heardAt === undefined) for (const peer of peers) this.check(peer)
    const silent = this.#silent.get(from)
    if (silent !== undefined) silent.heardAt ??= this.#env.now()
  }

  onPong(peer: PeerId): void {
    if (this.forget(peer)) this.#onChange(peer, true)
  }

  /** Stops checking a member. Returns whether it was cut off. */
  forget(peer: PeerId): boolean {
    const wasCutOff = this.isCutOff(peer)
    this.#silent.delete(peer)
    return wasCutOff
  }

  onTimer(): void {
    this.#hasTimer = false
    for (const [peer, silent] of this.#silent) {
      const ms = this.#env.now() - silent.since
      this.#env.send(peer, { tag: RING_TAGS.ping }, 'connection')
      if (ms >= MIN_TIMEOUT_MS / 3) this.#env.send(peer, { tag: RING_TAGS.unreachable }, 'datagram')
      // After an outage, the first datagram arrives before the connection has recovered.
      const isRunning = this.#env.now() - (silent.heardAt ?? Number.POSITIVE_INFINITY) >= MIN_TIMEOUT_MS / 3
      if (silent.isCutOff || !isRunning || ms < Math.max(MIN_TIMEOUT_MS, this.#maxPauseMs())) continue
      silent.isCutOff = true
      this.#onChange(peer, false)
    }
    if (this.#silent.size > 0) this.#setTimer()
  }

  #setTimer(): void {
    if (!this.#hasTimer) this.#env.setTimer(PING_MS, RING_TIMERS.ping, 0)
    this.#hasTimer = true
  }
}
