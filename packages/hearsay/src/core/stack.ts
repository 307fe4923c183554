import type { Env, PeerId, TimerId } from './env.ts'
import type { Event } from './event.ts'
import type { Layer } from './layer.ts'
import { type Message, PACKET, type Packet } from './message.ts'
import { Routes } from './routes.ts'
import { WrappedEnv } from './wrapped-env.ts'

/**
 * Layers, bottom-up, as one layer. Calls go down through the ports that a layer is given when it is made; facts go up
 * by `emit`; messages and timers find their layer by number.
 */
export class Stack implements Layer {
  readonly #env: Env
  #routes = Routes.none
  /** It gets most messages and timers; in a large simulation a look into the list would be a wait for memory. */
  #bottom: Layer | undefined
  #layers: readonly Layer[] = []
  /** By type of event: the indexes of the layers that hear it. Many are told for each message that arrives. */
  #hearers: Map<string, readonly number[]> | undefined

  constructor(env: Env) {
    this.#env = env
  }

  /**
   * Puts a layer on top.
   * @param tags the messages that belong to it; two layers that claim the same tag are a programming error
   * @param make is given the layer's own environment
   * @returns the layer, so that the next one can be given it as a port
   */
  add<L extends Layer>(tags: Readonly<Record<string, number>>, make: (env: Env) => L): L {
    const index = this.#layers.length
    const layer = make(new LayerEnv(this.#env, index, this))
    this.#routes = this.#routes.with(tags)
    this.#layers = this.#layers.concat(layer) // no longer than it must be
    this.#bottom ??= layer
    this.#hearers = undefined
    return layer
  }

  start(): void {
    for (const layer of this.#layers) layer.start()
  }

  onMessage(from: PeerId, message: Message): void {
    const { tag } = message // of objects of many shapes, hence dear
    if (tag === PACKET) for (const part of (message as Packet).parts) this.onMessage(from, part)
    else this.#layerAt(this.#routes.layerOf(tag))?.onMessage(from, message)
  }

  onTimer(kind: number, key: number): void {
    this.#layerAt(kind >>> 8)?.onTimer(kind & 255, key)
  }

  onEvent(event: Event): void {
    for (const layer of this.#layers) layer.onEvent(event)
  }

  workingSet(): unknown[] {
    const layers = this.#layers.flatMap((layer) => layer.workingSet?.() ?? [layer])
    return this.#routes.height > 1 ? [this, this.#layers, ...layers] : [this, ...layers]
  }

  /** @internal Tells the layers from the index `above` on, and then the runtime. */
  tell(above: number, event: Event): void {
    if (above < this.#routes.height) {
      for (const index of this.#hearersOf(event.type)) if (index >= above) this.#layers[index]?.onEvent(event)
    }
    this.#env.emit(event)
  }

  #layerAt(index: number): Layer | undefined {
    return index === 0 ? this.#bottom : this.#layers[index]
  }

  #hearersOf(type: string): readonly number[] {
    this.#hearers ??= new Map()
    const known = this.#hearers.get(type)
    if (known !== undefined) return known
    const hearers = [...this.#layers.keys()].filter((index) => this.#layers[index]?.hears?.includes(type) ?? true)
    this.#hearers.set(type, hearers)
    return hearers
  }
}

/** What one layer sees of the stack's environment: its own timers, and events that start above it. */
class LayerEnv extends WrappedEnv {
  readonly #index: number
  readonly #stack: Stack

  constructor(outer: Env, index: number, stack: Stack) {
    super(outer)
    this.#index = index
    this.#stack = stack
  }

  override setTimer(delayMs: number, kind: number, key: number): TimerId {
    return super.setTimer(delayMs, (this.#index << 8) | kind, key)
  }

  override emit(event: Event): void {
    this.#stack.tell(this.#index + 1, event)
  }
}
