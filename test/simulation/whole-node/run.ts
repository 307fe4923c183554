import { randomInt, sampleItems } from 'hearsay-common'
import { isPage } from '../../features/ring/cache-workload.ts'
import { entriesOf } from '../../support/history-file.ts'
import type { RunOutcome } from '../../support/seed.ts'
import { TOPICS } from './application.ts'
import { CHECKERS } from './checkers.ts'
import { MAP_RUN_CHECKERS } from './sharding/map-checkers.ts'
import { Cluster, type Sabotage, startCluster } from './cluster.ts'
import { INJECTORS } from './faults.ts'
import { BROADCASTS, type Checker, type History, type Round } from './history.ts'
import {
  DAY,
  type Fault,
  isGraceful,
  mayNeedOperator,
  MINUTE,
  pick,
  type Plan,
  randomStream,
  SECOND,
  uses,
} from './plan.ts'
import { formatTunables } from './tunables.ts'

/** A broken guarantee. */
export interface Violation {
  readonly checker: string
  readonly text: string
}

/** The result of a run. */
export interface Outcome extends RunOutcome {
  readonly plan: Plan
  /** The faults that found a victim. */
  readonly applied: readonly Fault[]
  /** The first violation of each checker, from the first round that had any. */
  readonly violations: readonly Violation[]
  /** For each checker with a deadline, the longest time from the end of a round's faults until it was satisfied. */
  readonly recoveryMs: Readonly<Record<string, number>>
  readonly deliveries: number
  readonly lostGaps: number
  readonly unconfirmedGaps: number
  readonly slowGaps: number
  readonly writes: number
  readonly excusedWrites: number
  readonly quarantinedWrites: number
  readonly unconfirmedLeaves: number
  readonly soldUnits: number
  readonly fetches: number
  readonly ringAnswers: number
  readonly ringErrors: number
  readonly handoffs: number
  readonly singletonRuns: number
  readonly cacheReads: number
  readonly nestedRequests: number
  readonly nestedReads: number
  readonly acknowledgedMail: number
  readonly virtualDays: number
}

/** The mean time between two actions of the workload. Long rounds slow it down to this number of actions. */
const ACTION_MS = 250
const MAX_ACTIONS = 600
/** How long the workload continues after the faults. */
const AFTERMATH_MS = 5 * SECOND
/** How long extreme settings may delay convergence. */
const EXTREME_MS = 400 * SECOND
/** How long the cluster has to recover by itself, before the operator reads its findings. */
const OPERATOR_MS = 45 * SECOND
const POLL_MS = 500
const INSPECTION_MS = 2 * SECOND
/** The time that is run in full before and after a fast-forward, for failure detection and for the timers that became due. */
const LEAD_IN_MS = 40 * SECOND
const LEAD_OUT_MS = 20 * SECOND
/** A longer fast-forward is interrupted, so that the running nodes stay in touch, and the workload goes on. */
const MAX_SKIP_MS = 8 * DAY
const INTERRUPTION_MS = 3 * SECOND
/** How long a run continues after its last round, so that a state exchange can still cause a duplicate. */
const TAIL_MS = 30 * SECOND
/** How much longer than planned the faults of a round may take, before one counts as stuck. */
const OVERTIME_MS = 10 * MINUTE

/** Runs a plan and judges its history. The same plan always gives the same outcome. */
export async function runPlan(
  plan: Plan,
  sabotage: Sabotage = {},
  checkers: readonly Checker[] = plan.map === undefined ? CHECKERS : MAP_RUN_CHECKERS,
): Promise<Outcome> {
  const run = new Run(plan, sabotage, checkers)
  const restore = sabotage.patch?.()
  await run.play()
  restore?.()
  return run.outcome()
}

/** One run: a calm start, and then rounds of faults, each followed by time to recover. */
class Run {
  readonly cluster: Cluster
  readonly #plan: Plan
  readonly #history: History
  readonly #checkers: readonly Checker[]
  readonly #applied: Fault[] = []
  readonly #violations: Violation[] = []
  readonly #recoveryMs: Record<string, number> = {}
  #activeFaults = 0
  #silences = 0
  /** Whether the harness may update the seeds and follow a finding's advice after this round. */
  #hasOperator = false
  /** A fault's request to fast-forward. Only the code that advances time can do that. */
  #skip: { readonly ms: number; readonly onDone: () => void } | undefined

  constructor(plan: Plan, sabotage: Sabotage, checkers: readonly Checker[]) {
    this.#checkers = checkers
    this.#plan = plan
    this.cluster = new Cluster(plan, sabotage)
    this.#history = this.cluster.history
  }

