import { deriveSeed, randomInt, Rng } from 'hearsay-common'
import type { HearsayNode } from '../../../packages/hearsay/src/index.ts'
import { type VirtualNetwork, virtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'
import type { RunOutcome } from '../../support/seed.ts'

/** One step of a rolling restart. */
export interface Replacement {
  /** How many of the oldest nodes are replaced at the same time. */
  readonly count: number
  readonly pauseMs: number
  /** Starts the new nodes before the old ones leave. They then have new names and addresses. */
  readonly isSurge?: boolean
  readonly keepsName?: boolean
  readonly keepsAddress?: boolean
}

/** The outcome of a run. Its faults are the replaced nodes. */
export interface RolloutOutcome extends RunOutcome {
  readonly slowestStartMs: number
  /** 1 if the cluster had to recover from partitions. */
  readonly recoveries: number
}

const PARTITION = { expected: 5, policy: 'read-only-minority' } as const
/** The time to detect a partition: 12 seconds of silence plus up to two periods. */
const DETECTED_AFTER_MS = 14_500
/** How soon a new node must be able to write, even with packet loss. */
const START_TIMEOUT_MS = 5000

/** Five whole nodes that are replaced gracefully, while the write permission of each is watched. */
export class RollingCluster {
  readonly net: VirtualNetwork
  /** The nodes that have not been asked to leave, oldest first. */
  readonly nodes: HearsayNode[] = []
  /** The longest time from a node's start until it could write. */
  slowestStartMs = 0
  readonly #violations = new Set<string>()
  /** The nodes that have not been able to write yet, with their start times. */
  readonly #starting = new Map<HearsayNode, number>()
  /** The slot of each machine, from 0 to 4. A new machine takes the slot of the one that it replaces. */
  readonly #slots = [0, 1, 2, 3, 4]
  /** The side of each slot. */
  #sides = [0, 0, 0, 0, 0]
  /** When the current partition began. Undefined if there never was one. */
  #splitAt: number | undefined
  #replaced = 0

  /** Starts a cluster, and waits until all nodes may write. */
  static async form(seed: number, loss = 0, maxLatencyMs = 2): Promise<RollingCluster> {
    const net = virtualNetwork({ seed, loss, latency: { kind: 'uniform', minMs: 1, maxMs: maxLatencyMs } })
    const cluster = new RollingCluster(net)
    cluster.nodes.push(...(await net.createCluster(PARTITION.expected, { partition: PARTITION })))
    await net.until(() => cluster.nodes.every(mayWrite), 60_000, 100)
    net.setInterval(() => cluster.#watch(), 100)
    return cluster
  }

  private constructor(net: VirtualNetwork) {
    this.net = net
    net.simulation.network.addRule((from, to) => (this.#sideOf(from) === this.#sideOf(to) ? 'pass' : 'drop'))
  }

  /** The outcome so far. */
  get outcome(): RolloutOutcome {
    const { nodes, slowestStartMs, net } = this
    const failure = [...this.#violations].join('; ') || undefined
    return {
      nodes: nodes.length,
      faults: this.#replaced,
      slowestStartMs,
      recoveries: 0,
      traceHash: net.traceHash,
      failure,
    }
  }

  /** Replaces the oldest nodes. Does not wait for the new ones to join. */
  async replace({
    count,
    pauseMs,
    isSurge = false,
    keepsName = false,
    keepsAddress = false,
  }: Replacement): Promise<void> {
    const old = this.nodes.slice(0, count)
    if (isSurge) for (const node of old) await this.#start(node, false, false)
    this.nodes.splice(0, count)
    await this.net.settle(Promise.all(old.map((node) => this.#leave(node))))
    if (!isSurge) for (const node of old) await this.#start(node, keepsName, keepsAddress)
    await this.net.advance(pauseMs)
  }

  /** Replaces the current partition. If all nodes are on one side, the network is whole. */
  split(chooseSide: (slot: number) => number): void {
    this.#splitAt = this.net.now
    this.#sides = this.#sides.map((_, slot) => chooseSide(slot))
  }

  /** Waits until all nodes are voters that may write, and returns the violations of the whole run. */
  async finish(): Promise<string[]> {
    const isAgreed = (node: HearsayNode): boolean =>
      mayWrite(node) && node.partition?.view.members === this.nodes.length
    await this.net.advance(20_000)
    for (let second = 0; second < 120 && !this.nodes.every(isAgreed); second++) await this.net.advance(1000)
    if (!this.nodes.every(isAgreed))
      this.#violations.add(`no recovery: ${JSON.stringify(this.nodes.map(({ partition }) => partition?.view))}`)
    return [...this.#violations]
  }

  async #leave(node: HearsayNode): Promise<void> {
    for (const { message } of (await node.leave()).unconfirmed) {
      if (this.#splitAt === undefined) this.#violations.add(message)
    }
  }

  async #start(old: HearsayNode, keepsName: boolean, keepsAddress: boolean): Promise<void> {
    this.#replaced++
    const name = keepsName ? old.name : `new-${this.#replaced}`
    const options = { name, join: this.nodes.map(({ address }) => address), partition: PARTITION }
    const node = await (keepsAddress ? this.net.restart(old, options) : this.net.createNode(options))
    this.#slots[this.net.indexOf(node)] = this.#slots[this.net.indexOf(old)] as number
    this.#starting.set(node, this.net.now)
    this.nodes.push(node)
  }

  #sideOf(machine: number): number | undefined {
    return this.#sides[this.#slots[machine] as number]
  }

  #watch(): void {
    const { now } = this.net
    if (this.#splitAt !== undefined) {
      const sides = new Set(this.nodes.filter(mayWrite).map((node) => this.#sideOf(this.net.indexOf(node))))
      if (sides.size > 1 && now - this.#splitAt > DETECTED_AFTER_MS)
        this.#violations.add(`two sides write in the partition that began at ${this.#splitAt} ms`)
      return
    }
    for (const node of this.nodes) {
      const startedAt = this.#starting.get(node)
      if (startedAt !== undefined) this.slowestStartMs = Math.max(this.slowestStartMs, now - startedAt)
      if (mayWrite(node)) this.#starting.delete(node)
      else if (startedAt === undefined) this.#violations.add(`${node.name} lost its majority`)
      else if (now - startedAt > START_TIMEOUT_MS) this.#violations.add(`${node.name} was slow to become writable`)
    }
  }
}

/** Runs random replacements on a network without partitions. */
export async function runRollout(seed: number, steps = 15): Promise<RolloutOutcome> {
  const pick = picker(seed)
  const cluster = await RollingCluster.form(seed, pick(0, 0.02, 0.05), pick(2, 20, 100))
  for (let i = 0; i < steps; i++) await cluster.replace(randomReplacement(pick))
  await cluster.finish()
  return cluster.outcome
}

/**
 * Runs random replacements while partitions come and go.
 *
 * With an even seed, all nodes of a side may leave together. That is the same as a crash to the other side, so only safety
 * is checked. Otherwise, each side keeps a node, and the cluster must recover.
 */
export async function runPartitionedRollout(seed: number): Promise<RolloutOutcome> {
  const pick = picker(seed)
  const keepsSides = seed % 2 === 1
  const cluster = await RollingCluster.form(seed, pick(0, 0.05), pick(2, 50))
  const { net } = cluster
  for (let round = 0; round < 3; round++) {
    const delayMs = pick(0, 2, 5, 50, 500, 3000)
    const endsAt = net.now + delayMs + pick(5000, 20_000, 30_000)
    const offset = pick(0, 1, 2, 3, 4)
    const stride = pick(1, 2)
    const chooseSide = (slot: number): number => (keepsSides ? Number((offset + slot * stride) % 5 < 2) : pick(0, 1))
    net.setTimeout(() => cluster.split(chooseSide), delayMs)
    while (net.now < endsAt) await cluster.replace({ ...randomReplacement(pick), ...(keepsSides && { count: 1 }) })
  }
  if (!keepsSides) return cluster.outcome
  cluster.split(() => 0)
  await cluster.finish()
  return { ...cluster.outcome, recoveries: 1 }
}

type Pick = <T>(...choices: readonly T[]) => T

function picker(seed: number): Pick {
  const rng = new Rng(deriveSeed(seed, 0x2011))
  return (...choices) => choices[randomInt(() => rng.next(), choices.length)] as never
}

function randomReplacement(pick: Pick): Replacement {
  const isSurge = pick(false, false, true)
  const keepsName = pick(false, true)
  const keepsAddress = pick(false, true)
  return { count: pick(1, 1, 2), pauseMs: pick(0, 0, 300, 5000), isSurge, keepsName, keepsAddress }
}

function mayWrite({ partition }: HearsayNode): boolean {
  return partition?.mayWrite === true
}
