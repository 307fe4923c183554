import { setTimeout as sleep } from 'node:timers/promises'
import { randomFloat, randomInt, type Rng, shuffle } from 'hearsay-common'
import type { EmulatedNetwork } from './emulated-network.ts'

/** The client load of a test. */
export interface Load {
  /** Operations per second. */
  readonly rate: number
  readonly seconds: number
  /**
   * The interval in milliseconds at which the network alternates between a random partition and healing. 0 disables
   * partitions.
   */
  readonly partitionEveryMs: number
}

/** Performs one operation on a node. Resolves when it completes, whatever the outcome. */
export type Operation = (node: number) => Promise<void>

/** Runs operations on random nodes at random intervals of 0 to 2/rate seconds. Returns the number of operations. */
export async function applyLoad(
  network: EmulatedNetwork,
  load: Load,
  random: Rng,
  operation: Operation,
): Promise<number> {
  const draw = (): number => random.next()
  const stopPartitions = startPartitions(network, load.partitionEveryMs, draw)
  const running: Promise<void>[] = []
  const startedAt = performance.now()
  const step = (): number => (2000 * randomFloat(draw)) / load.rate
  for (let at = step(); at < 1000 * load.seconds; at += step()) {
    const early = at - (performance.now() - startedAt)
    if (early > 0) await sleep(early)
    running.push(operation(randomInt(draw, network.nodes.length)))
  }
  await Promise.all(running)
  stopPartitions()
  return running.length
}

/** Alternately partitions off a random half and heals. Returns a function that stops and heals. */
function startPartitions(network: EmulatedNetwork, everyMs: number, draw: () => number): () => void {
  if (everyMs === 0) return () => {}
  let isPartitioned = false
  const timer = setInterval(() => {
    isPartitioned = !isPartitioned
    if (isPartitioned) network.partition(randomHalf(network.nodes.length, draw))
    else network.heal()
  }, everyMs)
  return () => {
    clearInterval(timer)
    network.heal()
  }
}

function randomHalf(size: number, draw: () => number): number[] {
  const nodes = Array.from({ length: size }, (_, i) => i)
  shuffle(nodes, draw)
  return nodes.slice(0, Math.ceil(size / 2))
}
