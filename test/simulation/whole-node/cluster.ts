import { randomInt, sampleItems } from 'hearsay-common'
import { MemoryDisk, type VirtualNodeOptions } from '../../../packages/hearsay/src/testing/index.ts'
import type { MapNode } from '../../features/sharded-map/workload.ts'
import { Application, TOPICS } from './application.ts'
import { History, type Process } from './history.ts'
import { type LinkRule, Links } from './links.ts'
import type { MailboxNode } from './mailbox.ts'
import { HORIZON_MS, MINUTE, pick, type Plan, randomStream, uses } from './plan.ts'
import { settingsOf } from './settings.ts'
import { committed, type Holdings } from './state/ledger.ts'
import { OUTAGES, PROMPT_MS, Timeline } from './timeline.ts'
import { networkTunables, stallProcesses } from './tunables.ts'
import { type DataNetwork, dataNetwork, type DataNode } from '../../support/data-node.ts'

/** A deliberate fault in every node, to show that a checker notices it. */
export interface Sabotage {
  readonly options?: VirtualNodeOptions
  /** Changes the node's public API before the application uses it. */
  readonly tamper?: (node: DataNode, net: DataNetwork) => void
  /** Changes the library's code for the length of a run, and returns a function that restores it. */
  readonly patch?: () => () => void
}

/** A bug that a checker must catch, in a run that passes without the bug. */
export interface PlantedBug extends Sabotage {
  readonly checker: string
  readonly plan: Plan
}

/** The cluster that a fault acts on. */
export interface FaultContext {
  readonly cluster: Cluster
  readonly random: () => number
  readonly durationMs: number
  /** Waits for the duration of the fault. */
  readonly wait: () => Promise<void>
  /** Stops the workload until the returned function is called, or the round ends. */
  readonly silence: () => () => void
}

/** Applies a fault and undoes it. Resolves to false if there was no node to apply it to. */
export type Injector = (context: FaultContext) => Promise<boolean>

/** A disk, and the writes that it is known to have had at a time. */
export interface Backup {
  readonly disk: MemoryDisk
  readonly holdings: Holdings
  readonly at: number
}

/** How to start a node. By default, it joins some live nodes, and has the right time. */
export interface StartOptions {
  /** With an empty list, the node is its own only seed. With `'snapshot'`, it has no `join` option. */
  readonly seeds?: readonly Application[] | 'snapshot'
  readonly backup?: Backup
  readonly clockErrorMs?: number
}

/** The ways in which a process can end. */
export const ENDINGS = ['crash', 'power cut', 'leave'] as const

const SEED_FILE = '/seeds'
const SEED_COUNT = 3
/** The most writes that a node makes in the instant before it ends. */
const MAX_LAST_WRITES = 6
/** The wall clocks at the start of a run, so that no jump takes one back before 1970. */
const START_DATE = Date.UTC(2026, 0, 1)

/** The nodes of a run, and what an operator can do to them. */
export class Cluster {
  readonly net: DataNetwork
  readonly links: Links
  readonly history: History
  readonly #plan: Plan
  readonly #sabotage: Sabotage
  readonly #applications: Application[] = []
  /** The applications that a fault is working on, which other faults leave alone. */
  readonly #reserved = new Set<Application>()
  /** The applications that have no `join` option. */
  readonly #seedless = new Set<Application>()
  readonly #lastWrites: () => number
  #names = 0
  /** The number of clocks that are wrong by more than the tombstone horizon. */
  #farClocks = 0

