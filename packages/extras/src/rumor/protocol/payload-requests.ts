import type { PeerId } from 'hearsay/core'

/**
 * A peer that announced a rumor. `counter` is the peer's state for that rumor under the median-counter stopping rule.
 */
export interface RumorSource {
  readonly peer: PeerId
  readonly counter: number
}

interface PendingRequest {
  readonly announcers: RumorSource[]
  /** The number of announcers that have been asked. */
  asked: number
  askedIn: number
}

/**
 * Tracks pending requests for the payloads of announced rumors. Limits the number of requests, both in total and per
 * announcer.
 */
export class PayloadRequests {
  readonly #requests = new Map<number, PendingRequest>()
  /** The number of pending requests per peer. A request is counted under the peer that first announced the rumor. */
  readonly #countByPeer = new Map<PeerId, number>()

  get size(): number {
    return this.#requests.size
  }

  has(id: number): boolean {
    return this.#requests.has(id)
  }

  /** Records that a peer has announced a missing payload. Returns whether to request the payload from that peer now. */
  addSource(id: number, announcer: RumorSource, cycle: number): boolean {
    const request = this.#requests.get(id)
    if (request !== undefined) {
      const isNew = request.announcers.every(({ peer }) => peer !== announcer.peer)
      if (isNew && request.announcers.length < MAX_ANNOUNCERS) request.announcers.push(announcer)
      return false
    }
    const count = this.#countByPeer.get(announcer.peer) ?? 0
    if (count >= MAX_PER_PEER || this.#requests.size >= MAX_REQUESTS) return false // such a flood of announcements is bogus
    this.#countByPeer.set(announcer.peer, count + 1)
    this.#requests.set(id, { announcers: [announcer], asked: 1, askedIn: cycle })
    return true
  }

  /** Returns whether the payload has been requested from this peer. */
  isAsked(id: number, peer: PeerId): boolean {
    const request = this.#requests.get(id)
    return request?.announcers.slice(0, request.asked).some((announcer) => announcer.peer === peer) ?? false
  }

  /** Removes a request and returns its announcers. */
  take(id: number): readonly RumorSource[] {
    const request = this.#requests.get(id)
    if (request === undefined) return []
    this.#requests.delete(id)
    const { peer } = request.announcers[0] as RumorSource
    const left = (this.#countByPeer.get(peer) ?? 1) - 1
    if (left > 0) this.#countByPeer.set(peer, left)
    else this.#countByPeer.delete(peer)
    return request.announcers
  }

  /** Starts a cycle. Returns the next announcer to ask for each timed-out request. */
  startCycle(cycle: number): { readonly peer: PeerId; readonly id: number }[] {
    const next: { peer: PeerId; id: number }[] = []
    for (const [id, request] of this.#requests) {
      if (cycle - request.askedIn < TIMEOUT_CYCLES) continue
      const announcer = request.announcers[request.asked]
      request.asked++
      request.askedIn = cycle
      if (announcer === undefined)
        this.take(id) // a later announcement starts over
      else next.push({ peer: announcer.peer, id })
    }
    return next
  }
}

/** How many cycles to wait for each announcer. */
const TIMEOUT_CYCLES = 2
const MAX_ANNOUNCERS = 4
/** The number of cycles during which an announced payload may be requested. */
export const REQUEST_WINDOW_CYCLES: number = TIMEOUT_CYCLES * MAX_ANNOUNCERS
const MAX_PER_PEER = 128
const MAX_REQUESTS = 4096
