import { deriveSeed, randomInt, Rng } from 'hearsay-common'
import {
  GossipSub,
  type GossipSubConfig,
  PUBSUB_PROTOCOL,
  topicScoreOptions,
  unsignedPolicy,
} from 'hearsay-extras/unstable'
import type { NeighborEvent, PeerId } from 'hearsay/core'
import { PersistentConnections, TOPIC } from '../experiments/gossipsub/topic-net.ts'
import { type Graph, randomGraph, staticSampler } from '../layers/random-graph.ts'
import { OPINIONS } from './frame.ts'
import { OverlayModel, WithholdingEnv } from './overlay-model.ts'
import { verdictOn } from './payload.ts'
import type { Edge, Model, ModelView, Scene } from './scene.ts'

type Settings = { readonly degree: number; readonly scoring: boolean }

/**
 * The topic's peer score settings. Only invalid messages affect a score. The playground has too little traffic to score
 * peers by their deliveries.
 */
const SCORES = topicScoreOptions({
  timeInMeshWeight: 0,
  firstDeliveriesWeight: 0,
  meshDeliveriesWeight: 0,
  meshFailureWeight: 0,
  invalidWeight: -10,
  invalidDecay: 0.95,
})

/** GossipSub on a fixed random graph with about twice as many links as the mesh needs. */
export class GossipSubModel extends OverlayModel<GossipSub> implements Model {
  readonly #graph: Graph

  constructor(scene: Scene) {
    const { seed, nodes, settings } = scene.run
    const { degree: d, scoring } = settings as Settings
    const rng = new Rng(deriveSeed(seed, 1))
    const graph = randomGraph({ int: (bound) => randomInt(() => rng.next(), bound) }, nodes, d)
    const config: GossipSubConfig = {
      options: { d, dLow: Math.ceil((2 * d) / 3), dHigh: 2 * d, dScore: d >> 1, dOut: 0, dLazy: d },
      modes: { floodPublish: false },
      sources: { topicScoreOf: () => (scoring ? SCORES : undefined) },
      validate: ({ data = new Uint8Array(0) }) => verdictOn(data),
    }
    super(scene, d, (stack, { self }) =>
      stack.mount(PUBSUB_PROTOCOL, (env) => {
        const policy = unsignedPolicy(Uint8Array.of(self >> 8, self))
        const own = new WithholdingEnv(new PersistentConnections(env), scene)
        const layer = new GossipSub(own, staticSampler(graph, self), { ...config, policy })
        layer.subscribe(TOPIC)
        return layer
      }),
    )
    this.#graph = graph
  }

  override crash(node: number): void {
    super.crash(node)
    this.#announce(node, false)
  }

  override restart(node: number): void {
    super.restart(node)
    this.#announce(node, true)
  }

  /** Returns the data to display. A peer with a negative score is shown as quarantined. */
  override view(observer: number | undefined): ModelView {
    const opinions = new Uint8Array(this.#graph.length)
    for (const node of observer === undefined ? this.scene.running : [observer]) {
      for (const peer of this.#graph[node] ?? []) {
        if (this.layersOf(node).scoreOf(peer) < 0) opinions[peer] = OPINIONS.indexOf('quarantined')
      }
    }
    return { ...super.view(observer), opinions }
  }

  protected publish(layer: GossipSub, payload: Uint8Array): void {
    layer.publish(TOPIC, payload)
  }

  protected linksOf(node: number): Edge[] {
    const layer = this.layersOf(node)
    const mesh = layer.meshOf(TOPIC)
    return layer.peersOf(TOPIC).map((peer) => [node, peer, mesh.includes(peer) ? 'eager' : 'lazy'])
  }

  #announce(node: number, isUp: boolean): void {
    const event: NeighborEvent = { type: 'neighbor', peer: node as PeerId, isUp }
    this.notify(node, this.#graph[node] ?? [], event)
  }
}
