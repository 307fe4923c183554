import type { AccrualOptions, SwimOptions } from 'hearsay'
import { coordinateCodec, simWire } from 'hearsay/internal'
import {
  Coordinates,
  type Env,
  nodeStack,
  type NodeStack,
  type PeerId,
  type SecondDetector,
  SERF_VERSIONS,
  type SerfEvent,
  type SerfMember,
  swimOptions,
} from 'hearsay/protocols'
import { type NetworkOptions, Simulation } from 'hearsay/sim'
import { heartbeatDetector } from '../cluster/heartbeat-detector.ts'
import { introduce } from '../cluster/introduce.ts'
import { PendingEvent } from './pending-event.ts'

/** The settings of every node, as plain data that can be sent to a thread. */
export interface NodeSettings {
  /** Overrides of the LAN profile. */
  readonly swim?: Partial<SwimOptions>
  /** Enables heartbeats in addition to probes. Disabled by default. */
  readonly accrual?: Partial<AccrualOptions>
}

/** Options of a {@link DynamicCluster}. */
export interface DynamicClusterOptions extends NodeSettings {
  readonly seed: number
  /** The number of initial members, which all know each other. */
  readonly size: number
  /** The number of extra slots for members that join later. */
  readonly spare: number
  readonly network: NetworkOptions
}

/**
 * How a member fails. After a process crash its host refuses connections; after a host failure all traffic is dropped.
 */
export type DeathKind = 'process' | 'host'

const JOIN_RETRY_MS = 2000
/**
 * Peers do not gossip to a new member until they learn of it, so it is only expected to receive events after this
 * delay.
 */
const SETTLED_MS = 1000

/**
 * A simulated cluster whose members join, leave and fail. Nodes run the production stack: SWIM, Serf and network
 * coordinates. Members are identified by their slot, which is the simulator's node index.
 *
 * Call its methods between handlers only: outside a run, or from a scheduled action.
 */
export class DynamicCluster {
  readonly sim: Simulation
  readonly #options: SwimOptions
  readonly #secondDetector: SecondDetector | undefined
  readonly #slots: number
  /** The slots of the live members, in join order. */
  readonly #live: number[] = []
  /** When each slot's current member started, in milliseconds. */
  readonly #startedAt: number[] = []
  /** The slots whose host has failed. Their traffic is dropped. */
  readonly #failedHosts = new Set<number>()
  /** Reusable slots, oldest first. */
  readonly #free: number[] = []
  readonly #pendingEvents = new Set<PendingEvent>()
  /** Live members that were declared dead, keyed by slot, start time and incarnation. */
  readonly #falseDeaths = new Set<string>()

