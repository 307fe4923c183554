import { simWire } from 'hearsay/internal'
import { encodeUtf8 } from 'hearsay/internal/base'
import type { MembershipEvent, SerfEvent } from 'hearsay/protocols'
import { applySchedule, type Fault, InvariantError, type SimNode, Simulation, type TraceMode } from 'hearsay/sim'
import { preformedNodeFactory } from '../cluster/preformed-node.ts'
import { fullNodeFactory, nodeName, type SimStack } from '../cluster/full-node.ts'
import { AgreementChecker } from './agreement.ts'
import type { Incident } from './property.ts'
import { toInvariant } from './property-invariant.ts'
import type { Scenario } from './scenario.ts'

/** A membership change that one node observed. */
export interface ScenarioMemberEvent {
  readonly at: number
  readonly observer: string
  readonly type: 'joined' | 'suspected' | 'refuted' | 'dead' | 'left'
  readonly member: string
}

/** The propagation of a user event. */
interface EventSpread {
  readonly firedAt: number
  readonly sender: string
  /** The number of nodes that received the event. */
  readonly reached: number
  /** The time until the last of them received it, in milliseconds. */
  readonly afterMs: number
}

/** The outcome of a scenario run. */
export interface ScenarioOutcome {
  readonly sim: Simulation
  /** In chronological order, up to the recording limit. */
  readonly memberEvents: readonly ScenarioMemberEvent[]
  /** The number of member events of each type, including those beyond the recording limit. */
  readonly eventCounts: Readonly<Partial<Record<ScenarioMemberEvent['type'], number>>>
  readonly events: readonly EventSpread[]
  /** The number of faults that started, counting each repetition. */
  readonly faultsStarted: number
  /** The faults that started, with their actual start times. Only recorded with a full trace. */
  readonly faults: readonly Fault[]
  /** The number of nodes that are up at the end. */
  readonly up: number
  /** The incorrect views at the end. Empty if all nodes agree. */
  readonly disagreements: readonly string[]
  /** The first violated property, which stopped the run. */
  readonly violation: InvariantError | undefined
}

/** Limits the recording to about 10 MB: n members emit n² join events alone. */
const MAX_MEMBER_EVENTS = 100_000

/** A running scenario: a simulation of production nodes, and the events that they emit. */
export class ScenarioRun {
  readonly sim: Simulation
  readonly #durationMs: number
  readonly #agreement: AgreementChecker
  readonly #maxMemberEvents: number
  readonly #memberEvents: ScenarioMemberEvent[] = []
  readonly #eventCounts: Partial<Record<ScenarioMemberEvent['type'], number>> = {}
  readonly #events: { firedAt: number; sender: string; reached: number; afterMs: number }[] = []
  readonly #faults: Fault[] = []
  #faultsStarted = 0
  /** The members that have been the subject of any member event. */
  readonly #reportedMembers = new Set<number>()
  readonly #first = new Map<Incident, string>()
  #violation: InvariantError | undefined

  constructor(scenario: Scenario, trace: TraceMode, maxMemberEvents: number = MAX_MEMBER_EVENTS) {
    const { seed, stack, nodes, durationMs, swim, accrual, network, faults, events, properties } = scenario
    this.#maxMemberEvents = maxMemberEvents
    const { sizeOf, packetBudget, wire } = simWire(nodes)
    const hasCorruption = (network.corruption ?? 0) > 0 || faults.some(({ kind }) => kind === 'corruption')
    this.#durationMs = durationMs
    this.sim = new Simulation({ seed, network, sizeOf, packetBudget, trace, ...(hasCorruption && { wire }) })
    this.sim.onEvent((node, event) => this.#onEvent(node, event as MembershipEvent | SerfEvent))
    const make = stack === 'swim' ? preformedNodeFactory(this.sim, nodes, swim) : fullNodeFactory(swim, accrual)
    for (let i = 0; i < nodes; i++) this.sim.addNode(make)
    const onBegin = (fault: Fault): void => {
      this.#faultsStarted++
      if (trace === 'full') this.#faults.push(fault)
    }
    applySchedule(this.sim, faults, { restart: make, onBegin })
    for (const { at, node } of events) this.sim.at(at, () => this.#fire(node))
    const isUntouched = ({ index, state, processes }: SimNode): boolean =>
      state === 'up' && processes === 1 && !this.#reportedMembers.has(index)
    this.#agreement = new AgreementChecker(this.sim, stack === 'swim' ? isUntouched : undefined)
    const observations = { agreement: this.#agreement, first: (incident: Incident) => this.#first.get(incident) }
    for (const property of properties) this.sim.addInvariant(toInvariant(property, observations))
  }

  /** Whether no property has been violated. The run does not advance after a violation. */
  get isPassing(): boolean {
    return this.#violation === undefined
  }

  /** Runs at most `events` events, up to the virtual time `untilMs`. Returns the number of events run. */
  advance(events: number, untilMs: number): number {
    const before = this.sim.counters.events
    if (this.isPassing) this.#guarded(() => this.sim.runEvents(events, Math.min(untilMs, this.#durationMs)))
    return this.sim.counters.events - before
  }

  /** Runs to the end and checks the end-of-run properties. */
  finish(): ScenarioOutcome {
    this.advance(Number.POSITIVE_INFINITY, this.#durationMs)
    if (this.isPassing) this.#guarded(() => this.sim.finish())
    return this.outcome()
  }

  /** Returns the outcome so far. */
  outcome(): ScenarioOutcome {
    return {
      sim: this.sim,
      memberEvents: this.#memberEvents,
      eventCounts: this.#eventCounts,
      events: this.#events,
      faultsStarted: this.#faultsStarted,
      faults: this.#faults,
      up: this.sim.nodes.filter((node) => node.state === 'up').length,
      disagreements: this.#agreement.disagreements(),
      violation: this.#violation,
    }
  }

  #guarded(run: () => void): void {
    try {
      run()
    } catch (error) {
      if (!(error instanceof InvariantError)) throw error
      this.#violation = error
    }
  }

  #fire(index: number): void {
    const node = this.sim.nodes[index] as SimNode
    if (node.state !== 'up') return
    const id = this.#events.push({ firedAt: this.sim.now, sender: nodeName(index), reached: 0, afterMs: 0 }) - 1
    ;(node.layer as SimStack).serf.sendEvent(`event-${id}`, encodeUtf8(''), false)
  }

  #onEvent(node: SimNode, event: MembershipEvent | SerfEvent): void {
    if (event.type === 'user-event') return this.#onUserEvent(event.name)
    const label = EVENT_TYPES[event.type]
    if (label === undefined || !('member' in event)) return
    const type = label === 'gone' ? ((event.member as { state?: string }).state === 'left' ? 'left' : 'dead') : label
    const memberEvent: ScenarioMemberEvent = {
      at: this.sim.now,
      observer: nodeName(node.index),
      type,
      member: event.member.node,
    }
    this.#eventCounts[type] = (this.#eventCounts[type] ?? 0) + 1
    this.#reportedMembers.add(event.member.peer)
    if (this.#memberEvents.length < this.#maxMemberEvents) this.#memberEvents.push(memberEvent)
    this.#recordIncidents(memberEvent, this.sim.nodes[event.member.peer]?.state === 'up')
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

  #onUserEvent(name: string): void {
    const spread = this.#events[Number(name.slice('event-'.length))]
    if (spread === undefined) return
    spread.reached++
    spread.afterMs = this.sim.now - spread.firedAt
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
