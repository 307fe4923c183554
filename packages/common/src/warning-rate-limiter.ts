import { BoundedMap } from './bounded-map.ts'
import type { NodeWarning } from './errors.ts'

/** The minimum interval between warnings with the same peer and code. */
const INTERVAL_MS = 60_000
/** Bounds the memory and the log during a flood from spoofed addresses. */
const MAX_PEERS_PER_CODE = 64
const MAX_CODES = 256

/** Allows one warning a minute per peer, subject and code, for a limited number of peers per code. */
export class WarningRateLimiter {
  /** By code and peer, oldest first. */
  readonly #lastAt = new BoundedMap<string, Map<string, number>>(MAX_CODES)
  readonly #now: () => number

  /** @param now - Returns the time in milliseconds. */
  constructor(now: () => number) {
    this.#now = now
  }

  /** Returns whether to emit the warning. If `peer` is a host, all its ports share one limit. */
  allows({ code, peer: source = '', subject }: NodeWarning): boolean {
    const peer = subject === undefined ? source : `${subject} ${source}`
    const now = this.#now()
    let peers = this.#lastAt.get(code)
    if (peers === undefined) this.#lastAt.set(code, (peers = new Map()))
    for (const [other, at] of peers) {
      if (Math.abs(now - at) < INTERVAL_MS) break // the clock may have been set back
      peers.delete(other)
    }
    if (peers.has(peer) || peers.size >= MAX_PEERS_PER_CODE) return false
    peers.set(peer, now)
    return true
  }
}
