import { randomInt, sampleItems } from '../../packages/hearsay/src/base/rng.ts'
import type { HearsayNode } from '../../packages/hearsay/src/index.ts'
import {
  type VirtualNetwork,
  virtualNetwork,
  type VirtualNodeOptions,
} from '../../packages/hearsay/src/testing/index.ts'
import { Application, TOPICS } from './application.ts'
import { History, type Process } from './history.ts'
import { pick, type Plan, randomStream } from './plan.ts'

/** A deliberate fault in every node, to show that a checker notices it. */
export interface Sabotage {
  readonly options?: VirtualNodeOptions
  /** Changes the node's public API before the application uses it. */
  readonly tamper?: (node: HearsayNode, net: VirtualNetwork) => void
}

const KEY = new Uint8Array(16).fill(7)
const SEED_COUNT = 3
/** The wall clocks at the start of a run, so that no jump takes one back before 1970. */
const START_DATE = Date.UTC(2026, 0, 1)

/** The nodes of a run, and what an operator can do to them. */
export class Cluster {
  readonly net: VirtualNetwork
  readonly history: History = new History()
  readonly #plan: Plan
  readonly #sabotage: Sabotage
  readonly #applications: Application[] = []
  /** The applications that a fault is working on, which other faults leave alone. */
  readonly #reserved = new Set<Application>()
  #names = 0

  constructor(plan: Plan, sabotage: Sabotage) {
    const { seed, latencyMs, mtu } = plan
    this.net = virtualNetwork({ seed, latency: latencyMs, jitterMs: latencyMs / 2, ...(mtu && { mtu }) })
    this.#plan = plan
    this.#sabotage = sabotage
  }

  /** The applications that no fault has ended. */
  get live(): Application[] {
    return this.#applications.filter(({ process }) => process.end === undefined)
  }

  /** The live applications that can run code now. */
  get running(): Application[] {
    return this.live.filter(({ isPaused, node }) => !isPaused && !node.isClosed)
  }

  /** Runs `action` with up to `count` random victims. At least one node is always left alone. */
  async withVictims(
    count: number,
    random: () => number,
    action: (victims: Application[]) => Promise<unknown>,
  ): Promise<boolean> {
    const free = this.running.filter((application) => !this.#reserved.has(application))
    return this.reserving(sampleItems(free, Math.max(0, Math.min(count, free.length - 1)), random), action)
  }

  /** Runs `action` unless there are no victims or another fault has one of them, and returns whether it ran. */
  async reserving(victims: Application[], action: (victims: Application[]) => Promise<unknown>): Promise<boolean> {
    if (victims.length === 0 || victims.some((victim) => this.#reserved.has(victim))) return false
    for (const victim of victims) this.#reserved.add(victim)
    await action(victims)
    for (const victim of victims) this.#reserved.delete(victim)
    return true
  }

  /** Starts a node with a new name on a new machine. */
  add(random: () => number): Promise<Application> {
    return this.#start(random, this.#seeds(random), (options) =>
      this.net.createNode({ ...options, name: this.#name() }),
    )
  }

  /** Starts an ended node again, with its snapshot. After a crash, it sometimes has only that snapshot to go by. */
  restart({ node, process }: Application, random: () => number): Promise<Application> {
    const seeds = process.end?.how === 'crash' && randomInt(random, 3) === 0 ? [] : this.#seeds(random)
    return this.#start(random, seeds, (options) => this.net.restart(node, options), process)
  }

  /** Replaces an ended node with one that has an empty disk. */
  replace({ node }: Application, keep: 'name' | 'address' | 'nothing', random: () => number): Promise<Application> {
    const identity = { name: keep === 'name' ? node.name : this.#name(), keepAddress: keep === 'address' }
    return this.#start(random, this.#seeds(random), (options) => this.net.replace(node, { ...options, ...identity }))
  }

  /** Ends a node. The promise resolves when its process has exited. */
  async stop(application: Application, how: NonNullable<Process['end']>['how']): Promise<void> {
    if (how === 'leave') return application.leave()
    application.process.end = { how, at: this.net.now }
    if (how === 'crash') this.net.crash(application.node)
    else this.net.cutPower(application.node)
  }

  /**
   * Joins groups of nodes that cannot find each other, because no node has a seed or a listed member in the other group.
   * That happens if all of a node's seeds were replaced, and it has reaped the others or never met them.
   */
  joinSeparateGroups(): void {
    const { running } = this
    const reached = new Set(running.slice(0, 1))
    for (const from of reached) for (const to of running) if (knows(from, to) || knows(to, from)) reached.add(to)
    const unreached = running.find((application) => !reached.has(application))
    if (unreached === undefined) return
    unreached.join((running[0] as Application).node.address)
    this.history.roundAt(this.net.now).neededOperator = true
  }

  async #start(
    random: () => number,
    join: readonly string[],
    create: (options: VirtualNodeOptions) => Promise<HearsayNode>,
    predecessor?: Process,
  ): Promise<Application> {
    const { isEncrypted, hasReplicas } = this.#plan
    const options = { join, snapshot: 'snapshot', tags: { version: '0' }, clockOffsetMs: START_DATE }
    const node = await create({ ...options, ...(isEncrypted && { key: KEY }), ...this.#sabotage.options })
    this.#sabotage.tamper?.(node, this.net)
    const application = new Application(this.net, this.history, node, join, predecessor)
    for (const topic of TOPICS) if (randomInt(random, 4) > 0) application.subscribe(topic)
    if (hasReplicas) await application.openReplicas()
    this.#applications.push(application)
    return application
  }

  #seeds(random: () => number): string[] {
    return sampleItems(this.live, pick([1, SEED_COUNT], random), random).map(({ node }) => node.address)
  }

  #name(): string {
    return `n${++this.#names}`
  }
}

/** Starts the nodes of a plan. Each joins some of the earlier ones. */
export async function startCluster(cluster: Cluster, { seed, nodes }: Plan): Promise<void> {
  const random = randomStream(seed, 'start')
  for (let i = 0; i < nodes; i++) await cluster.add(random)
}

function knows(from: Application, { node: { name, address } }: Application): boolean {
  const member = from.node.member(name)
  return from.seeds.includes(address) || (member?.address === address && member.status !== 'left')
}
