import { deriveSeed, Rng } from 'hearsay-common'
import type { Channel, PeerId } from '../../core/env.ts'
import type { LayerEvent } from '../../core/event.ts'
import type { Message } from '../../core/message.ts'
import { type Invariant, InvariantError } from '../invariant.ts'
import type { Network, Undo } from '../network/network.ts'
import { TRACE } from '../trace/recorder.ts'
import type { TraceEntry } from '../trace/trace-entry.ts'
import type { Counters } from './counters.ts'
import { Datagrams } from './datagrams.ts'
import { EVENT, EVENT_BITS, EVENT_MASK, msToTicks } from './event-kind.ts'
import type { SimOptions } from './options.ts'
import { SendOrdinals } from './send-ordinals.ts'
import { type QueuedInput, type LayerFactory, type NodeHost, SimNode } from './sim-node.ts'
import { Streams } from './streams.ts'
import { STREAM, World } from './world.ts'

/** Receives each event that a node's protocol stack emits. It is called synchronously. */
export type LayerEventListener = (node: SimNode, event: LayerEvent) => void

/**
 * A deterministic discrete-event simulation of a cluster.
 *
 * Nodes run the same protocol layers as on real sockets. Events run in order of virtual time. Simultaneous events run
 * in the order in which they were scheduled. The seed fully determines a run, on any machine. To test application code,
 * use `virtualNetwork()` from `hearsay/testing` instead.
 *
 * @example
 * const sim = new Simulation({ seed: 1, network: { loss: 0.05 } })
 * for (let i = 0; i < 10; i++) sim.addNode(createLayer)
 * sim.run(60_000)
 * console.log(sim.counters.datagramsSent, sim.traceHash)
 */
export class Simulation {
  readonly #world: World
  readonly #datagrams: Datagrams
  readonly #streams: Streams
  readonly #nodes: SimNode[] = []
  readonly #host: NodeHost
  /** The scheduled actions, indexed by id. Ids are reused. */
  readonly #actions: ((() => void) | undefined)[] = []
  readonly #freeActionIds: number[] = []
  readonly #listeners: LayerEventListener[] = []
  readonly #crashListeners: ((node: SimNode) => void)[] = []
  readonly #onEmitInvariants: Invariant<Simulation>[] = []
  readonly #periodicInvariants: Invariant<Simulation>[] = []
  #faults: Rng
  #workload: Rng
  #hasEmitted = false
  #isRunning = false

