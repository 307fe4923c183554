import { describe, expect, it } from 'vitest'
import { Rejoiner } from './rejoiner.ts'

/** A rejoiner on a fake clock, for a node that is already in a cluster. */
class Harness {
  now = 0
  readonly joinedAt: number[] = []
  readonly rejoiner: Rejoiner
  #timers: { readonly dueAt: number; readonly action: () => void }[] = []

  constructor() {
    const target = {
      isAlone: () => false,
      joinSeeds: () => {
        this.joinedAt.push(this.now)
        return Promise.resolve()
      },
      schedule: (delayMs: number, action: () => void) => {
        const timer = { dueAt: this.now + delayMs, action }
        this.#timers.push(timer)
        return () => {
          this.#timers = this.#timers.filter((other) => other !== timer)
        }
      },
      jitter: () => 0.5,
    }
    this.rejoiner = new Rejoiner(target)
  }

  async advance(ms: number): Promise<void> {
    for (const until = this.now + ms; this.now < until; this.now += 100) {
      for (const timer of this.#timers.filter(({ dueAt }) => dueAt <= this.now)) {
        this.#timers = this.#timers.filter((other) => other !== timer)
        timer.action()
      }
      await new Promise((resolve) => setImmediate(resolve))
    }
  }
}

describe('Rejoiner', () => {
  it('backs off until it checks its seeds every 30 seconds', async () => {
    const harness = new Harness()
    harness.rejoiner.start()
    await harness.advance(95_000)
    expect(harness.joinedAt).toEqual([0, 500, 1500, 3500, 7500, 15_500, 31_500, 61_500, 91_500])
    harness.rejoiner.stop()
    await harness.advance(60_000)
    expect(harness.joinedAt).toHaveLength(9)
  })

  it('retries after 5 seconds even if retrySoon() is called repeatedly', async () => {
    const harness = new Harness()
    harness.rejoiner.start()
    await harness.advance(1000)
    for (let i = 0; i < 6; i++) {
      harness.rejoiner.retrySoon()
      await harness.advance(1000)
    }
    expect(harness.joinedAt).toEqual([0, 500, 6000, 6500])
  })
})
