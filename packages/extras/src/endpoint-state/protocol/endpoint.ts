import type { PeerId } from 'hearsay/core'
import { type EndpointDelta, type EndpointDigest, type EndpointValue, GONE } from './messages.ts'

/** One endpoint's state since its last restart. */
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

  /** Whether the endpoint has left or was removed. */
  get isGone(): boolean {
    return this.#heartbeat === GONE
  }

  get values(): readonly EndpointValue[] {
    return [...this.#values.values()]
  }

  get(key: string): Uint8Array | undefined {
    return this.#values.get(key)?.value
  }

  /** Returns a delta with all updates whose version is above `base`. */
  after(base: number): EndpointDelta {
    const values = this.values.filter(({ version }) => version > base)
    return { peer: this.peer, generation: this.#generation, base, heartbeat: this.#heartbeat, values }
  }

  /** Increments the heartbeat of the local endpoint. */
  beat(): void {
    this.#heartbeat = ++this.#version
  }

  /** Sets a value of the local endpoint. */
  set(key: string, value: Uint8Array): void {
    this.#values.set(key, { key, value, version: ++this.#version })
  }

  /** Gives all values new versions above `version`. */
  overtake(version: number): void {
    this.#version = version
    for (const { key, value } of this.values) this.set(key, value)
    this.beat()
  }

  /** Moves to a higher generation and keeps the values. */
  raiseGeneration(generation: number): void {
    this.#generation = generation
  }

  /** Turns the endpoint into a tombstone and drops its values. */
  markGone(): void {
    this.#heartbeat = GONE
    this.#version = GONE
    this.#values.clear()
  }

  /**
   * Applies a delta of the same generation.
   * @returns The new values and whether the heartbeat advanced, or `undefined` if earlier updates are missing or
   *   `maxValues` would be exceeded.
   */
  apply(
    delta: EndpointDelta,
    maxValues: number,
  ): { readonly values: readonly EndpointValue[]; readonly hasNewHeartbeat: boolean } | undefined {
    if (delta.base > this.#version) return undefined
    const hasNewHeartbeat = delta.heartbeat > this.#heartbeat
    if (delta.heartbeat === GONE) this.markGone()
    if (this.isGone) return { values: [], hasNewHeartbeat }
    const values = delta.values.filter(({ version }) => version > this.#version)
    if (this.#values.size + values.filter(({ key }) => !this.#values.has(key)).length > maxValues) return undefined
    for (const value of values) this.#values.set(value.key, value)
    this.#heartbeat = Math.max(this.#heartbeat, delta.heartbeat)
    this.#version = Math.max(this.#version, this.#heartbeat, ...values.map(({ version }) => version))
    return { values, hasNewHeartbeat }
  }
}
