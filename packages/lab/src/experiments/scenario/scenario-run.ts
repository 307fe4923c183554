import type { PartitionView } from 'hearsay'
import type { MembershipEvent } from 'hearsay/core'
import {
  applySchedule,
  type Fault,
  InvariantError,
  type SimNode,
  type Simulation,
  type TraceMode,
} from 'hearsay/unstable'
import { LayerCluster } from '../../layers/layer-cluster.ts'
import { nodeIndex } from '../../layers/membership.ts'
import { preformedNodes } from '../../layers/preformed-node.ts'
import { NodeCluster } from '../cluster/node-cluster.ts'
import { AgreementChecker, type ObservedCluster } from './agreement.ts'
import { type Delays, DelayTracker, runningExcept } from './delay-tracker.ts'
import { toInvariant } from './property-invariant.ts'
import type { Incident } from './property.ts'
import type { Scenario } from './scenario.ts'
import { type Deliveries, type EventSpread, Workload } from './workload.ts'

/** A point in a run: a virtual time or an event count. */
export type Moment = { readonly atMs: number } | { readonly event: number }

/** A membership change that one node observed. */
export interface ScenarioMemberEvent {
  readonly at: number
  readonly observer: string
  readonly type: 'joined' | 'suspected' | 'refuted' | 'dead' | 'left'
  readonly member: string
}

/** A node has gained or lost its quorum. */
export interface QuorumEvent {
  readonly at: number
  readonly observer: string
  readonly type: 'minority' | 'majority'
}

type NodeEvent = MembershipEvent | { readonly type: 'partition'; readonly view: PartitionView }

/** The outcome of a scenario run. */
export interface ScenarioOutcome {
  readonly sim: Simulation
  /** The member events in chronological order, up to the recording limit. */
  readonly memberEvents: readonly ScenarioMemberEvent[]
  /** The events in which a node gained or lost its quorum, in chronological order, up to the recording limit. */
  readonly quorumEvents: readonly QuorumEvent[]
  /** The time of the last member event. */
  readonly lastChangeAt: number
  /** The number of member events of each type. The counts include events that exceeded the recording limit. */
  readonly eventCounts: Readonly<Partial<Record<ScenarioMemberEvent['type'], number>>>
  readonly events: readonly EventSpread[]
  /** The time from a member's process exit until the other nodes declared it dead. Excludes graceful leaves. */
  readonly detection: Delays
  /** The delivery statistics, with one entry per topic and per store. */
  readonly deliveries: readonly Deliveries[]
  /** The number of faults that started, counting each repetition. */
  readonly faultsStarted: number
  /** The faults that started, with their actual start times. Without a full trace, only the first 1,000. */
  readonly faults: readonly Fault[]
  /** The number of nodes that are up at the end. */
  readonly up: number
  /** Describes each incorrect membership view at the end of the run. Empty if all nodes agree. */
  readonly disagreements: readonly string[]
  /** The first violated property, which stopped the run. */
  readonly violation: InvariantError | undefined
}

/**
 * The default limit on recorded member events. This many events take about 10 MB. A limit is needed because n members
 * emit n² join events.
 */
const MAX_MEMBER_EVENTS = 100_000
const MAX_FAULTS = 1000

/**
 * The cluster operations that a scenario needs. There is one implementation for default nodes and one for SWIM-only
 * nodes.
 */
interface ScenarioCluster extends ObservedCluster {
  /** The workload that runs the scenario's actions. Absent if the nodes run only SWIM. */
  readonly workload?: Workload
  start(onFault: (fault: Fault) => void): Promise<void> | void
  /** Runs the simulation until it has processed at least `events` events, or until virtual time reaches `untilMs`. */
  advance(events: number, untilMs: number): Promise<void> | void
}

