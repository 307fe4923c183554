import type { TopicScoreOptions } from './score-options.ts'

/** One peer's score in one topic: P1 to P4 of gossipsub v1.1. */
export class TopicScore {
  readonly #options: TopicScoreOptions
  /** When the peer joined the mesh, or `undefined` if it is not in the mesh. */
  #graftedAt: number | undefined
  #meshMs = 0
  #isActive = false
  #firstDeliveries = 0
  #meshDeliveries = 0
  #meshFailures = 0
  #invalid = 0

  constructor(options: TopicScoreOptions) {
    this.#options = options
  }

  get meshDeliveriesWindowMs(): number {
    return this.#options.meshDeliveriesWindowMs
  }

  graft(now: number): void {
    this.#graftedAt = now
    this.#meshMs = 0
    this.#isActive = false
  }

  /**
   * Records that the peer left the mesh. If the peer delivered too few messages, it gets a penalty that persists after
   * it leaves (P3b).
   */
  prune(): void {
    if (this.#graftedAt === undefined) return
    const deficit = this.#deficit()
    this.#meshFailures += deficit * deficit
    this.#graftedAt = undefined
  }

  deliverFirst(): void {
    this.#firstDeliveries = Math.min(this.#options.firstDeliveriesCap, this.#firstDeliveries + 1)
    this.deliver()
  }

  /** Records that the peer delivered a message first, or shortly after the first delivery. */
  deliver(): void {
    if (this.#graftedAt === undefined) return
    this.#meshDeliveries = Math.min(this.#options.meshDeliveriesCap, this.#meshDeliveries + 1)
  }

  deliverInvalid(): void {
    this.#invalid++
  }

  /** Clears the positive part of a departed peer's score. */
  clearRewards(): void {
    this.prune()
    this.#firstDeliveries = 0
  }

  decay(now: number, toZero: number): void {
    const options = this.#options
    this.#firstDeliveries = decayed(this.#firstDeliveries, options.firstDeliveriesDecay, toZero)
    this.#meshDeliveries = decayed(this.#meshDeliveries, options.meshDeliveriesDecay, toZero)
    this.#meshFailures = decayed(this.#meshFailures, options.meshFailureDecay, toZero)
    this.#invalid = decayed(this.#invalid, options.invalidDecay, toZero)
    if (this.#graftedAt === undefined) return
    this.#meshMs = now - this.#graftedAt
    this.#isActive ||= this.#meshMs > options.meshDeliveriesActivationMs
  }

  /** Whether the entry holds no state and can be removed. */
  get isEmpty(): boolean {
    return (
      this.#graftedAt === undefined &&
      this.#firstDeliveries === 0 &&
      this.#meshDeliveries === 0 &&
      this.#meshFailures === 0 &&
      this.#invalid === 0
    )
  }

  get value(): number {
    const options = this.#options
    const deficit = this.#deficit()
    return (
      options.topicWeight *
      (this.#timeInMesh() +
        options.firstDeliveriesWeight * this.#firstDeliveries +
        options.meshDeliveriesWeight * deficit * deficit +
        options.meshFailureWeight * this.#meshFailures +
        options.invalidWeight * this.#invalid * this.#invalid)
    )
  }

  #timeInMesh(): number {
    if (this.#graftedAt === undefined) return 0
    const { timeInMeshWeight, timeInMeshQuantumMs, timeInMeshCap } = this.#options
    return timeInMeshWeight * Math.min(timeInMeshCap, this.#meshMs / timeInMeshQuantumMs)
  }

  #deficit(): number {
    if (!this.#isActive || this.#graftedAt === undefined) return 0
    return Math.max(0, this.#options.meshDeliveriesThreshold - this.#meshDeliveries)
  }
}

/** Multiplies `value` by a decay factor. A result below `toZero` becomes 0. */
export function decayed(value: number, factor: number, toZero: number): number {
  const result = value * factor
  return result < toZero ? 0 : result
}
