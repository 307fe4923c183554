import { HearsayError, type ReplicatedStore, type Topic } from 'hearsay'
import type { Simulation } from 'hearsay/unstable'
import { nodeName } from '../../layers/membership.ts'
import { type ClusterNode, type NodeCluster } from '../cluster/node-cluster.ts'
import { ID_BYTES, type ScenarioAction } from './action.ts'
import { type Delays, DelayTracker, runningExcept } from './delay-tracker.ts'
import type { Scenario } from './scenario.ts'

/** The propagation of a user event. */
export interface EventSpread {
  readonly firedAt: number
  readonly sender: string
  /** The number of nodes that received the event. */
  reached: number
  /** The time that the event took to reach its last recipient, in milliseconds. */
  afterMs: number
}

/**
 * Delivery statistics for one topic's messages or one store's writes. Every running node except the sender counts as a
 * recipient.
 */
export interface Deliveries extends Delays {
  readonly kind: 'topic' | 'store'
  readonly name: string
  /** The number of messages or writes that the sending node accepted. */
  readonly sent: number
  /** The number of rejected actions, by error code. An action on a node that is down counts as `ERR_CLOSED`. */
  readonly rejected: Readonly<Record<string, number>>
}

/** A topic or a store, with its handle on each node. */
class Destination<Handle> {
  readonly handles: (Handle | undefined)[] = []
  readonly delays = new DelayTracker<number>()
  readonly rejected: Record<string, number> = {}
  attempts = 0

  summary(kind: Deliveries['kind'], name: string): Deliveries {
    const sent = Object.values(this.rejected).reduce((left, count) => left - count, this.attempts)
    return { kind, name, sent, rejected: { ...this.rejected }, ...this.delays.summary() }
  }
}

/**
 * Simulates the application that runs on a scenario's nodes. It performs the events and actions, and measures their
 * delivery.
 */
export class Workload {
  readonly events: EventSpread[] = []
  /** The names of the nodes that were replaced. */
  readonly replaced: string[] = []
  readonly #cluster: NodeCluster
  readonly #sim: Simulation
  readonly #topics = new Map<string, Destination<Topic>>()
  readonly #stores = new Map<string, Destination<ReplicatedStore>>()
  readonly #leaving = new WeakSet<object>()

  /** Create the workload before the nodes start. */
  constructor(cluster: NodeCluster, { events, actions }: Scenario) {
    this.#cluster = cluster
    this.#sim = cluster.sim
    for (const { at, node } of events) this.#sim.at(at, () => this.#fire(node))
    for (const action of actions) {
      if (action.kind === 'publish') this.#topics.set(action.topic, new Destination())
      else if (action.kind === 'write') this.#stores.set(action.store, new Destination())
      this.#schedule(action, action.at, action.every?.times ?? Number.POSITIVE_INFINITY)
    }
    cluster.net.onNode((node, index) => this.#attach(node, index))
    this.#sim.onCrash(({ index }) => {
      for (const destination of [...this.#topics.values(), ...this.#stores.values()]) {
        destination.delays.forget(index)
        destination.handles[index] = undefined
      }
    })
  }

  /** Returns whether the most recently started node on machine `index` was asked to leave. */
  isLeaving(index: number): boolean {
    return this.#leaving.has(this.#cluster.latest(index))
  }

  deliveries(): Deliveries[] {
    return [
      ...[...this.#topics].map(([name, topic]) => topic.summary('topic', name)),
      ...[...this.#stores].map(([name, store]) => store.summary('store', name)),
    ]
  }

  #attach(node: ClusterNode, index: number): void {
    node.on('event', ({ name }) => {
      const spread = this.events[Number(name.slice('event-'.length))]
      if (spread === undefined) return
      spread.reached++
      spread.afterMs = this.#sim.now - spread.firedAt
    })
    for (const [name, { handles, delays }] of this.#topics) {
      handles[index] = node.topic(name)
      handles[index].on('message', ({ payload }) => delays.arrive(idOf(payload), index, this.#sim.now))
    }
    for (const [name, store] of this.#stores) this.#cluster.background(this.#watch(node.store(name), store, index))
  }

  async #watch(
    opening: Promise<ReplicatedStore>,
    destination: Destination<ReplicatedStore>,
    index: number,
  ): Promise<void> {
    const store = await opening
    destination.handles[index] = store
    for await (const { entry } of store.watch()) {
      if (entry !== undefined) destination.delays.arrive(idOf(entry.value), index, this.#sim.now)
    }
  }

  #fire(index: number): void {
    const node = this.#running(index)
    if (node === undefined) return
    const id = this.events.push({ firedAt: this.#sim.now, sender: node.name, reached: 0, afterMs: 0 }) - 1
    node.sendEvent(`event-${id}`)
  }

  #schedule(action: ScenarioAction, at: number, times: number): void {
    this.#sim.at(at, () => {
      if (action.every !== undefined && times > 1) this.#schedule(action, at + action.every.periodMs, times - 1)
      this.#cluster.background(this.#perform(action))
    })
  }

  async #perform(action: ScenarioAction): Promise<unknown> {
    const { net } = this.#cluster
    const { node: index } = action
    const node = this.#cluster.latest(index)
    switch (action.kind) {
      case 'publish':
        return this.#send(this.#topics.get(action.topic), action, (topic, payload) => topic.publish(payload))
      case 'write':
        return this.#send(this.#stores.get(action.store), action, (store, value) => store.set(`${idOf(value)}`, value))
      case 'leave':
        this.#leaving.add(node)
        return node.leave()
      default:
        if (action.kind === 'restart') net.crash(node)
        else net.cutPower(node)
        if (action.downMs > 0) await net.sleep(action.downMs)
        if (this.#cluster.latest(index) !== node) return undefined // another fault or action has started it
        if (action.kind === 'restart') return net.restart(node)
        return net.replace(node, { name: `${nodeName(index)}-${this.replaced.push(node.name)}`, keepAddress: true })
    }
  }

  async #send<Handle>(
    destination: Destination<Handle> | undefined,
    { node, bytes }: { readonly node: number; readonly bytes: number },
    send: (handle: Handle, payload: Uint8Array) => Promise<unknown>,
  ): Promise<void> {
    if (destination === undefined) return
    const id = destination.attempts++
    try {
      const handle = this.#running(node) && destination.handles[node]
      if (handle === undefined) throw new HearsayError('ERR_CLOSED', 'the node is down')
      const payload = new Uint8Array(bytes)
      new DataView(payload.buffer).setUint32(0, id)
      destination.delays.expect(id, this.#sim.now, runningExcept(this.#sim.nodes, node))
      await send(handle, payload)
    } catch (error) {
      if (!(error instanceof HearsayError)) throw error
      destination.delays.cancel(id)
      destination.rejected[error.code] = (destination.rejected[error.code] ?? 0) + 1
    }
  }

  /** Returns the node on machine `index`, or undefined if it cannot run application code now. */
  #running(index: number): ClusterNode | undefined {
    return this.#sim.nodes[index]?.state === 'up' ? this.#cluster.net.nodeAt(index) : undefined
  }
}

function idOf(payload: Uint8Array): number {
  return new DataView(payload.buffer, payload.byteOffset, ID_BYTES).getUint32(0)
}