/** A running scenario: a simulated cluster, and the events that its nodes emit. */
export class ScenarioRun {
  readonly sim: Simulation
  readonly cluster: ScenarioCluster
  readonly #durationMs: number
  readonly #agreement: AgreementChecker
  readonly #maxMemberEvents: number
  readonly #memberEvents: ScenarioMemberEvent[] = []
  readonly #quorumEvents: QuorumEvent[] = []
  readonly #quorums = new Map<number, QuorumEvent['type']>()
  #lastChangeAt = 0
  readonly #eventCounts: Partial<Record<ScenarioMemberEvent['type'], number>> = {}
  /** Tracks how long nodes take to detect each failure, keyed by the failed member's name. */
  readonly #detection = new DelayTracker<string>()
  readonly #faults: Fault[] = []
  #faultsStarted = 0
  /** The members that any member event has mentioned. */
  readonly #reportedMembers = new Set<string>()
  readonly #first = new Map<Incident, string>()
  #violation: InvariantError | undefined

  /** Starts the nodes and schedules the faults, without advancing time. */
  static async start(
    scenario: Scenario,
    trace: TraceMode,
    maxMemberEvents: number = MAX_MEMBER_EVENTS,
  ): Promise<ScenarioRun> {
    const run = new ScenarioRun(scenario, trace, maxMemberEvents)
    await run.cluster.start((fault) => {
      run.#faultsStarted++
      if (trace === 'full' || run.#faults.length < MAX_FAULTS) run.#faults.push(fault)
    })
    return run
  }

  private constructor(scenario: Scenario, trace: TraceMode, maxMemberEvents: number) {
    const isSwim = scenario.stack === 'swim'
    this.#maxMemberEvents = maxMemberEvents
    this.#durationMs = scenario.durationMs
    this.cluster = isSwim ? swimCluster(scenario, trace) : nodeCluster(scenario, trace)
    this.sim = this.cluster.sim
    this.sim.onEvent(({ index }, event) => this.#onEvent(index, event as NodeEvent))
    this.sim.onCrash(({ index }) => this.#onCrash(index))
    const canSkip = ({ index, state, processes }: SimNode): boolean =>
      isSwim && state === 'up' && processes === 1 && !this.#reportedMembers.has(this.#nameAt(index))
    this.#agreement = new AgreementChecker(this.cluster, { canSkip, replaced: this.cluster.workload?.replaced ?? [] })
    const observations = { agreement: this.#agreement, first: (incident: Incident) => this.#first.get(incident) }
    for (const property of scenario.properties) this.sim.addInvariant(toInvariant(property, observations))
  }

  /** True until a property is violated. The run does not advance after a violation. */
  get isPassing(): boolean {
    return this.#violation === undefined
  }

  /**
   * Advances the simulation by the given number of `events`, or until virtual time reaches `untilMs`. If the cluster
   * uses default nodes, the simulation always finishes the current virtual millisecond. Stopping sooner would reorder
   * promise callbacks.
   *
   * @returns The number of events run.
   */
  async advance(events: number, untilMs: number): Promise<number> {
    const before = this.sim.counters.events
    await this.#guarded(() => this.cluster.advance(events, Math.min(untilMs, this.#durationMs)))
    return this.sim.counters.events - before
  }

  /** Runs to the end and checks the end-of-run properties. */
  async finish(): Promise<ScenarioOutcome> {
    await this.advance(Number.POSITIVE_INFINITY, this.#durationMs)
    await this.#guarded(() => this.sim.finish())
    return this.outcome()
  }

  /** Returns the outcome so far. */
  outcome(): ScenarioOutcome {
    const { workload } = this.cluster
    const running = this.sim.nodes.filter(({ state }) => state !== 'crashed')
    return {
      sim: this.sim,
      memberEvents: this.#memberEvents,
      quorumEvents: this.#quorumEvents,
      lastChangeAt: this.#lastChangeAt,
      eventCounts: this.#eventCounts,
      events: workload?.events ?? [],
      detection: this.#detection.summary(new Set(running.map(({ index }) => this.#nameAt(index)))),
      deliveries: workload?.deliveries() ?? [],
      faultsStarted: this.#faultsStarted,
      faults: this.#faults,
      up: running.filter(({ state }) => state === 'up').length,
      disagreements: this.#agreement.disagreements(),
      violation: this.#violation,
    }
  }

  async #guarded(run: () => Promise<void> | void): Promise<void> {
    try {
      if (this.isPassing) await run()
    } catch (error) {
      if (!(error instanceof InvariantError)) throw error
      this.#violation = error
    }
  }

  #nameAt(index: number): string {
    return this.cluster.layers[index]?.swim.node ?? ''
  }

  #onCrash(index: number): void {
    const name = this.#nameAt(index)
    this.#quorums.delete(index)
    this.#detection.forget(index)
    this.#detection.cancel(name)
    if (this.cluster.workload?.isLeaving(index) === true) return
    this.#detection.expect(name, this.sim.now, runningExcept(this.sim.nodes, index))
  }

  #onEvent(observer: number, event: NodeEvent): void {
    if (event.type === 'partition') return this.#onQuorum(observer, event.view)
    const label = EVENT_TYPES[event.type]
    if (label === undefined || !('member' in event)) return
    const { node: member, state } = event.member
    const type = label === 'gone' ? (state === 'left' ? 'left' : 'dead') : label
    const memberEvent: ScenarioMemberEvent = { at: this.sim.now, observer: this.#nameAt(observer), type, member }
    this.#eventCounts[type] = (this.#eventCounts[type] ?? 0) + 1
    this.#reportedMembers.add(member)
    this.#lastChangeAt = this.sim.now
    if (this.#memberEvents.length < this.#maxMemberEvents) this.#memberEvents.push(memberEvent)
    const index = nodeIndex(member)
    const current = this.#nameAt(index) === member ? this.sim.nodes[index]?.state : 'crashed'
    if (type === 'dead' && current === 'crashed') this.#detection.arrive(member, observer, this.sim.now)
    this.#recordIncidents(memberEvent, current === 'up')
  }

  #onQuorum(observer: number, { quorumStatus: type }: PartitionView): void {
    if (type === 'forming' || this.#quorums.get(observer) === type) return
    this.#quorums.set(observer, type)
    if (this.#quorumEvents.length < this.#maxMemberEvents)
      this.#quorumEvents.push({ at: this.sim.now, observer: this.#nameAt(observer), type })
  }

  #recordIncidents({ observer, type, member }: ScenarioMemberEvent, isUp: boolean): void {
    const incident = INCIDENT_BY_TYPE[type]
    if (incident === undefined) return
    this.#recordFirst(incident, `${observer} reports that ${member} is ${type}`)
    if (type === 'dead' && isUp)
      this.#recordFirst('false-death', `${observer} reports that ${member} is dead, but it is up`)
  }

  #recordFirst(incident: Incident, description: string): void {
    if (!this.#first.has(incident)) this.#first.set(incident, description)
  }
}

function nodeCluster(scenario: Scenario, trace: TraceMode): ScenarioCluster {
  const { seed, nodes, network, options, swim, accrual, faults } = scenario
  const cluster = new NodeCluster({ ...network, seed, trace }, { ...options, swim, ...(accrual && { accrual }) })
  const { net, sim, layers } = cluster
  return {
    sim,
    layers,
    workload: new Workload(cluster, scenario),
    async start(onFault) {
      await cluster.start(nodes)
      net.applyFaults(faults, onFault)
    },
    advance(events, untilMs) {
      const last = sim.counters.events + events
      return net.advance(untilMs - sim.now, () => sim.counters.events >= last)
    },
  }
}

function swimCluster({ seed, nodes, network, swim, faults }: Scenario, trace: TraceMode): ScenarioCluster {
  const encodes = (network.corruption ?? 0) > 0 || faults.some(({ kind }) => kind === 'corruption')
  const cluster = new LayerCluster({ seed, nodes, network, trace, sizes: 'real', encodes }, preformedNodes(nodes, swim))
  const { sim, layers, createLayer } = cluster
  return {
    sim,
    layers,
    start: (onBegin) => applySchedule(cluster.start().sim, faults, { restart: createLayer, onBegin }),
    advance: (events, untilMs) => void sim.runEvents(events, untilMs),
  }
}

const INCIDENT_BY_TYPE: Readonly<Partial<Record<ScenarioMemberEvent['type'], Incident>>> = {
  suspected: 'suspicion',
  refuted: 'refutation',
  dead: 'death',
}

const EVENT_TYPES: Readonly<Record<string, 'joined' | 'suspected' | 'refuted' | 'gone'>> = {
  'member-joined': 'joined',
  'member-suspected': 'suspected',
  'member-refuted': 'refuted',
  'member-gone': 'gone',
}