  constructor(options: SimOptions) {
    this.#world = new World(options)
    const ordinals = new SendOrdinals()
    this.#datagrams = new Datagrams(this.#world, ordinals)
    this.#streams = new Streams(this.#world, ordinals, this.#nodes)
    this.#faults = this.#stream(STREAM.faults)
    this.#workload = this.#stream(STREAM.workload)
    this.#host = {
      send: (node, to, message, channel) => this.#send(node, to, message, channel),
      emit: (node, event) => this.#onEmit(node, event),
      onCrash: (node, held) => this.#onCrash(node, held),
      read: (node, input) => this.#read(node, input),
    }
  }

  /** The virtual time since the start, in milliseconds. */
  get now(): number {
    return this.#world.now
  }

  get seed(): number {
    return this.#world.seed
  }

  /** All nodes. A node's index is also its `PeerId`. */
  get nodes(): readonly SimNode[] {
    return this.#nodes
  }

  get network(): Network {
    return this.#world.network
  }

  /** @internal The engine's shared state, for transports that are simulated outside the engine. */
  get world(): World {
    return this.#world
  }

  get counters(): Readonly<Counters> {
    return this.#world.counters
  }

  /** A random stream reserved for generating faults. */
  get faults(): Rng {
    return this.#faults
  }

  /** A random stream reserved for the workload. */
  get workload(): Rng {
    return this.#workload
  }

  /** A hash of the run so far, as 16 hexadecimal digits. Identical runs have identical hashes. */
  get traceHash(): string {
    return this.#world.recorder.hash
  }

  /** The trace entries so far. Empty unless the `trace` option is `'full'`. */
  get trace(): readonly TraceEntry[] {
    return this.#world.recorder.entries
  }

  /** Counts the in-flight datagrams, the open exchanges and the scheduled events. */
  get pending(): { readonly datagrams: number; readonly streams: number; readonly events: number } {
    return { datagrams: this.#datagrams.pending, streams: this.#streams.pending, events: this.#world.wheel.size }
  }

  /**
   * Adds a node and starts it immediately, or at virtual time `at` in milliseconds. Until then its state is `crashed`.
   *
   * @example
   * const lateJoiner = sim.addNode(createLayer, 10_000)
   */
  addNode(createLayer: LayerFactory, at?: number): SimNode {
    const node = this.addIdleNode()
    if (at === undefined) node.restart(createLayer)
    else this.at(at, () => node.restart(createLayer))
    return node
  }

  /** Adds a node that stays `crashed` until its `restart()` is called. */
  addIdleNode(): SimNode {
    const node = new SimNode(this.#nodes.length, this.#world, this.#host)
    this.#nodes.push(node)
    return node
  }

  /**
   * Schedules `action` at virtual time `ms`, or now if that time has passed. The action never runs inside a node's
   * handler.
   *
   * @example
   * sim.at(5000, () => sim.nodes[0]?.crash())
   */
  at(ms: number, action: () => void): void {
    this.#scheduleAction(ms, -1, action)
  }

  /** Schedules `action` to run after `delayMs` of virtual time. Returns a function that cancels the action. */
  after(delayMs: number, action: () => void): Undo {
    const run = (): void => action() // unique, so that it tells this use of the id from later ones
    const ms = this.now + delayMs
    const id = this.#addAction(ms, run)
    const handle = this.#world.wheel.schedule(msToTicks(ms), -1, EVENT.action, id)
    return () => {
      if (this.#actions[id] !== run) return
      this.#takeAction(id)
      this.#world.wheel.cancel(handle)
    }
  }

  /**
   * Queues `action` at a node, like an incoming message. The action waits while the node is paused or busy, or while a
   * fault holds back the node's messages. If the node is down, the action is discarded.
   */
  input(node: SimNode, action: () => void): void {
    this.#scheduleAction(this.now, node.index, action)
  }

  /** Adds a listener that is called when a node's process ends. */
  onCrash(listener: (node: SimNode) => void): void {
    this.#crashListeners.push(listener)
  }

  /**
   * Adds a listener for the events of all nodes.
   *
   * @example
   * sim.onEvent((node, event) => console.log(sim.now, node.index, event.type))
   */
  onEvent(listener: LayerEventListener): void {
    this.#listeners.push(listener)
  }

  /**
   * Adds an invariant. If the invariant is violated, `run()` and similar methods throw an {@link InvariantError}.
   *
   * @example
   * sim.addInvariant({ name: 'streams', check: ({ counters }) => (counters.streamsFailed > 0 ? 'one failed' : undefined) })
   */
  addInvariant(invariant: Invariant<Simulation>): void {
    if (invariant.everyMs === undefined) {
      this.#onEmitInvariants.push(invariant)
      return
    }
    if (!(msToTicks(invariant.everyMs) >= 1)) throw new RangeError(`everyMs: ${invariant.everyMs} is below one tick`)
    this.#periodicInvariants.push(invariant)
    this.#scheduleCheck(this.#periodicInvariants.length - 1)
  }

  /**
   * Runs the simulation for `forMs` milliseconds of virtual time.
   *
   * @throws {InvariantError} If an invariant is violated.
   * @throws {RangeError} If `forMs` is NaN.
   * @example
   * sim.run(60_000)
   */
  run(forMs: number): void {
    const until = this.#world.tick + msToTicks(checkTime(forMs, 'forMs'))
    this.#guarded(() => {
      while (this.#next(until));
    })
  }

  /**
   * Runs until `predicate` returns true or `timeoutMs` milliseconds have passed. The predicate is checked at the start
   * and after every `everyMs` milliseconds of virtual time, not after every event.
   *
   * @returns Whether the predicate became true.
   * @throws {InvariantError} If an invariant is violated.
   * @throws {RangeError} If a time is NaN.
   * @example
   * const isDone = sim.runUntil(() => sim.counters.datagramsDelivered >= 100, 60_000)
   */
  runUntil(predicate: () => boolean, timeoutMs: number, everyMs = 1): boolean {
    const limit = this.#world.tick + msToTicks(checkTime(timeoutMs, 'timeoutMs'))
    const stride = Math.max(1, msToTicks(checkTime(everyMs, 'everyMs')))
    return this.#guarded(() => {
      while (!predicate()) {
        if (this.#world.tick >= limit) return false
        const until = Math.min(limit, this.#world.tick + stride)
        while (this.#next(until));
      }
      return true
    })
  }

  /** Advances to the next event and executes it. Returns false if there is none. */
  step(): boolean {
    return this.#guarded(() => this.#next(Number.POSITIVE_INFINITY))
  }

  /**
   * Executes up to `count` events, but none after the virtual time `untilMs`. If fewer than `count` events run, time
   * advances to `untilMs`.
   *
   * @returns The number of events executed.
   * @throws {InvariantError} If an invariant is violated.
   * @throws {RangeError} If `untilMs` is NaN.
   */
  runEvents(count: number, untilMs: number): number {
    const until = msToTicks(checkTime(untilMs, 'untilMs'))
    return this.#guarded(() => {
      let done = 0
      while (done < count && this.#next(until)) done++
      return done
    })
  }

  /** Switches all random streams to another seed. Messages that are already in flight are not affected. */
  reseed(seed: number): void {
    this.#world.reseed(seed)
    this.#faults = this.#stream(STREAM.faults)
    this.#workload = this.#stream(STREAM.workload)
    for (const node of this.#nodes) node.reseed()
  }

  /**
   * Runs the `atEnd` check of each invariant that has one.
   *
   * @throws {InvariantError} If one fails.
   */
  finish(): void {
    for (const invariant of [...this.#onEmitInvariants, ...this.#periodicInvariants]) {
      if (invariant.atEnd !== undefined) this.#throwIfViolated(invariant, invariant.atEnd(this))
    }
  }

  #stream(purpose: number): Rng {
    return new Rng(deriveSeed(this.seed, purpose))
  }

  #guarded<R>(run: () => R): R {
    if (this.#isRunning) throw new Error('cannot run the simulation from inside one of its handlers or actions')
    this.#isRunning = true
    try {
      return run()
    } finally {
      this.#isRunning = false
    }
  }

  #next(limit: number): boolean {
    const { wheel } = this.#world
    const entry = wheel.pop(limit)
    if (entry === -1) return false
    this.#world.counters.events++
    this.#dispatch(entry, wheel.ownerOf(entry), wheel.kindOf(entry), wheel.keyOf(entry))
    if (this.#hasEmitted) this.#checkAfterEmit()
    return true
  }

  #dispatch(entry: number, owner: number, kind: number, key: number): void {
    switch (kind & EVENT_MASK) {
      case EVENT.timer:
        this.#fire(entry, owner, kind >> EVENT_BITS, key)
        return
      case EVENT.datagram:
        this.#datagrams.arrive(key, owner, this.#nodes[owner])
        return
      case EVENT.stream:
        this.#streams.arrive(key)
        return
      case EVENT.streamTimeout:
        this.#world.timers.remove(owner, entry)
        this.#streams.onTimeout(key)
        return
      case EVENT.wake:
        this.#nodes[owner]?.wake(key)
        return
      case EVENT.action:
        if (owner < 0) this.#runAction(key)
        else this.#offerInput(key, this.#nodes[owner] as SimNode)
        return
      case EVENT.serve:
        this.#world.timers.remove(owner, entry)
        this.#nodes[owner]?.serve()
        return
      default:
        this.#checkPeriodically(key)
    }
  }

  #fire(entry: number, owner: number, kind: number, key: number): void {
    this.#world.timers.remove(owner, entry)
    this.#world.counters.timersFired++
    this.#world.recorder.record(this.#world.tick, TRACE.timer, owner, -1, kind, 0)
    const node = this.#nodes[owner] as SimNode
    node.layer.onTimer(kind, key)
  }

  #scheduleAction(ms: number, owner: number, action: () => void): void {
    this.#world.wheel.schedule(msToTicks(ms), owner, EVENT.action, this.#addAction(ms, action))
  }

  #addAction(ms: number, action: () => void): number {
    if (!Number.isFinite(ms)) throw new RangeError(`ms: cannot schedule an action at ${ms}`)
    const id = this.#freeActionIds.pop() ?? this.#actions.length
    this.#actions[id] = action
    return id
  }

  #takeAction(id: number): (() => void) | undefined {
    const action = this.#actions[id]
    this.#actions[id] = undefined
    if (action !== undefined) this.#freeActionIds.push(id)
    return action
  }

  #offerInput(id: number, node: SimNode): void {
    if (node.isReady) this.#runAction(id)
    else if (node.state === 'crashed') this.#takeAction(id)
    else if (node.isBusy) node.hold(EVENT.action, id)
    else this.#world.schedule(this.#world.tick, node.index, EVENT.action, id) // after the pending lag event
  }

  #runAction(id: number): void {
    const action = this.#takeAction(id)
    this.#world.recorder.record(this.#world.tick, TRACE.action, -1, -1, 0, 0)
    action?.()
  }

  #send(node: SimNode, to: PeerId, message: Message, channel: Channel): void {
    if (channel === 'datagram') this.#datagrams.send(node, to, message)
    else this.#streams.send(node, to, message)
  }

  #onEmit(node: SimNode, event: LayerEvent): void {
    this.#hasEmitted = true
    this.#world.recorder.recordEmit(this.#world.tick, node.index, event.type)
    for (const listener of this.#listeners) listener(node, event)
  }

  #onCrash(node: SimNode, held: readonly QueuedInput[]): void {
    for (const input of held) if (input.event === EVENT.datagram) this.#datagrams.drop(input.key, node.index)
    const streams = held.filter((input) => input.event === EVENT.stream).map((input) => input.key)
    this.#streams.onCrash(node, streams)
    for (const input of held) if (input.event === EVENT.action) this.#takeAction(input.key)
    for (const listener of this.#crashListeners) listener(node)
  }

  #read(node: SimNode, input: QueuedInput): void {
    if (input.event === EVENT.datagram) this.#datagrams.read(input.key, node)
    else if (input.event === EVENT.action) this.#runAction(input.key)
    else this.#streams.read(input.key, node)
  }

  #checkAfterEmit(): void {
    this.#hasEmitted = false
    for (const invariant of this.#onEmitInvariants) this.#check(invariant)
  }

  #checkPeriodically(index: number): void {
    this.#scheduleCheck(index)
    this.#check(this.#periodicInvariants[index] as Invariant<Simulation>)
  }

  #scheduleCheck(index: number): void {
    const everyMs = this.#periodicInvariants[index]?.everyMs ?? 1
    this.#world.schedule(this.#world.tick + msToTicks(everyMs), -1, EVENT.check, index)
  }

  #check(invariant: Invariant<Simulation>): void {
    this.#throwIfViolated(invariant, invariant.check(this))
  }

  #throwIfViolated(invariant: Invariant<Simulation>, detail: string | undefined): void {
    if (detail !== undefined) throw new InvariantError(invariant, detail, this.now, this.seed)
  }
}

/** Returns `ms`, or throws if it is NaN. A run with a time limit of NaN would never end. */
function checkTime(ms: number, name: string): number {
  if (Number.isNaN(ms)) throw new RangeError(`${name}: NaN is not a time`)
  return ms
}
