import { deriveSeed, randomInt, Rng } from 'hearsay-common'
import type { HearsayNode } from '../../../packages/hearsay/src/index.ts'
import { type VirtualNetwork, virtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'
import type { RunOutcome } from '../../support/seed.ts'

/** The outcome of one seed. */
export interface PartitionOutcome extends RunOutcome {
  /** The seconds during which a majority was partitioned from other nodes. */
  readonly splitS: number
  /** The seconds during which no side had a majority. */
  readonly leaderlessS: number
  /** The seconds from the end of the faults until all nodes could write again. */
  readonly healedAfterS: number
}

const FORMATION_TIMEOUT_MS = 120_000
const HEAL_TIMEOUT_MS = 180_000
/** The time to detect a partition: 12 seconds of silence plus up to two periods. */
const DETECTED_AFTER_MS = 14_500
const STEP_MS = 1000

/**
 * Partitions a cluster repeatedly while nodes crash and restart. There must never be two majorities. With an even seed,
 * the nodes have data directories.
 */
export async function runPartitionSeed(seed: number): Promise<PartitionOutcome> {
  const rng = new Rng(deriveSeed(seed, 0x9a47))
  const random = (): number => rng.next()
  const size = 3 + randomInt(random, 8)
  const net = virtualNetwork({
    seed,
    loss: randomInt(random, 3) / 20,
    latency: { kind: 'uniform', minMs: 1, maxMs: 50 },
  })
  const partition = { expected: size, policy: 'read-only-minority' } as const
  const nodes = await net.createCluster(size, { partition, dataDir: seed % 2 === 0 ? '/data' : undefined })
  const hasFormed = await reaches(net, () => isAgreed(net, size), FORMATION_TIMEOUT_MS)
  const parts = new PartitionSchedule(net, nodes, random)
  const partitions = 3 + randomInt(random, 6)
  // Every second partition ends at about the time at which the voters change.
  for (let i = 0; i < partitions; i++)
    await parts.partitionFor(STEP_MS * (16 + randomInt(random, i % 2 === 0 ? 10 : 40)))
  await parts.end()
  const healedAt = net.now
  const isHealed = await reaches(net, () => isAgreed(net, size), HEAL_TIMEOUT_MS)
  const views = JSON.stringify(net.nodes.map((node) => node.partition?.view))
  const notHealed = isHealed ? undefined : `no recovery: ${views}`
  return {
    nodes: size,
    faults: partitions + parts.restarts,
    splitS: parts.splitS,
    leaderlessS: parts.leaderlessS,
    healedAfterS: (net.now - healedAt) / 1000,
    traceHash: net.traceHash,
    failure: hasFormed ? (parts.violation ?? notHealed) : 'the cluster has not formed',
  }
}

async function reaches(net: VirtualNetwork, isMet: () => boolean, timeoutMs: number): Promise<boolean> {
  for (let elapsed = 0; elapsed < timeoutMs && !isMet(); elapsed += STEP_MS) await net.advance(STEP_MS)
  return isMet()
}

function isAgreed(net: VirtualNetwork, size: number): boolean {
  return net.nodes.every(
    ({ partition }) => partition?.mayWrite && partition.view.members === size && partition.view.missing.length === 0,
  )
}

/** Applies a series of random partitions and checks which nodes may write. */
class PartitionSchedule {
  splitS = 0
  leaderlessS = 0
  restarts = 0
  violation: string | undefined
  readonly #net: VirtualNetwork
  /** The latest node of each machine. */
  readonly #nodes: HearsayNode[]
  readonly #random: () => number
  /** The side of each machine. */
  #parts: number[] = []

  constructor(net: VirtualNetwork, nodes: HearsayNode[], random: () => number) {
    this.#net = net
    this.#nodes = nodes
    this.#random = random
  }

  /** Replaces the current partition with a new one and runs for `ms`. */
  async partitionFor(ms: number): Promise<void> {
    const net = this.#net
    net.heal()
    await this.#restartCrashed(() => randomInt(this.#random, 2) === 0)
    this.#parts = this.#nodes.map(() => randomInt(this.#random, 3) >> 1) // about a third of the nodes are split off
    const side = (part: number): HearsayNode[] => this.#nodes.filter((_, i) => this.#parts[i] === part)
    if (new Set(this.#parts).size > 1) net.partition(side(0), side(1))
    const crashAt = STEP_MS * randomInt(this.#random, (2 * ms) / STEP_MS) // within the partition half of the time
    for (let elapsed = 0; elapsed < ms; elapsed += STEP_MS) {
      if (elapsed === crashAt) this.#crash()
      await net.advance(STEP_MS)
      if (elapsed >= DETECTED_AFTER_MS) this.#watch()
    }
  }

  /** Heals the network and restarts all crashed nodes. */
  async end(): Promise<void> {
    this.#net.heal()
    await this.#restartCrashed(() => true)
  }

  /** Kills some processes, or cuts the power of their machines. */
  #crash(): void {
    const net = this.#net
    for (let i = 0; i <= randomInt(this.#random, 3); i++) {
      const node = this.#nodes[randomInt(this.#random, this.#nodes.length)] as HearsayNode
      const fault = randomInt(this.#random, 2) === 0 ? 'crash' : 'cutPower'
      if (net.nodes.includes(node)) net[fault](node)
    }
  }

  async #restartCrashed(isSelected: () => boolean): Promise<void> {
    for (const [i, node] of this.#nodes.entries()) {
      if (this.#net.nodes.includes(node) || !isSelected()) continue
      this.#nodes[i] = await this.#net.restart(node)
      this.restarts++
    }
  }

  #watch(): void {
    const net = this.#net
    const writers = net.nodes.filter(({ partition }) => partition?.mayWrite)
    const parts = new Set(writers.map((node) => this.#parts[net.indexOf(node)]))
    if (parts.size === 0) this.leaderlessS++
    else if (new Set(this.#parts).size > 1) this.splitS++
    if (parts.size > 1) this.violation ??= `two sides write at ${net.now} ms: ${this.#parts.join('')}`
  }
}
