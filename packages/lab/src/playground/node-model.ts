import type { HearsayNode } from 'hearsay'
import { HearsayError } from 'hearsay/core'
import type { Plugin, PluginContext } from 'hearsay/plugin-api'
import { crdt, type CrdtApi, ring, type RingApi, store, type StoreApi } from 'hearsay/plugins'
import { type VirtualNetwork, virtualNetwork, type VirtualNodeOptions } from 'hearsay/testing'
import { type Simulation, SWIM_TAGS } from 'hearsay/unstable'
import { nodeName } from '../layers/membership.ts'
import type { PacketKind } from './frame.ts'
import { MemberViews, type NodeEvent } from './member-views.ts'
import type { PacketContent } from './packets.ts'
import { containsPayload } from './payload.ts'
import type { Model, ModelView, Scene } from './scene.ts'

type Settings = Readonly<Record<'probeIntervalMs' | 'indirectChecks' | 'suspicionMult' | 'phiThreshold', number>> &
  Readonly<Record<'lifeguard' | 'extensions' | 'accrual' | 'strict', boolean>> &
  Readonly<Partial<Record<'partitionGuard' | 'quarantine' | 'stormControl', boolean>>>

/** A node of the playground. Only the `ring` protocol has `ring()`, and only `sale` has `crdt()`. */
export type PlaygroundNode = HearsayNode & CrdtApi & RingApi & StoreApi

const LIFEGUARD = ['localHealth', 'dynamicSuspicion', 'buddySystem', 'nacks']
const EXTENSIONS = [
  'streamPing',
  'eagerGossip',
  'probeSuspectsFirst',
  'refusalEvidence',
  'earlyIndirectProbes',
  'notifySuspects',
  'rollCall',
]
/** How many members a node contacts when it rejoins or sends a false accusation. */
const CONTACTS = 3
const QUORUM_TEXT = 'Every running node has a quorum.'
/** Message types and byte positions that are needed to read a packet's headers. */
const WIRE = { compound: 7, checksum: 12, checksumBytes: 5, signatureAt: 16, receiverBytes: 8 }
const KINDS: Readonly<Record<number, PacketKind>> = {
  0: 'probe',
  1: 'probe',
  2: 'ack',
  11: 'ack',
  3: 'gossip',
  4: 'gossip',
  5: 'gossip',
  8: 'gossip',
}

/** A model of full hearsay nodes that know each other from the start. Subclasses add an application. */
export class NodeModel implements Model {
  readonly sim: Simulation
  readonly roundMs: number
  readonly idleRate: number
  protected readonly scene: Scene
  protected readonly net: VirtualNetwork
  /** Each machine's most recently started node, which may have closed. */
  protected readonly nodes: PlaygroundNode[] = []
  readonly #contexts: PluginContext[] = []
  readonly #settings: Settings
  readonly #views: MemberViews
  readonly #overloaded = new Set<number>()
  readonly #withoutQuorum = new Set<number>()

