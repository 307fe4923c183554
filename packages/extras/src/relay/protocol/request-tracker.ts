import type { Env, PeerId, TimerId } from 'hearsay/core'

/** The limits of a {@link RequestTracker}. */
export interface RequestLimits {
  /** Request timeout, in milliseconds. */
  readonly requestTimeoutMs: number
  /** Maximum missing messages tracked at once. */
  readonly maxMissing: number
  /**
   * The maximum number of pending announcements per peer. An announcement is pending until its message is requested.
   */
  readonly maxAnnounced: number
  /** Maximum outstanding requests per peer. */
  readonly maxInFlight: number
}

/** A message that was announced but has not arrived. */
interface MissingMessage {
  /** The peers that announced the message. A peer is removed when the message is requested from it. */
  readonly announcers: PeerId[]
  /** The peer that was asked for the message, or `undefined` if no request has been sent yet. */
  asked: PeerId | undefined
  timer: TimerId
}

/** The request state of one peer. */
interface PeerState {
  /** The number of outstanding requests. */
  inFlight: number
  /** How many of the peer's announced ids this node has not yet requested from the peer. */
  announced: number
  /**
   * The ids that this peer has announced but that this node cannot request yet. For each id, this node already has too
   * many open requests to every peer that announced it.
   */
  readonly stalled: Set<number>
}

/**
 * Schedules requests for announced messages, like Bitcoin Core's TxRequestTracker. It asks one announcer at a time, and
 * tries the next announcer after a timeout or failure.
 */
export class RequestTracker {
  readonly #env: Env
  readonly #timerKind: number
  readonly #limits: RequestLimits
  readonly #sendRequest: (peer: PeerId, id: number) => void
  readonly #missing = new Map<number, MissingMessage>()
  readonly #peers = new Map<PeerId, PeerState>()
  #timeouts = 0

  /**
   * @param timerKind - The timer kind for request timeouts. When such a timer fires, the owner must call `onTimer`.
   * @param sendRequest - Sends a request to a peer.
   */
  constructor(env: Env, timerKind: number, limits: RequestLimits, sendRequest: (peer: PeerId, id: number) => void) {
    this.#env = env
    this.#timerKind = timerKind
    this.#limits = limits
    this.#sendRequest = sendRequest
  }

  /** The number of missing messages. */
  get size(): number {
    return this.#missing.size
  }

  /** The number of requests that timed out. */
  get timeouts(): number {
    return this.#timeouts
  }

  has(id: number): boolean {
    return this.#missing.has(id)
  }

  /** Returns the peer that is currently being asked for a message. */
  requestedFrom(id: number): PeerId | undefined {
    return this.#missing.get(id)?.asked
  }

  /** Returns the number of outstanding requests to a peer. */
  inFlight(peer: PeerId): number {
    return this.#peers.get(peer)?.inFlight ?? 0
  }

  /** Returns whether a peer has announced a message, but this node has not yet requested the message from that peer. */
  hasAnnounced(peer: PeerId, id: number): boolean {
    return this.#missing.get(id)?.announcers.includes(peer) === true
  }