  constructor(plan: Plan, sabotage: Sabotage) {
    const { seed, latencyMs, mtu, isStrict: strict = false, tunables = {} } = plan
    const network = { latency: latencyMs, jitterMs: latencyMs / 2, ...(mtu && { mtu }), ...networkTunables(tunables) }
    this.net = dataNetwork({ seed, strict, checkInvariants: true, ...network })
    this.links = new Links(this.net, () => this.#onChange())
    const isIntact = (a: Process, b: Process): boolean => this.links.isIntact(a.machine, b.machine)
    this.history = new History(plan, new Timeline(() => this.net.now, isIntact))
    stallProcesses(this.net, tunables, seed)
    // With extreme settings and overloaded nodes, a member may look too slow at any time.
    if (plan.workload === 'membership') this.history.timeline.impair('heavy loss')
    this.history.ledger.isStrict = strict
    this.#plan = plan
    this.#sabotage = sabotage
    this.#lastWrites = randomStream(seed, 'last writes')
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
  add(random: () => number, start: StartOptions = {}): Promise<Application> {
    return this.#start(this.#name(), random, start, (options) => this.net.createNode(options))
  }

  /** Starts an ended node again, with its snapshot. After a crash, it sometimes has only that snapshot to go by. */
  restart({ node, process }: Application, random: () => number, start: StartOptions = {}): Promise<Application> {
    const mayLackSeeds = process.end?.how === 'crash' && this.live.some((other) => !this.#seedless.has(other))
    const hasSeeds = !mayLackSeeds || this.live.some((other) => this.#seedless.has(other)) || randomInt(random, 3) > 0
    const at = process.end?.at ?? this.net.now
    const backup = { disk: this.net.disk(node), holdings: committed(process, lastWritableAt(process, at)), at }
    const defaults = { backup, ...(!hasSeeds && { seeds: 'snapshot' as const }) }
    return this.#start(
      node.name,
      random,
      { ...defaults, ...start },
      (options) => this.net.restart(node, options),
      process,
    )
  }

  /** Returns a rule that drops the packets between some machines and the rest. Each new machine gets a random side. */
  divide(side: readonly Application[], random: () => number, isOneWay = false): LinkRule {
    const sides = new Map(this.live.map(({ process }) => [process.machine, false]))
    for (const { process } of side) sides.set(process.machine, true)
    const seed = random()
    const isInside = (machine: number): boolean => {
      if (!sides.has(machine)) sides.set(machine, randomInt(randomStream(seed, String(machine)), 2) === 0)
      return sides.get(machine) as boolean
    }
    return (from, to) => isInside(from) !== isInside(to) && (!isOneWay || isInside(from))
  }

  setPaused(applications: readonly Application[], isPaused: boolean): void {
    for (const application of applications) {
      application.isPaused = isPaused
      if (isPaused) this.net.pause(application.node)
      else this.net.resume(application.node)
    }
    this.#recordPause(applications, isPaused)
  }

  /** Skips some time. To the running nodes, that is much like a pause. */
  async fastForward(ms: number): Promise<void> {
    const { running } = this
    this.#recordPause(running, true)
    await this.net.fastForward(ms)
    this.#recordPause(running, false)
  }

  resetConnections({ node, process }: Application): void {
    this.net.resetConnections(node)
    this.history.timeline.impair('reset', process.machine)()
  }

  /** Copies the disk of a running node. */
  backUp({ node, process }: Application): Backup {
    const at = this.net.now
    return { disk: this.net.disk(node).clone(), holdings: committed(process, lastWritableAt(process, at)), at }
  }

  /** Makes a node's clock wrong. The returned function corrects it, given the node that runs on the machine by then. */
  setClock(victim: Application, errorMs: number): (current: Application) => void {
    const { ledger, processes, skews } = this.history
    const { startedAt } = this.history.roundAt(this.net.now)
    const farClocks = Math.abs(errorMs) >= HORIZON_MS ? 1 : 0
    this.net.jumpClock(victim.node, errorMs)
    if (errorMs > 0) this.#interruptLease(victim.process)
    for (const write of victim.process.holdings.keys())
      if (write.mayExpireAt <= this.net.now + errorMs) victim.process.holdings.delete(write)
    victim.state.clockErrorMs = errorMs
    ledger.hadSkew = true
    const skew = { from: this.net.now, to: Number.POSITIVE_INFINITY }
    if (Math.abs(errorMs) > MINUTE) skews.push(skew)
    this.#farClocks += farClocks
    if (farClocks > 0) for (const process of this.history.live) process.mayQuarantine = true
    return (current) => {
      this.net.jumpClock(current.node, -errorMs)
      if (errorMs < 0) this.#interruptLease(current.process)
      current.state.clockErrorMs = 0
      skew.to = this.net.now
      this.#farClocks -= farClocks
      // A value has expired for good if it did so on this node, while no other node had it.
      const hasAnyEnded = processes.some(({ end }) => end !== undefined && end.at >= startedAt)
      for (const write of ledger.writes) {
        const mayBeOnlyCopy = hasAnyEnded || write.writer === victim.process
        if (mayBeOnlyCopy && write.mayExpireAt <= this.net.now + errorMs) write.mayExpireAt = 0
      }
    }
  }

  /** Replaces an ended node with one that has an empty disk. */
  replace({ node }: Application, keep: 'name' | 'address' | 'nothing', random: () => number): Promise<Application> {
    const name = keep === 'name' ? node.name : this.#name()
    return this.#start(name, random, {}, (options) =>
      this.net.replace(node, { ...options, keepAddress: keep === 'address' }),
    )
  }

  /** Ends a node. The promise resolves when its process has exited. */
  async stop(application: Application, how: NonNullable<Process['end']>['how']): Promise<void> {
    const { ledger } = this.history
    for (const { node, state } of this.live) if (!node.isClosed) state.inspect()
    const random = this.#lastWrites
    if (this.#plan.map !== undefined) {
      // The end falls into the other members' operations.
      for (const { sharding } of [...this.running, ...this.running]) sharding.act(random)
      await this.net.sleep((this.#plan.latencyMs * randomInt(random, 100)) / 10)
      if (application.process.end !== undefined) return // it was killed first
    }
    for (let left = randomInt(random, MAX_LAST_WRITES + 1); left > 0; left--) {
      application.state.act(random)
      application.sharding.act(random)
    }
    ledger.end(application.process)
    if (how !== 'leave') return this.kill(application, how)
    const leaving = application.leave()
    this.#onEnd()
    this.#onChange()
    await leaving
    this.history.timeline.exit(application.process)
    this.#onChange()
  }

  /** Ends a node at once, also if it is leaving. */
  kill({ node, process, sharding }: Application, how: 'crash' | 'power cut'): void {
    sharding.record({ type: 'killed' })
    process.end = { how, at: process.end?.at ?? this.net.now }
    if (how === 'crash') this.net.crash(node)
    else this.net.cutPower(node)
    this.history.ledger.excuseUnshared()
    this.history.timeline.exit(process)
    this.#onEnd()
    this.#onChange()
  }

  /**
   * Updates the seed files, as an orchestrator updates DNS records, whatever the state of the cluster. It removes the
   * processes that have ended. It adds those without seeds, and the oldest one if none would remain.
   */
  updateSeeds(): void {
    const { live } = this
    const seedless = live.filter((each) => this.#seedless.has(each)).map(({ process }) => process)
    for (const application of live) {
      if (this.#seedless.has(application)) continue
      const kept = application.process.seeds.filter((seed) => seed.end === undefined && !seedless.includes(seed))
      const oldest = (live.find((each) => !this.#seedless.has(each)) as Application).process
      application.process.seeds = [
        ...(kept.length > 0 || oldest === application.process ? kept : [oldest]),
        ...seedless,
      ]
      writeSeeds(this.net.disk(application.node), application.node.name, application.process.seeds)
    }
  }

  /** Follows a finding that says to call `takeOver()`, `bootstrap()` or `remove()`, as an operator would who knows that machines are gone. */
  followAdvice(): void {
    const { startedAt } = this.history.roundAt(this.net.now)
    if (this.#plan.hasQuorum !== true || !this.history.processes.some((one) => this.#isMissing(one, startedAt))) return
    const advises = (call: string): Application | undefined =>
      this.running.find(({ node }) => node.findings().some(({ advice }) => advice.includes(call)))
    const survivor = advises('quorum.takeOver()')?.node as MapNode | undefined
    if (survivor === undefined) advises('node.bootstrap()')?.node.bootstrap()
    else survivor.quorum.takeOver().catch(() => {})
    for (const { node } of this.running) {
      const finding = node.findings().find(({ code, advice }) => code === 'ERR_UNAVAILABLE' && advice.includes('prune'))
      for (const name of finding?.message.split(': ').at(-1)?.split(', ') ?? [])
        node.remove(name, { prune: true }).catch(() => {})
    }
  }

  /** Returns whether a process has ended since some time, and may not have handed its vote over. */
  #isMissing(process: Process, since: number): boolean {
    const { end } = process
    if (end === undefined || end.at < since) return false
    return end.how !== 'leave' || this.history.timeline.around(process, end.at, this.net.now, OUTAGES).length > 0
  }

  #recordPause(applications: readonly Application[], isPaused: boolean): void {
    for (const { sharding } of applications) sharding.setPaused(isPaused)
    this.history.timeline.setPaused(
      applications.map(({ process }) => process),
      isPaused,
    )
    this.#onChange()
  }

  #onEnd(): void {
    if (!this.history.live.some(({ syncedAt }) => syncedAt !== undefined)) this.history.lostAllAt = this.net.now
  }

  /** Notes the processes that reach no more than half of the members. Those that started in this round may not vote yet. */
  #onChange(): void {
    const { timeline, processes, live, minorities, rounds } = this.history
    timeline.update()
    const round = rounds.at(-1)
    if (this.#plan.hasQuorum !== true || round === undefined) return
    const missing = processes.filter((process) => this.#isMissing(process, round.startedAt))
    for (const process of processes.filter(
      ({ end, leave }) => (end?.how ?? 'leave') === 'leave' && leave === undefined,
    )) {
      const reached = live.filter((other) => timeline.isConnected(process, other))
      const voters = reached.filter(({ settledAt }) => settledAt !== undefined)
      const lost = missing.length + live.length - reached.length
      if (lost > 0 && lost >= voters.length) minorities.push({ process, from: this.net.now })
      const relayed = reached.filter(({ machine }) => !this.links.isIntact(process.machine, machine)).length
      const isFindingRelay = timeline
        .around(process, this.net.now, this.net.now, ['broken link'])
        .some(({ from }) => from + PROMPT_MS > this.net.now)
      if (isFindingRelay && lost + relayed >= voters.length - relayed) this.#interruptLease(process)
    }
  }

  #interruptLease(process: Process): void {
    const from = this.net.now
    if (this.#plan.hasQuorum === true) this.history.minorities.push({ process, from, to: from + 2 * PROMPT_MS })
  }

  async #start(
    name: string,
    random: () => number,
    {
      seeds: given = sampleItems(this.live, pick([1, SEED_COUNT], random), random),
      backup,
      clockErrorMs = 0,
    }: StartOptions,
    create: (options: VirtualNodeOptions) => Promise<DataNode>,
    predecessor?: Process,
  ): Promise<Application> {
    const plan = this.#plan
    const seeds = given === 'snapshot' ? [] : given.map(({ process }) => process)
    const disk = backup?.disk ?? new MemoryDisk(() => START_DATE + this.net.now)
    writeSeeds(disk, name, seeds)
    const node = await create({
      name,
      join: given === 'snapshot' ? [] : `file:${SEED_FILE}`,
      snapshot: 'snapshot',
      tags: { version: '0' },
      clockOffsetMs: START_DATE + clockErrorMs,
      disk,
      ...settingsOf(plan, random),
      ...this.#sabotage.options,
    })
    this.#sabotage.tamper?.(node, this.net)
    const application = new Application(this.net, this.history, node, seeds, predecessor)
    const { process, state } = application
    if (given === 'snapshot') this.#seedless.add(application)
    for (const [write, since] of backup?.holdings ?? []) process.holdings.set(write, since)
    process.mayQuarantine = this.#farClocks > 0 || this.net.now - (backup?.at ?? this.net.now) >= HORIZON_MS
    state.clockErrorMs = clockErrorMs
    if (uses(plan, 'sharding')) application.sharding.open(plan)
    if (uses(plan, 'messages')) for (const topic of TOPICS) if (randomInt(random, 4) > 0) application.subscribe(topic)
    await state.open(plan)
    if (uses(plan, 'mailbox')) await application.mailbox.open(node as MailboxNode, plan)
    this.#applications.push(application)
    this.#onChange()
    return application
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

/** Returns the time up to which a process could write to its disk, unless it has had a minute to catch up since. */
function lastWritableAt({ diskFaults }: Process, at: number): number {
  return diskFaults.find(({ to }) => to + MINUTE > at)?.from ?? at
}

/** A node without other seeds is its own seed, and starts a cluster. */
function writeSeeds(disk: MemoryDisk, name: string, seeds: readonly Process[]): void {
  disk.writeFile(SEED_FILE, seeds.map(({ address }) => address).join('\n') || name)
}