  constructor(scene: Scene) {
    this.scene = scene
    this.#settings = scene.run.settings as Settings
    this.roundMs = this.#settings.probeIntervalMs
    this.idleRate = 2000 / this.roundMs
    this.net = virtualNetwork({ ...scene.network, seed: scene.run.seed, strict: this.#settings.strict })
    this.sim = scene.sim = this.net.simulation
    this.#views = new MemberViews(scene)
    this.sim.onEvent(({ index }, event) => this.#onEvent(index, event as NodeEvent))
    this.sim.onCrash(({ index }) => {
      this.#overloaded.delete(index)
      this.#withoutQuorum.delete(index)
    })
    this.net.onNode((node, index) => {
      this.nodes[index] = node as PlaygroundNode
      if (this.#settings.partitionGuard === true)
        this.#track(this.#withoutQuorum, index, true, ['waits for its first quorum, like every new node', QUORUM_TEXT])
      this.attach?.(node as PlaygroundNode, index)
    })
  }

  /** Starts the application. Called after the node has started. */
  protected attach?(node: PlaygroundNode, index: number): void

  async start(): Promise<this> {
    await this.net.createCluster(this.scene.run.nodes, (index) => this.#optionsAt(index))
    return this
  }

  advance(untilMs: number, isDone?: () => boolean): Promise<void> {
    return this.net.advance(untilMs - this.sim.now, isDone)
  }

  crash(node: number): void {
    this.net.cutPower(this.nodes[node] as PlaygroundNode)
    this.#views.onCrash(node)
  }

  async restart(node: number): Promise<void> {
    this.#views.onRestart(node)
    const join = this.#contacts(node).map(nodeName)
    await this.net.restart(this.nodes[node] as PlaygroundNode, join.length > 0 ? { join } : {})
  }

  leave(node: number): void {
    this.background(node, (this.nodes[node] as PlaygroundNode).leave())
  }

  /**
   * Makes the node `liar` send a false `dead` message about a random member that is still running. In strict mode,
   * `liar` signs the message as usual.
   */
  accuse(liar: number): void {
    const context = this.#contexts[liar] as PluginContext
    const swim = context.membership.swim.layer
    const victim = swim.find(nodeName(this.scene.randomOther(liar) ?? liar))
    if (victim === undefined || victim.node === swim.node) return
    const accusation = { tag: SWIM_TAGS.dead, incarnation: victim.incarnation, node: victim.node, from: swim.node }
    const peers = this.#contacts(liar).flatMap((node) => swim.find(nodeName(node))?.peer ?? [])
    context.run(() => {
      for (const peer of peers) swim.sendTo(peer, accusation)
    })
  }

  sample(): void {
    this.#views.sample()
  }

  matrix(): Uint8Array {
    return this.#views.matrix()
  }

  /** Classifies a packet. A datagram with several messages gets the kind of its first message. */
  kindOf(content: PacketContent): PacketKind {
    const bytes = bytesOf(content)
    if (containsPayload(bytes)) return 'payload'
    if (content === bytes) return 'control'
    let at = 0
    if (this.#settings.strict)
      at =
        WIRE.signatureAt +
        ((bytes[WIRE.signatureAt - 2] ?? 0) << 8) +
        (bytes[WIRE.signatureAt - 1] ?? 0) +
        WIRE.receiverBytes
    if (bytes[at] === WIRE.checksum) at += WIRE.checksumBytes
    if (bytes[at] === WIRE.compound) at += 2 + 2 * (bytes[at + 1] ?? 0)
    return KINDS[bytes[at] ?? -1] ?? 'control'
  }

  view(observer: number | undefined): ModelView {
    const { partitionGuard, stormControl } = this.#settings
    const swim = this.#contexts[observer ?? -1]?.membership.swim.layer
    const own = swim && [
      { label: 'Incarnation', value: swim.incarnation, unit: '' },
      { label: 'Lifeguard stretches its timeouts', value: swim.health + 1, unit: '×' },
    ]
    return {
      opinions: this.#views.opinions(observer),
      counters: [
        ...this.#views.counters(),
        ...(partitionGuard === true
          ? [{ label: 'Without a quorum', value: this.#withoutQuorum.size, unit: 'nodes' }]
          : []),
        ...(stormControl === true ? [{ label: 'Overloaded', value: this.#overloaded.size, unit: 'nodes' }] : []),
      ],
      details: observer === undefined ? [] : [...this.#views.details(observer), ...(own ?? [])],
      curves: this.#views.curves(),
    }
  }

  /** Logs a task's `HearsayError`, except `ERR_CLOSED`. Any other error ends the run. */
  protected background(node: number, task: Promise<unknown>): void {
    task.catch((error: unknown) => {
      if (!(error instanceof HearsayError)) {
        this.sim.at(this.sim.now, () => {
          throw error
        })
      } else if (error.code !== 'ERR_CLOSED')
        this.scene.log.add('bad', `${nodeName(node)} reports an error: ${error.message}.`)
    })
  }

  #contacts(node: number): number[] {
    return [...new Set(Array.from({ length: CONTACTS }, () => this.scene.randomOther(node) ?? []).flat())]
  }

  #onEvent(node: number, event: NodeEvent): void {
    if (event.type === 'storm') {
      const cause = `is overloaded, mostly by ${event.storm.senders[0]?.name ?? 'its peers'}`
      this.#track(this.#overloaded, node, event.storm.isActive, [cause, 'No node is overloaded any more.'])
    } else if (event.type === 'partition') {
      const lacksQuorum = event.view.quorumStatus !== 'majority'
      this.#track(this.#withoutQuorum, node, lacksQuorum, [
        'finds that it has no quorum (it cannot reach a majority)',
        QUORUM_TEXT,
      ])
    } else this.#views.onEvent(node, event)
  }

  /**
   * Adds `node` to `nodes` if `isIn` is true, and removes it otherwise. Logs the `start` text when the set gets its
   * first node, and the `end` text when the set becomes empty.
   */
  #track(nodes: Set<number>, node: number, isIn: boolean, [start, end]: readonly [string, string]): void {
    if (isIn && nodes.size === 0) this.scene.log.add('warn', `${nodeName(node)} ${start}.`)
    if (isIn) nodes.add(node)
    else if (nodes.delete(node) && nodes.size === 0) this.scene.log.add('ok', end)
  }

  #optionsAt(index: number): VirtualNodeOptions<Plugin[]> {
    const { run, zones } = this.scene
    const { probeIntervalMs, indirectChecks, suspicionMult, lifeguard, extensions, ...features } = this.#settings
    const flags = [
      ...LIFEGUARD.map((key) => [key, lifeguard] as const),
      ...EXTENSIONS.map((key) => [key, extensions] as const),
    ]
    const setup = (context: PluginContext): object => {
      this.#contexts[index] = context
      return {}
    }
    return {
      name: nodeName(index),
      compress: false, // so that packets can be classified
      swim: {
        probeIntervalMs,
        probeTimeoutMs: probeIntervalMs >> 1,
        indirectChecks,
        suspicionMult,
        ...(!extensions && { pauseToleranceMs: 0 }),
        ...Object.fromEntries(flags),
      },
      reputation: features.quarantine ?? true,
      plugins: [
        { name: 'playground', isInternal: true, setup },
        store(),
        ...(run.protocol === 'ring' ? [ring() as Plugin] : []),
        ...(run.protocol === 'sale' ? [crdt() as Plugin] : []),
      ],
      ...(features.stormControl === false && { storm: false }),
      ...(features.accrual && { accrual: { threshold: features.phiThreshold } }),
      ...(features.partitionGuard === true && { partition: { expected: run.nodes, policy: 'read-only-minority' } }),
      ...(run.network.zones > 1 && { region: `zone-${zones[index]}` }),
    }
  }
}

/** Returns the bytes of a packet from a full node. The packet may be a datagram or part of a stream. */
export function bytesOf(content: PacketContent): Uint8Array {
  return content instanceof Uint8Array ? content : (content as { tag: number; bytes: Uint8Array }).bytes
}
