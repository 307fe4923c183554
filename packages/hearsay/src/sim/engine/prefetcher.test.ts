import { describe, expect, it } from 'vitest'
import type { Env } from '../../core/env.ts'
import type { Layer } from '../../core/layer.ts'
import { Stack } from '../../core/stack.ts'
import { Simulation } from './simulation.ts'

class WatchedMap extends Map {
  reads = 0

  override get size(): number {
    return ++this.reads
  }
}

/** Sets one random timer within 20 ms and records whether its state was prefetched before the timer fired. */
class Sleeper implements Layer {
  readonly state = new WatchedMap()
  readInTime = false
  readonly #env: Env

  constructor(env: Env) {
    this.#env = env
  }

  start(): void {
    this.#env.setTimer(10 + (this.#env.random() % 10), 0, 0)
  }

  onMessage(): void {}

  onTimer(): void {
    this.readInTime = this.state.reads > 0
  }

  onEvent(): void {}

  workingSet(): unknown[] {
    return [this, this.state]
  }
}

/** Fires all timers, and returns the layers and the trace hash. */
function run(nodes: number, make: (env: Env) => Sleeper = (env) => new Sleeper(env)): [Sleeper[], string] {
  const sim = new Simulation({ seed: 3 })
  const layers: Sleeper[] = []
  for (let i = 0; i < nodes; i++) {
    sim.addNode((env) => {
      const stack = new Stack(env)
      layers.push(stack.add({}, make))
      return stack
    })
  }
  sim.run(20)
  return [layers, sim.traceHash]
}

describe('Prefetcher', () => {
  it('prefetches node state in a large simulation', () => {
    const [layers] = run(6000)
    const inTime = layers.filter(({ readInTime }) => readInTime)
    expect(inTime.length).toBeGreaterThan(5500)
  })

  it('does nothing in a small simulation', () => {
    const [layers] = run(1000)
    expect(layers.filter(({ state }) => state.reads > 0)).toEqual([])
  })

  it('does not change the run', () => {
    const blind = (env: Env): Sleeper => Object.assign(new Sleeper(env), { workingSet: undefined })
    expect(run(6000, blind)[1]).toBe(run(6000)[1])
  })
})
