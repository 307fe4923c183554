import type { PeerId } from 'hearsay/core'
import type { SimNode, Undo } from 'hearsay/unstable'
import { nodeName } from '../layers/membership.ts'
import { TimeSeries } from './curves.ts'
import { DataModel } from './data-model.ts'
import { describeAction } from './describe-action.ts'
import { type Curve, EDGE_KINDS, type Frame, HOLDINGS, NODE_STATES } from './frame.ts'
import { GossipSubModel } from './gossipsub-model.ts'
import { HyParViewModel } from './hyparview-model.ts'
import { NodeModel } from './node-model.ts'
import { Packets } from './packets.ts'
import { createPayload } from './payload.ts'
import { RingModel } from './ring-model.ts'
import { RumorModel } from './rumor-model.ts'
import type { Action, Command, ProtocolId, Run } from './run.ts'
import { SaleModel } from './sale-model.ts'
import { type Model, Scene } from './scene.ts'
import { Spread } from './spread.ts'

/**
 * The interval between a lying node's false accusations. It also sets the charts' sampling interval, which is twice as
 * long.
 */
const TICK_MS = 500
const BURST_MS = 1000
const LOG_ENTRIES = 100
/** The simulated CPU time that a node needs per packet, unless it is slowed down. */
const SERVICE_MS = 0.05

const MODELS: Readonly<Record<ProtocolId, new (scene: Scene) => Model>> = {
  rumor: RumorModel,
  hyparview: HyParViewModel,
  plumtree: HyParViewModel,
  gossipsub: GossipSubModel,
  swim: NodeModel,
  topics: DataModel,
  store: DataModel,
  ring: RingModel,
  sale: SaleModel,
}

/**
 * Applies a run's actions to a model. The simulator cannot go back in time.
 *
 * An action is applied after all events and promise callbacks that are due in the same millisecond. A replay therefore
 * gives the same result as the interactive run, no matter how the time is split into `advance()` calls.
 */
export class Simulator {
  readonly scene: Scene
  readonly model: Model
  /** The number of actions that have been applied. */
  applied = 0
  readonly #packets = new Packets()
  readonly #traffic = new TimeSeries()
  readonly #slow = new Map<number, Undo>()
  #endPartition: Undo | undefined
  #endLoss: Undo | undefined
  #nextTickMs = TICK_MS
  #sentBefore = 0
  #messages = 0

  /** Starts the nodes. The actions scheduled for time 0 are not applied until you call {@link advance}. */
  static async start(run: Run): Promise<Simulator> {
    const scene = new Scene(run)
    return new Simulator(scene, await createModel(scene))
  }

  private constructor(scene: Scene, model: Model) {
    const { sim } = model
    this.scene = scene
    this.model = model
    this.#setLoss(scene.run.network.loss)
    sim.world.onSend = (from, to, content, delayMs) => {
      const isLost = delayMs < 0 || scene.groups[from] !== scene.groups[to]
      this.#packets.add(sim.now, from, to, content, delayMs < 0 ? scene.meanLatency(from, to) : delayMs, isLost)
      model.onSend?.(from, to, content, isLost ? Number.POSITIVE_INFINITY : sim.now + delayMs)
    }
    sim.onCrash(({ index }) => {
      scene.lies.delete(index)
      scene.spread?.holders.delete(index)
      this.#setDelay(index, 0)
    })
  }

