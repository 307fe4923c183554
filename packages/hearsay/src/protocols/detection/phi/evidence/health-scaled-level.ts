import type { AdaptiveLevel } from '../heartbeats/options.ts'

/**
 * A threshold that is multiplied by 1 + the local health score, just as Lifeguard scales its timeouts (section IV-A).
 * An unhealthy node needs more evidence to suspect others.
 */
export class HealthScaledLevel implements AdaptiveLevel {
  readonly #threshold: number
  readonly #health: () => number

  constructor(threshold: number, health: () => number) {
    this.#threshold = threshold
    this.#health = health
  }

  get value(): number {
    return this.#threshold * (1 + this.#health())
  }

  observe(): void {}

  onFalseAlarm(): void {}
}
