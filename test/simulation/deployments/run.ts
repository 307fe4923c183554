import { randomInt, sampleItems } from 'hearsay-common'
import { SHARDING_CHECKERS } from '../../features/ring/checkers.ts'
import type { Disturbance } from '../../features/ring/history.ts'
import { mapViolations } from '../../features/sharded-map/checker.ts'
import { type Fault, MapHistory } from '../../features/sharded-map/history.ts'
import { entriesOf } from '../../support/history-file.ts'
import type { RunOutcome } from '../../support/seed.ts'
import { HOUR, MINUTE, pick, randomStream, SECOND } from '../whole-node/plan.ts'
import { type Application, CONCURRENT_MS, type History } from './application.ts'
import type { Layout, Step } from './layout.ts'
import { Orchestrator, RAISED_TOLERANCE_MS, type Slot } from './orchestrator.ts'

/** The result of a run. */
export interface Outcome extends RunOutcome {
  readonly layout: Layout
  /** The steps that the cluster was large enough for. */
  readonly applied: readonly Step[]
  readonly writes: number
  readonly ringAnswers: number
  readonly singletonRuns: number
  readonly cacheReads: number
  readonly mapOperations: number
  readonly startsWithoutAMachine: number
}

const MAX_SIZE = 6
/** The time between two requests. They slow down during a long wait, which keeps the run cheap. */
const REQUEST_MS = { busy: 250, waiting: 3 * SECOND }
const OUTAGES_MS = [0, 3 * SECOND, 20 * SECOND, 90 * SECOND]
const PAUSES_MS = [2500, RAISED_TOLERANCE_MS - 100]
/** How long after a crash the members may still send requests to the dead process. */
const DETECTION_MS = 15 * SECOND
/** The time that an operator needs to read a finding. */
const OPERATOR_MS = 5 * SECOND
const SLACK_MS = 50

/** Runs a layout and judges its history. The same layout always gives the same outcome. */
export async function runLayout(layout: Layout): Promise<Outcome> {
  const run = new Run(layout)
  await run.play()
  return run.outcome()
}

function advises({ application }: Slot, words: string): boolean {
  return application?.node.findings().some(({ advice }) => advice.includes(words)) === true
}

class Run {
  readonly #layout: Layout
  readonly #history: History
  readonly #platform: Orchestrator
  readonly #random: () => number
  readonly #applied: Step[] = []
  readonly #disturbances: Disturbance[] = []
  /** A process whose event loop is blocked runs no request. */
  readonly #blocked = new Set<Slot>()
  #requestMs = REQUEST_MS.busy
  #startsWithoutAMachine = 0

  constructor(layout: Layout) {
    const map = layout.map && new MapHistory(layout.map)
    this.#layout = layout
    this.#history = { applications: [], writes: new Map(), sharding: [], map, violations: [] }
    this.#platform = new Orchestrator(layout, this.#history)
    this.#random = randomStream(layout.seed, 'steps')
  }

