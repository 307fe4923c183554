import { hashText, randomFloat } from 'hearsay-common'
import type { Env, PeerId } from '../../../../core/env.ts'
import type { LayerEvent, RuntimeEvent } from '../../../../core/event.ts'
import type { Layer } from '../../../../core/layer.ts'
import type { MembershipEvent, Peers } from '../../../../core/ports.ts'
import { type HeartbeatOptions, heartbeatOptions, levelPhi } from './options.ts'
import { PeerMonitor } from './peer-monitor.ts'
import { type AccrualEvent, type Heartbeat, HEARTBEAT_TAGS } from './protocol.ts'

const TIMER = { beat: 0, check: 1 } as const

/** The members that exchange heartbeats. */
export interface MemberSource {
  /** This node's name. */
  readonly node: string
  /** The set of heartbeat peers: all other live members that send and monitor heartbeats. */
  readonly peers: Pick<Peers, 'neighbors' | 'nameOf'>
}

/**
 * The peers that exchange heartbeats: either a cluster's members or a fixed list. With a fixed list, all peers monitor
 * each other, and the caller must keep the peers pinned in the address book.
 */
export type PeerSource = MemberSource | readonly PeerId[]

/**
 * A protocol layer that sends heartbeats and runs one accrual failure detector per monitored peer. It emits an event
 * when a peer's φ reaches a threshold, and another when the peer recovers. In a cluster, each member is monitored by a
 * few others. With a fixed peer list, every peer monitors all the others.
 *
 * @example
 * const peers = [0, 1, 2] as PeerId[]
 * for (const _ of peers) sim.addNode((env) => new Heartbeats(env, peers, { levels: [3, 8] }))
 */
export class Heartbeats implements Layer<Heartbeat> {
  readonly #env: Env<Heartbeat>
  readonly #source: PeerSource
  readonly #options: HeartbeatOptions
  readonly #watches = new Map<PeerId, PeerMonitor>()
  #targets: readonly PeerId[] = []
  #isStale = true
  #sawUnknownSender = false
  #instanceId = 0
  #sequence = 0
  #checkedAt = 0

  /** @throws {HearsayError} `ERR_BAD_OPTION` if an option is invalid. */
  constructor(env: Env, source: PeerSource, options: Partial<HeartbeatOptions> = {}) {
    this.#env = env
    this.#source = source
    this.#options = heartbeatOptions(options)
  }

