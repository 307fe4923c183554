import type { PeerId } from '../../../core/env.ts'
import { type EndpointDelta, type EndpointDigest, type EndpointValue, GONE } from './messages.ts'

/** What is known of one generation of an endpoint: everything up to a version. */
export class Endpoint {
  readonly peer: PeerId
  #generation: number
  #heartbeat = 0
  #version = 0
  readonly #values = new Map<string, EndpointValue>()

  constructor(peer: PeerId, generation: number) {
    this.peer = peer
    this.#generation = generation
  }

  get generation(): number {
    return this.#generation
  }

  get digest(): EndpointDigest {
    return { peer: this.peer, generation: this.#generation, version: this.#version }
  }

  /** Whether it has left or was removed. */
  get isGone(): boolean {
    return this.#heartbeat === GONE
  }

  get values(): readonly EndpointValue[] {
    return [...this.#values.values()]
  }

  get(key: string): Uint8Array | undefined {
    return this.#values.get(key)?.value
  }

  /** What somebody lacks who has everything up to a version. */
  after(base: number): EndpointDelta {
    const values = this.values.filter(({ version }) => version > base)
    return { peer: this.peer, generation: this.#generation, base, heartbeat: this.#heartbeat, values }
  }

  /** Its own process lives. */
  beat(): void {
    this.#heartbeat = ++this.#version
  }

  /** Its own process has a new value. */
  set(key: string, value: Uint8Array): void {
    this.#values.set(key, { key, value, version: ++this.#version })
  }

  /** Goes on as a later generation, with the same values. */
  outlive(generation: number): void {
    this.#generation = generation
  }

  /** It is gone; what it has told is forgotten. */
  bury(): void {
    this.#heartbeat = GONE
    this.#version = GONE
    this.#values.clear()
  }

  /**
   * Takes a delta of the same generation.
   * @returns the values that are new, and whether there was a new heartbeat; undefined if something between is missing
   */
  take(delta: EndpointDelta): { readonly values: readonly EndpointValue[]; readonly hasBeaten: boolean } | undefined {
    if (delta.base > this.#version) return undefined
    const hasBeaten = delta.heartbeat > this.#heartbeat
    if (delta.heartbeat === GONE) this.bury()
    if (this.isGone) return { values: [], hasBeaten }
    const values = delta.values.filter(({ version }) => version > this.#version)
    for (const value of values) this.#values.set(value.key, value)
    this.#heartbeat = Math.max(this.#heartbeat, delta.heartbeat)
    this.#version = Math.max(this.#version, this.#heartbeat, ...values.map(({ version }) => version))
    return { values, hasBeaten }
  }
}
