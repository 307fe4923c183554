import { avalanche, hashText } from 'hearsay-common'
import type { Env, Layer, PeerId, Peers, TimerId } from 'hearsay/core'
import type { Host, ProtocolEvent } from 'hearsay/plugin-api'
import { CLOCK_TAGS, type ClockEvent, type ClockMessage, type ClockResponse } from './protocol.ts'
import { betterReading, type ClockReading, errorAt, MAX_DRIFT, medianReading } from './reading.ts'

/** Options for the `clock` plugin. All members should use the same `references`. */
export interface ClockOptions {
  /** How often this node asks a random member for the time, in milliseconds. Default: 1000. */
  readonly intervalMs: number
  /**
   * The number of reference members, from 1 to 31. The cluster time is the median of their wall clocks. Default: 15.
   */
  readonly references: number
  /**
   * The cluster time is updated only while at least this many members are live, including this node. With fewer
   * members, the node keeps its last estimate. Default: 1.
   */
  readonly minMembers: number
}

/**
 * Until this node has read the clock of every reference member, it multiplies its rate of time requests by this factor.
 */
const SPEEDUP = 5
const MAX_FAST_ROUNDS = 50
/** The resolution of `Date.now()`, which counts whole milliseconds. */
const RESOLUTION_MS = 1
/** The largest time that a `Date` can hold. */
const MAX_TIME_MS = 8.64e15

/**
 * Estimates the cluster time, which is the median of the reference members' wall clocks. The reference members are the
 * live members with the lowest name hashes. Nodes normally pass their readings of those clocks on to each other. In
 * strict mode, nodes ask the reference members directly, because a relayed reading could be forged.
 */
export class ClockLayer implements Layer<ClockMessage> {
  /** The members whose clocks define the cluster time, as a map from name hash to name. */
  references: ReadonlyMap<number, string> = new Map()
  /** Whether the cluster time is up to date with the current reference members. */
  isSynchronized = false
  readonly #env: Env<ClockMessage, ClockEvent>
  readonly #peers: Peers
  readonly #host: Pick<Host, 'wallClock' | 'elapsed'>
  readonly #options: ClockOptions
  readonly #name: string
  readonly #isStrict: boolean
  /** Maps each live member's name to the hash of that name. */
  readonly #keys = new Map<string, number>()
  readonly #readings = new Map<number, ClockReading>()
  #own: ClockReading | undefined
  #cluster: ClockReading | undefined
  #hasJoined = false
  #isFast = false
  #fastRounds = 0
  #turn = 0
  #timer: TimerId = 0

  constructor(
    env: Env<ClockMessage, ClockEvent>,
    peers: Peers,
    host: Pick<Host, 'wallClock' | 'elapsed'>,
    name: string,
    options: ClockOptions,
    isStrict = false,
  ) {
    this.#isStrict = isStrict
    this.#env = env
    this.#peers = peers
    this.#host = host
    this.#name = name
    this.#options = options
    this.#keys.set(name, keyOf(name))
  }