  constructor({ seed, size, spare, swim, accrual, network }: DynamicClusterOptions) {
    this.#options = swimOptions('lan', swim)
    this.#secondDetector = accrual && heartbeatDetector(accrual)
    this.#slots = size + spare
    const { sizeOf, packetBudget } = simWire(this.#slots, true)
    this.sim = new Simulation({ seed, trace: 'off', sizeOf, packetBudget, network })
    this.sim.network.addRule((from, to) => (this.#failedHosts.has(from) || this.#failedHosts.has(to) ? 'drop' : 'pass'))
    this.sim.onEvent((node, event) => this.#onEvent(node.index, event as SerfEvent))
    for (let slot = 0; slot < size; slot++) this.#start(slot)
    const versions = this.#secondDetector?.versions ?? SERF_VERSIONS
    for (let slot = 0; slot < size; slot++) introduce(this.#process(slot).swim, size, versions)
    this.#startedAt.fill(Number.NEGATIVE_INFINITY)
  }

  /**
   * How often a live member was declared dead by live members. Reports of the same death by several members count once.
   */
  get falseDeaths(): number {
    return this.#falseDeaths.size
  }

  /** The slots of the live members. */
  get live(): readonly number[] {
    return this.#live
  }

  /** The slots of the members that have been live for at least a second, so that their peers know them. */
  get settled(): readonly number[] {
    return this.#live.filter((slot) => this.#isSettled(slot))
  }

  /**
   * Tracks an event that every settled member other than `except` is expected to emit. Members that depart are dropped
   * from the wait.
   */
  expectEvent(matches: (event: SerfEvent) => boolean, except: number): PendingEvent {
    const pending = new PendingEvent(
      this.settled.filter((slot) => slot !== except),
      matches,
    )
    this.#pendingEvents.add(pending)
    return pending
  }

  /** Sends a user event from a member. */
  sendEvent(slot: number, name: string, payload: Uint8Array): void {
    this.#process(slot).serf.sendEvent(name, payload, false)
  }

  /** Crashes a member. */
  crash(slot: number, kind: DeathKind): void {
    if (kind === 'host') this.#failedHosts.add(slot)
    this.#stop(slot)
  }

  /** Starts a graceful leave. The member's process stops once the leave has been broadcast. */
  leave(slot: number): void {
    this.#forget(slot)
    this.#process(slot).serf.leave()
  }

  /** Joins a new member through `contact`. Returns `false` if no slot is free. */
  join(contact: number): boolean {
    const { nodes } = this.sim
    const slot = nodes.length < this.#slots ? nodes.length : this.#free.shift()
    if (slot !== undefined) this.rejoin(slot, contact)
    return slot !== undefined
  }

  /** Restarts a member under the same name and joins it through `contact`. */
  rejoin(slot: number, contact: number): void {
    this.#failedHosts.delete(slot)
    this.#start(slot)
    this.#join(slot, contact)
  }

  /** Makes a departed member's slot available for reuse. */
  vacate(slot: number): void {
    this.#free.push(slot)
  }

  /** Unsettled members do not count: a death reported for one refers to the previous member with that name. */
  #isLiveAndSettled(slot: number): boolean {
    return this.#live.includes(slot) && this.#isSettled(slot)
  }

  #isSettled(slot: number): boolean {
    return this.sim.now - (this.#startedAt[slot] as number) >= SETTLED_MS
  }

  #process(slot: number): NodeStack {
    return this.sim.nodes[slot]?.layer as NodeStack
  }

  #start(slot: number): void {
    const node = this.sim.nodes[slot]
    const make = (env: Env): NodeStack => {
      const stack = nodeStack(env, this.#options, undefined, this.#secondDetector)
      stack.add({}, (own) => new Coordinates(own, stack.swim, coordinateCodec))
      return stack
    }
    if (node === undefined) this.sim.addNode(make)
    else node.restart(make)
    this.#live.push(slot)
    this.#startedAt[slot] = this.sim.now
  }

  /** Retries until the join succeeds, as a real node does. */
  #join(slot: number, contact: number): void {
    if (!this.#live.includes(slot) || this.#process(slot).swim.liveCount > 1) return
    this.#process(slot).serf.join(contact as PeerId)
    const next = this.#live[(this.#live.indexOf(contact) + 1) % this.#live.length] as number
    this.sim.at(this.sim.now + JOIN_RETRY_MS, () => this.#join(slot, next === slot ? contact : next))
  }

  #stop(slot: number): void {
    this.#forget(slot)
    this.sim.nodes[slot]?.crash()
  }

  #forget(slot: number): void {
    const at = this.#live.indexOf(slot)
    if (at !== -1) this.#live.splice(at, 1)
    for (const pending of this.#pendingEvents) pending.forget(slot)
  }

  #onEvent(slot: number, event: SerfEvent): void {
    if (event.type === 'leave-done') return this.sim.at(this.sim.now, () => this.#stop(slot))
    if (!this.#live.includes(slot)) return
    if (event.type === 'fail') this.#onFail(event.member)
    for (const pending of this.#pendingEvents) {
      pending.onEvent(slot, event, this.sim.now)
      if (pending.isComplete) this.#pendingEvents.delete(pending)
    }
  }

  /** Every member reports the same death. A refutation raises the incarnation, so a later death counts separately. */
  #onFail({ peer, incarnation }: SerfMember): void {
    if (this.#isLiveAndSettled(peer)) this.#falseDeaths.add(`${peer} ${this.#startedAt[peer]} ${incarnation}`)
  }
}
