import { randomFloat, randomInt } from 'hearsay-common'
import type { NetworkOptions, Simulation } from 'hearsay/unstable'
import { nounOf } from './describe-action.ts'
import { EventLog } from './event-log.ts'
import type { Counter, Curve, EdgeKind, KeyPlacement, PacketKind } from './frame.ts'
import type { PacketContent } from './packets.ts'
import { idOf } from './payload.ts'
import type { Lie, Run } from './run.ts'
import type { Spread } from './spread.ts'

/** A link of an overlay. */
export type Edge = readonly [from: number, to: number, kind: EdgeKind]

/** A protocol's part of a frame. */
export interface ModelView {
  readonly opinions?: Uint8Array
  readonly edges?: readonly Edge[]
  readonly keys?: readonly KeyPlacement[]
  readonly counters: readonly Counter[]
  readonly details: readonly Counter[]
  readonly curves: readonly Curve[]
}

/** A simulated cluster that runs one of the protocols. */
export interface Model {
  readonly sim: Simulation
  /** The length of a protocol round, in milliseconds. */
  readonly roundMs: number
  /** The theoretical packet rate of an idle node, per second, if known. */
  readonly idleRate?: number
  /** Runs the simulation until `untilMs`. If `isDone` returns true, stops early on a millisecond boundary. */
  advance(untilMs: number, isDone?: () => boolean): Promise<void> | void
  crash(node: number): void
  restart(node: number): Promise<void> | void
  leave?(node: number): void
  send?(node: number, payload: Uint8Array): void
  /** Called for each packet that is sent. `dueAt` is the packet's arrival time, or `Infinity` if the packet is lost. */
  onSend?(from: number, to: number, content: PacketContent, dueAt: number): void
  /** Makes a node send a false accusation. Called every half second for each node whose misbehavior is `accuse`. */
  accuse?(node: number): void
  /** Called every second, to record time series. */
  sample?(): void
  kindOf(content: PacketContent): PacketKind
  isSpreading?(node: number): boolean
  matrix?(): Uint8Array
  /** Returns the data to display. It must not affect the simulation. */
  view(observer: number | undefined): ModelView
}

/** The state that a model and the simulator share. */
export class Scene {
  readonly run: Run
  readonly log: EventLog = new EventLog(() => this.now)
  readonly lies: Map<number, Lie> = new Map()
  /** The nodes that have left, or are leaving. */
  readonly left: Set<number> = new Set()
  readonly zones: Uint8Array
  /** Each node's side of the partition. */
  readonly groups: Uint8Array
  /** The word that the UI uses for what the nodes send, such as "message". */
  readonly noun: string
  latencyMs: number
  loss = 0
  /** The latest valid message. */
  spread: Spread | undefined
  /** The underlying simulation. The model sets it. */
  sim: Simulation | undefined

  constructor(run: Run) {
    this.run = run
    this.latencyMs = run.network.latencyMs
    this.zones = Uint8Array.from({ length: run.nodes }, (_, node) => Math.floor((node * run.network.zones) / run.nodes))
    this.groups = new Uint8Array(run.nodes)
    this.noun = nounOf(run)
  }

  get now(): number {
    return this.sim?.now ?? 0
  }

  /** The network model. Changes to `latencyMs` take effect immediately. */
  get network(): NetworkOptions {
    return { latency: (from, to, random) => this.meanLatency(from, to) * (0.75 + 0.5 * randomFloat(random)) }
  }

  /** The nodes that are up and have not left. */
  get running(): number[] {
    return [...this.zones.keys()].filter((node) => this.isRunning(node))
  }

  isRunning(node: number): boolean {
    return this.sim?.nodes[node]?.state === 'up' && !this.left.has(node)
  }

  /** Picks a running node other than `node`, using the run's seeded random generator. */
  randomOther(node: number): number | undefined {
    const others = this.running.filter((other) => other !== node)
    return others.length === 0 ? undefined : others[randomInt(() => this.sim?.workload.next() ?? 0, others.length)]
  }

  meanLatency(from: number, to: number): number {
    return this.latencyMs + (this.zones[from] === this.zones[to] ? 0 : this.run.network.zoneLatencyMs)
  }

  /** Records that a node's application has received a message. */
  deliver(node: number, payload: Uint8Array, parent: number): void {
    const { spread, now } = this
    if (spread?.id === idOf(payload) && spread.arrive(node, now, parent)) spread.logProgress(this.log, now, this.noun)
  }
}