  async play(): Promise<void> {
    const { net } = this.#platform
    const { violations } = this.#history
    const random = randomStream(this.#layout.seed, 'requests')
    const request = (): void => {
      const ready = this.#applications(this.#platform.used.filter((slot) => slot.isReady && !this.#blocked.has(slot)))
      if (ready.length > 0) pick(ready, random).serve(random)
      stopRequests = net.setTimeout(request, this.#requestMs)
    }
    let stopRequests = net.setTimeout(request, 0)
    try {
      await net.settle(this.#operate(), 2 * HOUR)
      stopRequests()
      const deadline = net.now + 2 * MINUTE
      do await net.advance(2 * SECOND)
      while (this.#eventualViolations().length > 0 && net.now < deadline)
      violations.push(...this.#eventualViolations())
    } catch (error) {
      violations.push(`at ${(net.now / SECOND).toFixed(3)} s: ${(error as Error).message}`)
    }
    violations.push(...this.#shardingViolations(false), ...this.#mapViolations())
  }

  outcome(): Outcome {
    const { applications, writes, sharding, violations } = this.#history
    const { steps: _, ...cluster } = this.#layout
    const context = `${JSON.stringify(cluster)}, after ${this.#applied.join(', ')}`
    return {
      layout: this.#layout,
      applied: this.#applied,
      nodes: applications.length,
      faults: this.#applied.length,
      traceHash: this.#platform.net.traceHash,
      failure: violations.length === 0 ? undefined : [context, ...violations.slice(0, 4)].join('\n'),
      writes: writes.size,
      ringAnswers: entriesOf(sharding, 'answered').length,
      singletonRuns: entriesOf(sharding, 'task started').length,
      cacheReads: entriesOf(sharding, 'read').length,
      mapOperations: this.#history.map?.operations.length ?? 0,
      startsWithoutAMachine: this.#startsWithoutAMachine,
    }
  }

  /** Each step begins as soon as all probes pass again, or a while later. */
  async #operate(): Promise<void> {
    const { size, steps } = this.#layout
    await this.#coldStart(Array.from({ length: size }, () => this.#platform.reserve()))
    for (const step of steps) {
      await this.#platform.net.sleep(pick([0, 0, 2 * SECOND, 40 * SECOND], this.#random))
      const action = this.#actionFor(step)
      if (action === undefined) continue
      this.#applied.push(step)
      await action()
      await this.#platform.untilReady()
    }
  }

  /** Returns undefined if the step is impossible, or if it would be more than one fault in this cluster. */
  #actionFor(step: Step): (() => Promise<void>) | undefined {
    const { used } = this.#platform
    const victim = pick([used[0] as Slot, pick(used, this.#random)], this.#random) // the first is usually a seed
    const survivesMachine = used.length > 2 && this.#layout.platform !== 'workers'
    switch (step) {
      case 'deploy':
        return () => this.#deploy()
      case 'scale up':
        return used.length < MAX_SIZE ? () => this.#scaleUp() : undefined
      case 'scale down':
        return used.length > 2 ? () => this.#scaleDown() : undefined
      case 'maintenance':
        return () => this.#maintain()
      case 'stop and start':
        return () => this.#restartAll(false)
      case 'power cut':
        return () => this.#restartAll(true)
      case 'pause':
        return () => this.#restartDuringPause()
      case 'crash':
        return () => this.#fault(victim, () => this.#crash(victim, 1))
      case 'crash loop':
        return () => this.#fault(victim, () => this.#crash(victim, 5))
      case 'hung shutdown':
        return used.length > 2 ? () => this.#fault(victim, () => this.#hang(victim)) : undefined
      case 'reboot':
        return survivesMachine ? () => this.#fault(victim, () => this.#loseMachine(victim, true)) : undefined
      case 'lost machine':
        return survivesMachine ? () => this.#fault(victim, () => this.#loseMachine(victim, false)) : undefined
    }
  }

  /** Replaces all processes in batches. Where the platform allows it, the new ones may start first. */
  async #deploy(): Promise<void> {
    const platform = this.#platform
    const old = platform.used
    const maySurge = ['deployment', 'workers'].includes(this.#layout.platform)
    const isSurge = maySurge && randomInt(this.#random, 2) === 0
    const batchSize = Math.min(pick([1, 1, 2], this.#random), isSurge ? old.length : old.length - 1)
    if (randomInt(this.#random, 2) === 0) old.reverse()
    while (old.length > 0) {
      const batch = old.splice(0, batchSize)
      if (isSurge) await this.#startAll(batch.map(({ host }) => platform.reserve(host)))
      await this.#stopAll(batch)
      if (!isSurge) await this.#startAll(batch.map(({ host }) => platform.reserve(host)))
    }
  }

  #scaleUp(): Promise<void> {
    const count = Math.min(1 + randomInt(this.#random, 3), MAX_SIZE - this.#platform.used.length)
    return this.#startAll(Array.from({ length: count }, () => this.#platform.reserve()))
  }

  async #scaleDown(): Promise<void> {
    const { platform, doesUnusedRefuse } = this.#layout
    const { used } = this.#platform
    const count = 1 + randomInt(this.#random, used.length - 2)
    const isOrdered = platform === 'hosts' || platform === 'stateful set'
    const removed = isOrdered ? used.slice(-count) : sampleItems(used, count, this.#random)
    await this.#stopAll(removed)
    if (platform === 'hosts' && !doesUnusedRefuse) for (const slot of removed) this.#platform.cutPower(slot)
  }

  /** Stops the first processes, which are the seeds, for a while. */
  async #maintain(): Promise<void> {
    const platform = this.#platform
    const batch = platform.used.slice(0, 1 + randomInt(this.#random, platform.used.length - 1))
    await this.#stopAll(batch)
    if (this.#layout.platform === 'hosts' && randomInt(this.#random, 2) === 0)
      for (const slot of batch) platform.cutPower(slot)
    await this.#wait(pick([...OUTAGES_MS, 6 * MINUTE], this.#random))
    await this.#startAll(batch.map(({ host }) => platform.reserve(host)))
  }

  /** Restarts the first process, which is usually a seed, while the others block for nearly the pause tolerance. */
  async #restartDuringPause(): Promise<void> {
    const platform = this.#platform
    const [first, ...others] = platform.used as [Slot, ...Slot[]]
    const pauseMs = pick(PAUSES_MS, this.#random)
    await this.#stopAll([first])
    await platform.start(platform.reserve(first.host), () => {
      for (const { node } of this.#applications(others)) platform.net.block(node, pauseMs)
      for (const slot of others) this.#blocked.add(slot)
      platform.net.setTimeout(() => this.#blocked.clear(), pauseMs + 1)
    })
  }

  /** Ends all processes at once. In a run with faults, one machine may take much longer to return than the others. */
  async #restartAll(isPowerCut: boolean): Promise<void> {
    const { isDurable, isGraceful } = this.#layout
    const platform = this.#platform
    const { writes, violations } = this.#history
    const old = platform.used
    const from = platform.net.now
    if (isPowerCut) for (const slot of old) platform.cutPower(slot)
    else {
      const unconfirmed = (await Promise.all(old.map((slot) => platform.stop(slot)))).flat()
      if (writes.size > 0 && !unconfirmed.some((state) => state.startsWith('store')))
        violations.push('all processes have stopped, and none reported the store')
    }
    if (!isDurable) writes.clear()
    for (const slot of old) platform.release(slot)
    await platform.net.sleep(CONCURRENT_MS + pick(OUTAGES_MS, this.#random))
    const slots = old.map(({ host }) => platform.reserve(host))
    const late = isGraceful ? undefined : this.#lateMachine(slots, isPowerCut)
    if (late !== undefined) {
      this.#startsWithoutAMachine++
      await platform.switchOn(late)
      platform.cutPower(late)
    }
    await this.#coldStart(slots, late)
    if (isPowerCut) this.#disturbances.push({ kind: 'crash', from, to: from })
  }

  /** Returns a machine without which the others must be able to start, if they have any way to find each other. */
  #lateMachine(slots: readonly Slot[], isPowerCut: boolean): Slot | undefined {
    const { platform, seeds, hasSnapshot } = this.#layout
    const hasOneSeed = ['none on the first', 'one fixed', 'name of the first'].includes(seeds)
    const knowsAddresses = !hasOneSeed || (hasSnapshot && isPowerCut && platform === 'hosts')
    return platform === 'workers' || slots.length < 3 ? undefined : slots[knowsAddresses ? 0 : 1]
  }

  /** Starts a whole cluster. The `late` slot starts only when the other nodes have their store. */
  async #coldStart(slots: readonly Slot[], late?: Slot): Promise<void> {
    const platform = this.#platform
    const early = slots.filter((slot) => slot !== late)
    const { listsOnlyReady } = platform
    const from = platform.net.now
    await Promise.all(early.map((slot) => platform.start(slot)))
    if (listsOnlyReady) {
      // No design lets pods find each other that DNS does not list. They must say so, and the operator then obeys.
      await platform.until('does not say that DNS must list it', early, (slot) => advises(slot, 'not ready yet'))
      platform.listsOnlyReady = false
    }
    if (late !== undefined) {
      await platform.until(`waits for ${late.name}`, early, ({ application }) => application?.isStoreReady === true)
      await platform.start(late)
    }
    if (slots.length < this.#layout.size) {
      // Nor can too few nodes know that they are the whole cluster.
      await platform.until('does not name forgetMissing()', slots, (slot) => advises(slot, 'forgetMissing()'))
      await platform.until('has not joined', slots, ({ application }) => application?.isStoreReady === true)
      await platform.net.sleep(OPERATOR_MS)
      slots[0]?.application?.node.partition?.forgetMissing()
    }
    await platform.untilReady()
    platform.listsOnlyReady = listsOnlyReady
    if (late === undefined && slots.length >= this.#layout.size) return
    // Nodes that wait for others pass their probes, or an orchestrator that starts one at a time would wait forever.
    const hasMajority = ({ application }: Slot): boolean =>
      application?.node.partition?.view.quorumStatus === 'majority'
    await platform.until('has no majority', slots, hasMajority)
    this.#disturbances.push({ kind: 'minority', from, to: platform.net.now })
  }

  /** Runs a fault, and records what it may cost: the requests and the ring keys of its victim. */
  async #fault(victim: Slot, action: () => Promise<void>): Promise<void> {
    const { net, used } = this.#platform
    const { applications } = this.#history
    if (this.#layout.map !== undefined) {
      // The fault falls into the other members' operations.
      for (const { map } of this.#applications()) void map?.act(this.#random, 8)
      await net.sleep(randomInt(this.#random, 100) / 10)
    }
    const from = net.now
    const firstVictims = [victim.application as Application]
    const known = applications.length
    await action()
    await this.#platform.untilReady()
    const to = Math.max(net.now, from + DETECTION_MS)
    for (const { client } of [...firstVictims, ...applications.slice(known).filter(({ state }) => state === 'ended')])
      for (const other of applications)
        this.#disturbances.push({ kind: 'crash', from, to, clients: [client, other.client] })
    if (used.length === 2) this.#disturbances.push({ kind: 'minority', from, to }) // one of two is no majority
  }

  /** Kills a process, and then its successors soon after they have started. The restarts back off. */
  async #crash(victim: Slot, count: number): Promise<void> {
    const platform = this.#platform
    for (let i = 0; i < count; i++) {
      if (i > 0) await platform.net.sleep(pick([5, 300, 2500, 6 * SECOND], this.#random))
      platform.kill(victim)
      await platform.net.sleep(i === 0 ? pick([0, 10 * SECOND], this.#random) : 500 * 2 ** i)
      await platform.start(victim)
    }
  }

  async #hang(victim: Slot): Promise<void> {
    await this.#platform.stop(victim, true)
    this.#platform.release(victim)
    await this.#platform.start(this.#platform.reserve(victim.host))
  }

  async #loseMachine(victim: Slot, keepsDisk: boolean): Promise<void> {
    const platform = this.#platform
    platform.cutPower(victim)
    await this.#wait(pick(OUTAGES_MS, this.#random))
    if (keepsDisk) return platform.start(victim)
    victim.disk = platform.emptyDisk()
    platform.release(victim)
    await platform.start(platform.reserve())
  }

  async #startAll(slots: readonly Slot[]): Promise<void> {
    await Promise.all(slots.map((slot) => this.#platform.start(slot)))
    await this.#platform.untilReady(slots)
  }

  /** Stops processes while others stay, so each must exit with code 0. */
  async #stopAll(slots: readonly Slot[]): Promise<void> {
    const stop = async (slot: Slot): Promise<void> => {
      const unconfirmed = await this.#platform.stop(slot)
      if (unconfirmed.length > 0) throw new Error(`${slot.name} did not hand over ${unconfirmed.join(', ')}`)
      this.#platform.release(slot)
    }
    await Promise.all(slots.map(stop))
  }

  async #wait(ms: number): Promise<void> {
    this.#requestMs = ms > 20 * SECOND ? REQUEST_MS.waiting : REQUEST_MS.busy
    await this.#platform.net.sleep(ms)
    this.#requestMs = REQUEST_MS.busy
  }

  #applications(slots: readonly Slot[] = this.#platform.used): Application[] {
    return slots.flatMap(({ application }) => (application?.state === 'running' ? application : []))
  }

  #eventualViolations(): string[] {
    const own = this.#applications().flatMap((application) => {
      const { name } = application.node
      const missing = application.missingWrites(Infinity)
      if (missing.length > 0) return `${name} lacks ${missing.length} acknowledged writes`
      return application.isReady ? [] : `${name} is no longer ready`
    })
    return [...own, ...this.#shardingViolations(true)]
  }

  /** Each fault comes when all probes pass, so no two count as simultaneous. Only a cluster that stops entirely loses keys. */
  #mapViolations(): string[] {
    const { map } = this.#history
    const killed = (map?.members ?? []).flatMap(({ end, endedAt = 0, readyAt = Infinity }, client): Fault[] =>
      end === 'killed' && readyAt <= endedAt ? [{ kind: 'crash', client, from: endedAt, to: endedAt }] : [],
    )
    const faults = this.#disturbances.map(
      ({ kind, from, to }): Fault => ({ kind: kind === 'crash' ? 'reset' : 'minority', from, to }),
    )
    return map === undefined ? [] : [...mapViolations(map, [...killed, ...faults], this.#platform.net.now)].slice(0, 1)
  }

  #shardingViolations(areEventual: boolean): string[] {
    const history = {
      entries: this.#history.sharding,
      disturbances: this.#disturbances,
      snapshots: areEventual ? this.#applications().map(({ sharding }) => sharding.snapshot()) : [],
      slackMs: SLACK_MS,
      isExclusive: true,
    }
    return SHARDING_CHECKERS.filter(({ isEventual = false }) => isEventual === areEventual).flatMap((checker) => {
      const [first] = checker.violations(history)
      return first === undefined ? [] : `${checker.name}: ${first}`
    })
  }
}