  /** Reads this node's wall clock and the cluster time. `cluster` is undefined until the first synchronization. */
  read(): { readonly own: ClockReading; readonly cluster: ClockReading | undefined } {
    const now = this.#host.elapsed()
    const own = { offsetMs: this.#host.wallClock() - now, errorMs: RESOLUTION_MS, takenAt: now, readAt: now }
    const last = this.#own ?? own
    const stepMs = Math.abs(own.offsetMs - last.offsetMs)
    this.#own = own
    if (stepMs > errorAt(last, now) + RESOLUTION_MS) {
      // Either the wall clock was set, or the machine was suspended and the monotonic clock stood still.
      const widened = (reading: ClockReading): ClockReading => ({ ...reading, errorMs: reading.errorMs + stepMs })
      for (const [key, reading] of this.#readings) this.#readings.set(key, widened(reading))
      this.#cluster &&= widened(this.#cluster)
    }
    const key = this.#keys.get(this.#name) as number
    if (this.references.has(key)) this.#readings.set(key, own)
    return { own, cluster: this.#cluster }
  }

  /** Called when the node has joined. Until then, the node must not treat its own clock as the cluster time. */
  onJoined(): void {
    this.#hasJoined = true
    this.#update()
  }

  request(peer: PeerId): void {
    this.#env.send(peer, { tag: CLOCK_TAGS.request, sentAt: this.#host.elapsed() }, 'datagram')
  }

  start(): void {
    this.#selectReferences()
  }

  onTimer(): void {
    const peer = this.#isStrict ? this.#nextReference() : this.#peers.randomLive()
    if (peer !== undefined) this.request(peer)
    this.#fastRounds++
    this.#update()
    this.#setTimer()
  }

  onMessage(from: PeerId, message: ClockMessage): void {
    if (message.tag === CLOCK_TAGS.response) return this.#onResponse(from, message)
    const receivedAt = this.#host.elapsed()
    const { takenAt: now, offsetMs } = this.read().own
    const readings = [...(this.#isStrict ? [] : this.#readings)].map(([key, reading]) => ({
      key,
      timeMs: now + reading.offsetMs,
      errorMs: errorAt(reading, now),
      ageMs: now - reading.readAt,
    }))
    const times = { sentAt: message.sentAt, heldMs: now - receivedAt, timeMs: now + offsetMs }
    this.#env.send(from, { tag: CLOCK_TAGS.response, ...times, readings }, 'datagram')
  }

  onEvent(event: ProtocolEvent<ClockMessage>): void {
    if (event.type !== 'member-joined' && event.type !== 'member-gone') return
    const { node } = event.member
    const key = keyOf(node)
    if (event.type === 'member-joined') this.#keys.set(node, key)
    else this.#keys.delete(node)
    if (this.references.size < this.#options.references || key <= Math.max(...this.references.keys()))
      this.#selectReferences()
  }

  #onResponse(from: PeerId, { sentAt, heldMs, timeMs, readings }: ClockResponse): void {
    const now = this.read().own.takenAt
    const delayMs = now - sentAt - heldMs
    const name = this.#isStrict ? this.#peers.nameOf(from) : undefined
    const [key = -1] = [...this.references].find(([, reference]) => reference === name) ?? []
    const direct = { key, timeMs, errorMs: RESOLUTION_MS, ageMs: 0 }
    if (![sentAt, heldMs, delayMs].every(isInRange)) return this.#env.emit({ type: 'invalid' })
    for (const relayed of [direct, ...readings]) {
      if (![Math.abs(relayed.timeMs), relayed.errorMs, relayed.ageMs].every(isInRange)) {
        this.#env.emit({ type: 'invalid' })
        continue
      }
      // The response took between none and all of the delay, however asymmetric the path is.
      const reading = {
        offsetMs: relayed.timeMs + delayMs / 2 - now,
        errorMs: relayed.errorMs + delayMs / 2 + (now - sentAt) * MAX_DRIFT,
        takenAt: now,
        readAt: sentAt - relayed.ageMs,
      }
      if (relayed === direct) this.#env.emit({ type: 'sample', peer: from, reading })
      if (this.references.has(relayed.key))
        this.#readings.set(relayed.key, betterReading(this.#readings.get(relayed.key), reading))
    }
    this.#update()
  }

  #nextReference(): PeerId | undefined {
    const peers = [...this.references.values()].flatMap((name) => this.#peers.peerOf(name) ?? [])
    return peers[this.#turn++ % peers.length]
  }

  #selectReferences(): void {
    const lowest = [...this.#keys].sort((a, b) => a[1] - b[1]).slice(0, this.#options.references)
    this.references = new Map(lowest.map(([name, key]) => [key, name]))
    for (const key of this.#readings.keys()) if (!this.references.has(key)) this.#readings.delete(key)
    const wasFast = this.#isFast
    this.#update()
    // Frequent changes must not keep postponing the next exchange.
    if (this.#timer === 0 || (this.#isFast && !wasFast)) this.#setTimer()
  }

  /**
   * Recomputes the cluster time. Waits only a limited time for missing readings, because a reference member might never
   * respond.
   */
  #update(): void {
    const now = this.read().own.takenAt
    const count = this.references.size
    const isComplete = this.#readings.size === count
    if (isComplete) this.#fastRounds = 0
    this.#isFast = !isComplete && this.#fastRounds < MAX_FAST_ROUNDS
    const median = medianReading([...this.#readings.values()], count, now)
    const hasMembers = this.#hasJoined && this.#keys.size >= this.#options.minMembers
    this.isSynchronized = hasMembers && !this.#isFast && Number.isFinite(median.errorMs)
    if (!this.isSynchronized) return
    this.#cluster = median
    this.#env.emit({ type: 'updated' })
  }

  #setTimer(): void {
    if (this.#timer !== 0) this.#env.clearTimer(this.#timer)
    this.#timer = this.#env.setTimer(this.#options.intervalMs / (this.#isFast ? SPEEDUP : 1), 0, 0)
  }
}

function keyOf(name: string): number {
  return avalanche(hashText(name)) >>> 0
}

function isInRange(ms: number): boolean {
  return ms >= 0 && ms <= MAX_TIME_MS
}