  /**
   * Records that a peer has announced a message that this node lacks. Returns `false` if a limit prevents tracking the
   * message.
   */
  addAnnouncement(peer: PeerId, id: number): boolean {
    if (!this.#track(peer, id)) return false
    if (this.#missing.get(id)?.asked === undefined) this.#requestNext(id)
    return true
  }

  /**
   * Marks a message as requested from `peer`, without sending a request. Returns `false` if another peer was already
   * asked or a limit is reached.
   */
  claim(peer: PeerId, id: number): boolean {
    const asked = this.#missing.get(id)?.asked
    if (asked !== undefined) return asked === peer
    if (!this.#track(peer, id)) return false
    this.#markRequested(peer, id, this.#missing.get(id) as MissingMessage)
    return true
  }

  /** Restarts a request's timeout after a partial response. */
  extendTimeout(id: number): void {
    const missing = this.#missing.get(id)
    if (missing?.asked === undefined) return
    this.#env.clearTimer(missing.timer)
    missing.timer = this.#env.setTimer(this.#limits.requestTimeoutMs, this.#timerKind, id)
  }

  onTimer(id: number): void {
    this.#timeouts++
    this.#retry(id)
  }

  /** Marks the request to a peer as failed, and asks the next announcer. */
  fail(peer: PeerId, id: number): void {
    const missing = this.#missing.get(id)
    if (missing?.asked !== peer) return
    this.#env.clearTimer(missing.timer)
    this.#retry(id)
  }

  /** Stops tracking a message that has arrived or is no longer wanted. */
  done(id: number): void {
    const missing = this.#missing.get(id)
    if (missing === undefined) return
    this.#missing.delete(id)
    for (const peer of missing.announcers) this.#untrack(peer, id)
    if (missing.asked === undefined) return
    this.#env.clearTimer(missing.timer)
    this.#release(missing.asked)
  }

  /** Removes a peer and reassigns its requests. */
  forget(peer: PeerId): void {
    const state = this.#peers.get(peer)
    if (state === undefined) return
    state.inFlight = Number.POSITIVE_INFINITY // prevents further requests to this peer
    for (const [id, missing] of this.#missing) {
      const at = missing.announcers.indexOf(peer)
      if (at !== -1) missing.announcers.splice(at, 1)
      if (missing.asked === peer) this.fail(peer, id)
      else if (missing.asked === undefined) this.#requestNext(id)
    }
    this.#peers.delete(peer)
  }

  #track(peer: PeerId, id: number): boolean {
    const missing = this.#missing.get(id)
    if (missing?.asked === peer || missing?.announcers.includes(peer) === true) return true
    const state = this.#peerState(peer)
    if (state.announced >= this.#limits.maxAnnounced) return false
    if (missing === undefined) {
      if (this.#missing.size >= this.#limits.maxMissing) return false
      this.#missing.set(id, { announcers: [peer], asked: undefined, timer: 0 })
    } else {
      if (missing.announcers.length >= MAX_ANNOUNCERS) return false
      missing.announcers.push(peer)
    }
    state.announced++
    return true
  }

  #untrack(peer: PeerId, id: number): void {
    const state = this.#peerState(peer)
    state.announced--
    state.stalled.delete(id)
    this.#removeIfIdle(peer, state)
  }

  /** Moves a failed request to the next announcer. */
  #retry(id: number): void {
    const missing = this.#missing.get(id)
    if (missing?.asked === undefined) return
    const { asked } = missing
    missing.asked = undefined
    this.#requestNext(id)
    this.#release(asked)
  }

  /** Sends the request to the first announcer that is below its in-flight limit. */
  #requestNext(id: number): void {
    const missing = this.#missing.get(id)
    if (missing === undefined) return
    if (missing.announcers.length === 0) {
      this.#missing.delete(id) // a later announcement starts over
      return
    }
    const peer = missing.announcers.find((announcer) => this.inFlight(announcer) < this.#limits.maxInFlight)
    if (peer === undefined) {
      for (const announcer of missing.announcers) this.#peerState(announcer).stalled.add(id)
      return
    }
    this.#markRequested(peer, id, missing)
    this.#sendRequest(peer, id)
  }

  #markRequested(peer: PeerId, id: number, missing: MissingMessage): void {
    for (const announcer of missing.announcers) this.#peerState(announcer).stalled.delete(id)
    missing.announcers.splice(missing.announcers.indexOf(peer), 1)
    missing.asked = peer
    missing.timer = this.#env.setTimer(this.#limits.requestTimeoutMs, this.#timerKind, id)
    const state = this.#peerState(peer)
    state.announced--
    state.inFlight++
  }

  /** Frees one of a peer's request slots, and sends the next stalled request. */
  #release(peer: PeerId): void {
    const state = this.#peers.get(peer)
    if (state === undefined) return
    state.inFlight--
    const [stalled] = state.stalled
    if (stalled !== undefined) {
      state.stalled.delete(stalled)
      this.#requestNext(stalled)
    }
    this.#removeIfIdle(peer, state)
  }

  #peerState(peer: PeerId): PeerState {
    let state = this.#peers.get(peer)
    if (state === undefined) {
      state = { inFlight: 0, announced: 0, stalled: new Set() }
      this.#peers.set(peer, state)
    }
    return state
  }

  /** Removes a peer that has no requests or announcements. */
  #removeIfIdle(peer: PeerId, { inFlight, announced }: PeerState): void {
    if (inFlight === 0 && announced === 0) this.#peers.delete(peer)
  }
}

/** Maximum announcers tracked per message. */
const MAX_ANNOUNCERS = 16