  async play(): Promise<void> {
    const { faults } = this.#plan
    try {
      await startCluster(this.cluster, this.#plan)
      if (this.#plan.workload === 'membership') {
        this.cluster.net.setInterval(() => {
          for (const application of this.cluster.running) application.poll()
        }, POLL_MS)
      }
      for (const index of new Set([-1, ...faults.map(({ round }) => round)])) {
        await this.#playRound(
          index,
          faults.filter(({ round }) => round === index),
        )
        if (this.#violations.length > 0) return
      }
      const tailMs = uses(this.#plan, 'messages') || uses(this.#plan, 'all state') ? TAIL_MS : 0
      for (let ms = 0; ms < tailMs; ms += SECOND) {
        for (const { state } of this.cluster.running) state.sellAll()
        await this.cluster.net.advance(SECOND)
      }
      this.#history.isSoldOut = true
      for (const { mailbox } of this.cluster.running) mailbox.list()
      await this.#judge(this.cluster.net.now)
    } catch (error) {
      this.#violations.push({ checker: 'no errors', text: (error as Error).stack ?? String(error) })
    }
  }

  outcome(): Outcome {
    const received = this.#history.subscriptions.flatMap((subscription) => subscription.received)
    const gaps = (reason: string): number => received.filter(({ gap }) => gap?.reason === reason).length
    const violations = this.#violations
    const { ledger, processes, sales, fetches, sharding } = this.#history
    const lines = violations.map(({ checker, text }) => `${checker}: ${text}`)
    const { tunables } = this.#plan
    if (lines.length > 0 && tunables !== undefined) lines.push(`tunables: ${formatTunables(tunables)}`)
    return {
      plan: this.#plan,
      nodes: this.#plan.nodes,
      faults: this.#applied.length,
      applied: this.#applied,
      traceHash: this.cluster.net.traceHash,
      failure: lines.join('\n') || undefined,
      violations,
      recoveryMs: this.#recoveryMs,
      deliveries: received.filter(({ message }) => message !== undefined).length,
      lostGaps: gaps('lost'),
      unconfirmedGaps: gaps('unconfirmed'),
      slowGaps: gaps('slow'),
      writes: ledger.writes.length,
      excusedWrites: ledger.writes.filter(({ isExcused }) => isExcused).length,
      quarantinedWrites: ledger.writes.filter(({ wasQuarantined }) => wasQuarantined).length,
      unconfirmedLeaves: processes.filter(({ leave }) => leave !== undefined && leave.unconfirmed.length > 0).length,
      soldUnits: sales.reduce((sum, { sold }) => sum + sold, 0),
      fetches: fetches.filter(({ result }) => result?.is === 'intact').length,
      ringAnswers: entriesOf(sharding, 'answered').length,
      ringErrors: entriesOf(sharding, 'rejected').length,
      handoffs: entriesOf(sharding, 'received').length,
      singletonRuns: entriesOf(sharding, 'task started').length,
      cacheReads: entriesOf(sharding, 'read').length,
      nestedRequests: entriesOf(sharding, 'requesting').filter(({ parent }) => parent !== undefined).length,
      nestedReads: entriesOf(sharding, 'read').filter(({ key }) => isPage(key)).length,
      acknowledgedMail: this.#history.mail.filter(({ acks }) => acks.length > 0).length,
      virtualDays: Math.floor(this.cluster.net.now / DAY),
    }
  }

  async #playRound(index: number, faults: readonly Fault[]): Promise<void> {
    const { net } = this.cluster
    const round: Round = {
      faults,
      startedAt: net.now,
      healedAt: undefined,
      recoveredAt: undefined,
    }
    this.#history.rounds.push(round)
    this.#history.timeline.isGraceful = isGraceful(faults) && this.#plan.tunables === undefined
    this.#hasOperator = mayNeedOperator(faults)
    this.#silences = 0
    const random = randomStream(this.#plan.seed, `workload ${index}`)
    const fullMs = Math.max(0, ...faults.map((fault) => (fault.isFastForwarded ? 0 : fault.durationMs)))
    const stopWorkload = this.#startWorkload(Math.max(ACTION_MS, fullMs / MAX_ACTIONS), random)
    await this.#injectAll(faults)
    round.healedAt = net.now
    if (this.#hasOperator) this.cluster.updateSeeds()
    if (this.#silences === 0 && uses(this.#plan, 'messages')) {
      for (const publisher of sampleItems(this.cluster.running, 4, random)) {
        void publisher.publish(pick([...TOPICS, BROADCASTS], random))
      }
    }
    await net.advance(AFTERMATH_MS)
    stopWorkload()
    await this.#judge(round.healedAt)
    if (this.#violations.length > 0) return
    round.recoveredAt = net.now
    const hadBadDisk = this.#history.live.some(({ diskFaults }) =>
      diskFaults.some(({ from }) => from >= round.startedAt),
    )
    if (hadBadDisk || (uses(this.#plan, 'sharding') && faults.length > 0)) await this.#playCalm(random)
    await this.#emptyQuarantines(random)
    this.#history.ledger.settle(net.now)
    for (const process of this.#history.live) process.settledAt ??= net.now
  }

  /** Runs the workload on the recovered cluster, where no fault excuses anything. */
  async #playCalm(random: () => number): Promise<void> {
    const { net } = this.cluster
    await net.advance(1)
    const stopWorkload = this.#startWorkload(ACTION_MS, random)
    await net.advance(AFTERMATH_MS)
    stopWorkload()
    await this.#judge(net.now)
  }

  /** Only one node restores values, and it goes last, so that a restored value is never mistaken for a quarantined one. */
  async #emptyQuarantines(random: () => number): Promise<void> {
    const affected = this.cluster.running.filter(({ process }) =>
      [...(process.view?.state?.stores.values() ?? [])].some(({ quarantined }) => quarantined?.size !== 0),
    )
    for (const each of affected) each.state.emptyQuarantines(each === affected.at(-1) ? random : undefined)
    if (affected.length > 0) await this.#judge(this.cluster.net.now)
  }

  #startWorkload(meanMs: number, random: () => number): () => void {
    const { net } = this.cluster
    const tick = (): void => {
      const { running } = this.cluster
      if (this.#silences === 0 && this.#skip === undefined && running.length > 0) {
        pick(running, random).act(random)
      }
      cancel = net.setTimeout(tick, this.#skip?.ms ?? randomInt(random, Math.ceil(2 * meanMs)))
    }
    let cancel = net.setTimeout(tick, 0)
    return () => cancel()
  }

  /** Advances time until all faults have ended. */
  async #injectAll(faults: readonly Fault[]): Promise<void> {
    const { net } = this.cluster
    const deadline = net.now + Math.max(0, ...faults.map(({ durationMs }) => durationMs)) + OVERTIME_MS
    this.#activeFaults = faults.length
    const all = Promise.allSettled(faults.map((fault) => this.#inject(fault).finally(() => this.#activeFaults--)))
    while (this.#activeFaults > 0) {
      if (net.now >= deadline) throw new Error('a fault did not end, because a call to a node never settled')
      await net.advance(deadline - net.now + 1, () => this.#activeFaults === 0 || this.#skip !== undefined)
      if (this.#skip === undefined) continue
      await this.cluster.fastForward(this.#skip.ms)
      this.#skip.onDone()
      this.#skip = undefined
    }
    for (const result of await all) if (result.status === 'rejected') throw result.reason
  }

  async #inject(fault: Fault): Promise<void> {
    await this.cluster.net.sleep(fault.afterMs)
    const isApplied = await INJECTORS[fault.kind]({
      cluster: this.cluster,
      random: randomStream(fault.seed, 'fault'),
      durationMs: fault.durationMs,
      wait: () => this.#wait(fault),
      silence: () => {
        this.#silences++
        return () => this.#silences--
      },
    })
    if (isApplied) this.#applied.push(fault)
  }

  /** A fast-forward waits for the other faults of the round, so that no node starts or resumes in the middle of it. */
  async #wait({ durationMs, isFastForwarded }: Fault): Promise<void> {
    const { net } = this.cluster
    if (!isFastForwarded) return net.sleep(durationMs)
    const endAt = net.now + durationMs
    await net.sleep(LEAD_IN_MS)
    while (this.#activeFaults > 1) await net.sleep(SECOND)
    for (;;) {
      const restMs = Math.max(SECOND, endAt - LEAD_OUT_MS - net.now)
      await new Promise<void>((onDone) => {
        this.#skip = { ms: Math.min(restMs, MAX_SKIP_MS), onDone }
      })
      if (restMs <= MAX_SKIP_MS) break
      await net.sleep(INTERRUPTION_MS)
    }
    await net.sleep(LEAD_OUT_MS)
  }

  /** Waits until the checkers with a deadline are satisfied at the same time or out of time, and then applies the others. */
  async #judge(healedAt: number): Promise<void> {
    const { net } = this.cluster
    const waiting = new Set(this.#checkers.filter(({ withinMs }) => withinMs !== undefined))
    for (let isRecovered = false; !isRecovered; ) {
      await net.advance(INSPECTION_MS)
      if (this.#hasOperator && net.now - healedAt > OPERATOR_MS) this.cluster.followAdvice()
      for (const application of this.cluster.live) application.inspect()
      isRecovered = true
      for (const checker of waiting) {
        const text = this.#firstViolation(checker)
        if (text === undefined) continue
        const { name, withinMs = 0 } = checker
        if (this.#plan.tunables === undefined)
          this.#recoveryMs[name] = Math.max(this.#recoveryMs[name] ?? 0, net.now - healedAt + INSPECTION_MS)
        if (net.now - healedAt < (this.#plan.tunables === undefined ? withinMs : EXTREME_MS)) isRecovered = false
        else if (waiting.delete(checker)) this.#violations.push({ checker: name, text })
      }
    }
    for (const checker of this.#checkers) {
      const text = checker.withinMs === undefined ? this.#firstViolation(checker) : undefined
      if (text !== undefined) this.#violations.push({ checker: checker.name, text })
    }
  }

  #firstViolation(checker: Checker): string | undefined {
    const [first] = checker.violations(this.#history)
    return first
  }
}
