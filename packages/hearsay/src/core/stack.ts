import type { Env, PeerId, TimerId } from './env.ts'
import type { LayerEvent } from './event.ts'
import type { Layer } from './layer.ts'
import { type Message, PACKET, type Packet } from './message.ts'
import { Routes } from './routes.ts'
import { WrappedEnv } from './wrapped-env.ts'

/**
 * Combines layers, ordered from the bottom up, into a single layer.
 *
 * Calls go down through the ports passed to each layer's constructor, and events go up through `emit`. Messages are
 * routed by tag and timers by kind.
 *
 * @example
 * const stack = new Stack(env)
 * const swim = stack.add(SWIM_TAGS, (own) => new Swim(own, swimOptions(), { node: 'web-1' }))
 * stack.add(RUMOR_TAGS, (own) => new Rumor(own, new UniformSampler(swim)))
 */
export class Stack implements Layer {
  readonly #env: Env
  #routes = Routes.none
  /**
   * The bottom layer receives most messages and timers. Keeping it in a field saves a cache miss in large simulations.
   */
  #bottom: Layer | undefined
  #layers: readonly Layer[] = []
  /** The indexes of the layers that listen to each event type. Cached because one message can cause many events. */
  #listeners: Map<string, readonly number[]> | undefined

  constructor(env: Env) {
    this.#env = env
  }

  /**
   * Adds a layer on top of the stack.
   * @param tags - The message tags that the layer owns. Two layers claiming the same tag is a programming error.
   * @param create - Creates the layer, given its own environment.
   * @returns The layer, so that it can be passed to the next layer as a port.
   */
  add<L extends Layer>(tags: Readonly<Record<string, number>>, create: (env: Env) => L): L {
    const index = this.#layers.length
    const layer = create(new LayerEnv(this.#env, index, this))
    this.#routes = this.#routes.with(tags)
    this.#layers = this.#layers.concat(layer) // concat allocates no spare capacity, unlike push
    this.#bottom ??= layer
    this.#listeners = undefined
    return layer
  }

  start(): void {
    for (const layer of this.#layers) layer.start()
  }

  onMessage(from: PeerId, message: Message): void {
    const { tag } = message // read once: the access is megamorphic and therefore slow
    if (tag === PACKET) for (const part of (message as Packet).parts) this.onMessage(from, part)
    else this.#layerAt(this.#routes.layerOf(tag))?.onMessage(from, message)
  }

  onTimer(kind: number, key: number): void {
    this.#layerAt(kind >>> 8)?.onTimer(kind & 255, key)
  }

  onEvent(event: LayerEvent): void {
    for (const layer of this.#layers) layer.onEvent(event)
  }

  workingSet(): unknown[] {
    const layers = this.#layers.flatMap((layer) => layer.workingSet?.() ?? [layer])
    return this.#routes.layerCount > 1 ? [this, this.#layers, ...layers] : [this, ...layers]
  }

  /** @internal Delivers an event to the layers from index `above` upward, and then to the runtime. */
  dispatch(above: number, event: LayerEvent): void {
    if (above < this.#routes.layerCount) {
      for (const index of this.#listenersFor(event.type)) if (index >= above) this.#layers[index]?.onEvent(event)
    }
    this.#env.emit(event)
  }

  #layerAt(index: number): Layer | undefined {
    return index === 0 ? this.#bottom : this.#layers[index]
  }

  #listenersFor(type: string): readonly number[] {
    this.#listeners ??= new Map()
    const known = this.#listeners.get(type)
    if (known !== undefined) return known
    const listeners = [...this.#layers.keys()].filter(
      (index) => this.#layers[index]?.eventTypes?.includes(type) ?? true,
    )
    this.#listeners.set(type, listeners)
    return listeners
  }
}

/**
 * One layer's view of the stack's environment. Timers are scoped to the layer, and its events go to the layers above
 * it.
 */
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

  override emit(event: LayerEvent): void {
    this.#stack.dispatch(this.#index + 1, event)
  }
}