  start(): void {
    this.#instanceId = this.#env.random()
    this.#checkedAt = this.#env.now()
    this.#refresh()
    // A random phase keeps nodes that start together from sending in lockstep.
    const phase = randomFloat(() => this.#env.random())
    this.#env.setTimer(phase * this.#options.intervalMs, TIMER.beat, 0)
    this.#env.setTimer(this.#options.checkIntervalMs, TIMER.check, 0)
  }

  /** Returns the peers that this node monitors. */
  watched(): Iterable<PeerId> {
    return this.#watches.keys()
  }

  /** Returns a peer's current φ, or `undefined` if the peer is not monitored. */
  phi(peer: PeerId): number | undefined {
    return this.#watches.get(peer)?.detector.phi(this.#env.now())
  }

  onMessage(from: PeerId, message: Heartbeat): void {
    const watch = this.#watches.get(from)
    if (watch === undefined) this.#sawUnknownSender = true
    else if (watch.isNewInstance(message)) this.#onRestart(from, watch, message)
    else if (watch.record(message, this.#env.now())) this.#trust(from, watch, true)
  }

  onTimer(kind: number): void {
    if (kind === TIMER.beat) this.#sendHeartbeats()
    else this.#check()
  }

  onEvent(event: LayerEvent): void {
    const known = event as RuntimeEvent | MembershipEvent
    if (known.type === 'member-joined' || known.type === 'member-gone') this.#isStale = true
    else if (known.type === 'lag') this.#resume()
    if (known.type === 'member-gone' && known.member.state === 'dead' && this.#watches.has(known.member.peer)) {
      for (const level of this.#options.levels) if (typeof level !== 'number') level.onConfirmedFailure()
    }
  }

  #sendHeartbeats(): void {
    this.#env.setTimer(this.#options.intervalMs, TIMER.beat, 0)
    // An unexpected heartbeat suggests that the ring is stale, since not every member change emits an event.
    if (this.#sawUnknownSender) this.#isStale = true
    this.#sawUnknownSender = false
    this.#refresh()
    const heartbeat: Heartbeat = {
      tag: HEARTBEAT_TAGS.heartbeat,
      instanceId: this.#instanceId,
      sequence: ++this.#sequence,
    }
    for (const peer of this.#targets) this.#env.send(peer, heartbeat, 'datagram')
  }

  #check(): void {
    this.#env.setTimer(this.#options.checkIntervalMs, TIMER.check, 0)
    this.#refresh()
    const now = this.#env.now()
    this.#observe(now - this.#checkedAt)
    this.#checkedAt = now
    for (const [peer, watch] of this.#watches) this.#evaluate(peer, watch, now)
  }

  #evaluate(peer: PeerId, watch: PeerMonitor, now: number): void {
    const isOverdue = !watch.detector.hasStarted && now - watch.since >= this.#options.firstHeartbeatWithinMs
    if (isOverdue) watch.detector.heartbeat(now)
    const phi = watch.detector.phi(now)
    for (const [i, level] of this.#options.levels.entries()) {
      const threshold = levelPhi(level)
      if (phi < threshold || watch.suspected[i] === true) continue
      watch.suspected[i] = true
      this.#emit({ type: 'accrual-suspect', peer, phi, threshold })
    }
  }

  /** Stops suspecting a peer, because its heartbeat has arrived. */
  #trust(peer: PeerId, watch: PeerMonitor, wasFalseAlarm: boolean): void {
    const phi = this.phi(peer) ?? 0
    for (const [i, level] of this.#options.levels.entries()) {
      if (watch.suspected[i] !== true) continue
      watch.suspected[i] = false
      if (wasFalseAlarm && typeof level !== 'number') level.onFalseAlarm()
      this.#emit({ type: 'accrual-trust', peer, phi, threshold: levelPhi(level), wasFalseAlarm })
    }
  }

  /** Starts a new detector for a restarted peer. */
  #onRestart(peer: PeerId, before: PeerMonitor, message: Heartbeat): void {
    const now = this.#env.now()
    const watch = this.#newWatch(now, before.instanceId)
    this.#watches.set(peer, watch)
    watch.record(message, now)
    this.#trust(peer, before, false)
  }

  /**
   * Reports monitoring time to each adaptive threshold: `ms` multiplied by the number of peers that are not suspected.
   */
  #observe(ms: number): void {
    for (const [i, level] of this.#options.levels.entries()) {
      if (typeof level === 'number') continue
      let trusted = 0
      for (const watch of this.#watches.values()) if (watch.suspected[i] !== true) trusted++
      level.observe(trusted * ms)
    }
  }

  /** Makes the detectors ignore the time during which this node was paused. */
  #resume(): void {
    const now = this.#env.now()
    for (const { detector } of this.#watches.values()) detector.resume(now)
  }

  #refresh(): void {
    if (!this.#isStale) return
    this.#isStale = false
    const { watchers, watched } = this.#peers()
    this.#targets = watchers
    const watchedSet = new Set(watched)
    for (const peer of this.#watches.keys()) if (!watchedSet.has(peer)) this.#watches.delete(peer)
    const now = this.#env.now()
    for (const peer of watchedSet) if (!this.#watches.has(peer)) this.#watches.set(peer, this.#newWatch(now))
  }

  #newWatch(now: number, previousInstanceId?: number): PeerMonitor {
    return new PeerMonitor(now, this.#options.createDetector(), this.#options.levels.length, previousInstanceId)
  }

  #peers(): { readonly watchers: readonly PeerId[]; readonly watched: readonly PeerId[] } {
    const source = this.#source
    if (!('peers' in source)) {
      const others = source.filter((peer) => peer !== this.#env.self)
      return { watchers: others, watched: others }
    }
    const peers = new Map(source.peers.neighbors.map((peer) => [source.peers.nameOf(peer) as string, peer]))
    const ring = ringNeighbors(peers.keys(), source.node, this.#options.watchers)
    const toPeers = (names: readonly string[]): PeerId[] => names.map((name) => peers.get(name) as PeerId)
    return { watchers: toPeers(ring.watchers), watched: toPeers(ring.watched) }
  }

  #emit(event: AccrualEvent): void {
    this.#env.emit(event)
  }
}

/**
 * A member's neighbors on the monitoring ring. As in Akka, members are ordered by the hash of their names. Each member
 * is monitored by the next few members.
 */
export interface RingNeighbors {
  /** The members that monitor this member and receive its heartbeats. */
  readonly watchers: readonly string[]
  /** The members that this member monitors. */
  readonly watched: readonly string[]
}

/**
 * Returns a member's neighbors on the ring.
 * @param names - All member names, with or without `self`.
 * @param count - The number of watchers per member.
 */
export function ringNeighbors(names: Iterable<string>, self: string, count: number): RingNeighbors {
  const positions = [...new Set([...names, self])].map((name) => ({ name, place: ringPosition(name) }))
  const ring = positions.sort((a, b) => a.place - b.place || (a.name < b.name ? -1 : 1)).map(({ name }) => name)
  const at = ring.indexOf(self)
  const reach = Math.min(count, ring.length - 1)
  const steps = Array.from({ length: reach }, (_, i) => i + 1)
  const name = (offset: number): string => ring[(at + offset + ring.length) % ring.length] as string
  return { watchers: steps.map((step) => name(step)), watched: steps.map((step) => name(-step)) }
}

/**
 * Hashes a name to its position on the ring. Uses FNV-1a with a final mixing step, so that similar names are not
 * adjacent.
 */
function ringPosition(name: string): number {
  let hash = hashText(name)
  hash = Math.imul(hash ^ (hash >>> 16), 0x21f0aaad)
  hash = Math.imul(hash ^ (hash >>> 15), 0x735a2d97)
  return (hash ^ (hash >>> 15)) >>> 0
}