  /** Runs the simulation until `untilMs`. Stops early, at a whole millisecond, if `isDone` returns true. */
  async advance(actions: readonly Action[], untilMs: number, isDone: () => boolean): Promise<void> {
    const { model, scene } = this
    for (;;) {
      await model.advance(scene.now)
      const next = actions[this.applied]
      if (scene.now === this.#nextTickMs) this.#tick()
      else if (next?.at === scene.now) await this.#apply(actions[this.applied++] as Action)
      else if (scene.now >= untilMs || isDone()) return
      else await model.advance(Math.min(untilMs, this.#nextTickMs, next?.at ?? untilMs), isDone)
    }
  }

  frame(observer: number | undefined): Frame {
    const { model, scene } = this
    const { spread, now, left, lies, noun } = scene
    const { opinions, edges = [], keys = [], counters, details, curves } = model.view(observer)
    const perNode = (valueOf: (node: SimNode) => number): Uint8Array => new Uint8Array(model.sim.nodes.map(valueOf))
    const holding = (node: number): (typeof HOLDINGS)[number] => {
      if (spread?.holders.has(node) !== true) return 'missing'
      return model.isSpreading?.(node) === true ? 'spreading' : 'has'
    }
    return {
      nowMs: now,
      traceHash: model.sim.traceHash,
      states: perNode(({ index, state }) => NODE_STATES.indexOf(left.has(index) ? 'left' : state)),
      opinions: opinions ?? new Uint8Array(scene.run.nodes),
      holdings: perNode(({ index }) => HOLDINGS.indexOf(holding(index))),
      liars: perNode(({ index }) => Number(lies.has(index))),
      slow: perNode(({ index }) => Number(this.#slow.has(index))),
      groups: scene.groups.slice(),
      zones: scene.zones.slice(),
      edges: {
        from: new Uint16Array(edges.map(([from]) => from)),
        to: new Uint16Array(edges.map(([, to]) => to)),
        kind: new Uint8Array(edges.map((edge) => EDGE_KINDS.indexOf(edge[2]))),
      },
      packets: this.#packets.sample(now, (content) => model.kindOf(content)),
      keys,
      counters: [
        { label: 'Running', value: scene.running.length, unit: 'nodes' },
        ...(spread?.counters(noun) ?? []),
        ...counters,
        { label: 'Sent', value: this.#packets.sent, unit: 'packets' },
        { label: 'Lost', value: this.#packets.lost, unit: 'packets' },
      ],
      details,
      log: scene.log.entries.slice(-LOG_ENTRIES),
      arrivals: spread?.toArrays(),
      curves: [...curves, this.#trafficCurve()],
    }
  }

  #trafficCurve(): Curve {
    const hasTheory = this.model.idleRate !== undefined
    const theory = hasTheory
      ? ' An idle SWIM node sends one ping and one ack per probe interval, whatever the cluster’s size.'
      : ''
    const chart = {
      id: 'traffic',
      title: 'Traffic per node',
      note: `The packets that a running node sends, on average.${theory}`,
      unit: 'packets/s',
    } as const
    return this.#traffic.toCurve(chart, hasTheory ? ['Measured', 'Probes in theory'] : ['Measured'], 1)
  }

  #tick(): void {
    const { model, scene } = this
    this.#nextTickMs += TICK_MS
    for (const [node, lie] of scene.lies) {
      if (lie === 'accuse' && scene.isRunning(node)) model.accuse?.(node)
      if (lie === 'corrupt' && scene.isRunning(node)) model.send?.(node, createPayload(this.#messages++, false))
    }
    if (scene.now % 1000 !== 0) return
    this.#traffic.add((this.#packets.sent - this.#sentBefore) / Math.max(1, scene.running.length), model.idleRate ?? 0)
    this.#sentBefore = this.#packets.sent
    model.sample?.()
  }

  async #apply(action: Command): Promise<void> {
    const { scene, model } = this
    if ('node' in action && !scene.isRunning(action.node)) {
      return scene.log.add('warn', `${nodeName(action.node)} cannot send, because it is not running.`)
    }
    scene.log.add('info', describeAction(action, scene.run))
    if ('nodes' in action)
      for (const node of action.nodes) await this.#applyTo(model.sim.nodes[node] as SimNode, action)
    else if (action.kind === 'partition' || action.kind === 'heal')
      this.#partition('groups' in action ? action.groups : [])
    else if (action.kind === 'loss') this.#setLoss(action.probability)
    else if (action.kind === 'latency') scene.latencyMs = action.latencyMs
    else if (action.kind === 'burst') this.#burst(action.node, action.count)
    else this.#send(action.node)
  }

  /** Applies an action to one node. An action without effect, such as crashing a crashed node, is ignored. */
  async #applyTo(node: SimNode, action: Extract<Command, { nodes: unknown }>): Promise<void> {
    const { scene, model } = this
    const { index } = node
    if (node.state === 'crashed' || scene.left.has(index)) {
      if (action.kind !== 'restart') return
      await model.restart(index)
      scene.left.delete(index)
    } else if (action.kind === 'crash') model.crash(index)
    else if (action.kind === 'pause') node.pause()
    else if (action.kind === 'resume') node.resume()
    else if (action.kind === 'slow') this.#setDelay(index, action.delayMs)
    else if (action.kind === 'liar')
      void (action.lie === 'none' ? scene.lies.delete(index) : scene.lies.set(index, action.lie))
    else if (action.kind === 'leave') {
      node.resume()
      scene.left.add(index)
      scene.spread?.holders.delete(index)
      model.leave?.(index)
    }
  }

  #partition(groups: readonly (readonly number[])[]): void {
    const sides = this.scene.groups.fill(0)
    for (const [i, group] of groups.entries()) for (const node of group) sides[node] = i + 1
    this.#endPartition?.()
    if (groups.length === 0) return
    this.#endPartition = this.model.sim.network.addRule((from: PeerId, to: PeerId) =>
      sides[from] === sides[to] ? 'pass' : 'drop',
    )
  }

  #setLoss(probability: number): void {
    this.scene.loss = probability
    this.#endLoss?.()
    if (probability > 0) this.#endLoss = this.model.sim.network.addLoss(probability)
  }

  #setDelay(node: number, delayMs: number): void {
    this.#slow.get(node)?.()
    this.#slow.delete(node)
    if (delayMs > 0) this.#slow.set(node, (this.model.sim.nodes[node] as SimNode).limitCpu(SERVICE_MS / delayMs))
  }

  #burst(node: number, count: number): void {
    const { sim } = this.model
    for (let i = 0; i < count; i++) {
      sim.at(sim.now + Math.floor((i * BURST_MS) / count), () => {
        if (this.scene.isRunning(node)) this.#send(node)
      })
    }
  }

  #send(node: number): void {
    const { scene } = this
    const roundMs = scene.run.protocol === 'rumor' ? this.model.roundMs : undefined
    scene.spread = new Spread(this.#messages++, node, scene.now, scene.running.length, roundMs)
    this.model.send?.(node, createPayload(scene.spread.id, true))
  }
}

function createModel(scene: Scene): Model | Promise<Model> {
  const model = new MODELS[scene.run.protocol](scene)
  return model instanceof NodeModel ? model.start() : model
}
