import type { DeliveredEvent, Message, TopicMessageEvent } from 'hearsay/core'
import type { Envelope, Simulation } from 'hearsay/unstable'
import { LayerCluster, type LayerSimOptions, type MountLayers } from '../layers/layer-cluster.ts'
import type { PacketKind } from './frame.ts'
import type { PacketContent } from './packets.ts'
import type { Scene } from './scene.ts'

/** The fields in which the dissemination protocols carry payloads. */
interface Carrier extends Message {
  readonly payload?: Uint8Array
  readonly rumors?: readonly { readonly payload?: Uint8Array }[]
  readonly publish?: readonly { readonly data: Uint8Array }[]
}

/** Returns the payloads in a message of any dissemination protocol. */
export function payloadsIn({ payload, rumors, publish }: Carrier): Uint8Array[] {
  if (payload !== undefined) return [payload]
  return rumors?.flatMap((rumor) => rumor.payload ?? []) ?? publish?.map(({ data }) => data) ?? []
}

/** The base class for models whose nodes run only protocol layers. */
export class LayerModel<L> {
  readonly sim: Simulation
  protected readonly scene: Scene
  protected readonly cluster: LayerCluster<L>

  constructor(scene: Scene, mount: MountLayers<L>, options: Partial<LayerSimOptions> = {}) {
    const { seed, nodes } = scene.run
    this.scene = scene
    this.cluster = new LayerCluster({ seed, nodes, network: scene.network, ...options }, mount)
    this.sim = scene.sim = this.cluster.sim
    this.sim.onEvent(({ index }, emitted) => {
      const event = emitted as DeliveredEvent | TopicMessageEvent
      if (event.type === 'delivered') scene.deliver(index, event.payload, event.from)
      else if (event.type === 'topic-message') scene.deliver(index, event.data, event.via)
    })
    this.cluster.start()
  }

  advance(untilMs: number, isDone: () => boolean = () => false): void {
    const { sim } = this
    while (!isDone() && sim.runEvents(1, untilMs) === 1) sim.runEvents(Number.POSITIVE_INFINITY, Math.ceil(sim.now))
  }

  crash(node: number): void {
    this.sim.nodes[node]?.crash()
  }

  restart(node: number): void {
    this.sim.nodes[node]?.crash()
    this.sim.nodes[node]?.restart(this.cluster.createLayer)
  }

  kindOf(content: PacketContent): PacketKind {
    return payloadsIn((content as Envelope).message).length > 0 ? 'payload' : 'control'
  }

  protected layersOf(node: number): L {
    return this.cluster.layers[node] as L
  }
}
