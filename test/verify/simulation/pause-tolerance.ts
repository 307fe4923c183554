import { randomFloat, Rng, shuffle } from 'hearsay-common'
import type { HearsayNode } from '../../../packages/hearsay/src/plugins/plan-node.ts'
import { type VirtualNetwork, virtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'
import type { Check } from '../check.ts'

interface Run {
  readonly members: number
  readonly toleranceMs: number
  /** The number of times that members are paused, and that a host loses power. */
  readonly rounds: number
  readonly strict?: boolean
}

const RUNS: Readonly<Record<'small' | 'full', readonly Run[]>> = {
  small: [
    { members: 5, toleranceMs: 4000, rounds: 20 },
    { members: 5, toleranceMs: 30_000, rounds: 4 },
    { members: 40, toleranceMs: 4000, rounds: 6 },
  ],
  full: [
    { members: 5, toleranceMs: 4000, rounds: 300 },
    { members: 5, toleranceMs: 30_000, rounds: 30 },
    { members: 20, toleranceMs: 4000, rounds: 100 },
    { members: 20, toleranceMs: 4000, rounds: 20, strict: true },
    { members: 100, toleranceMs: 4000, rounds: 30 },
    { members: 100, toleranceMs: 30_000, rounds: 5 },
    { members: 1000, toleranceMs: 4000, rounds: 5 },
  ],
}
/** In strict mode, a member does not adopt the verdict of another. */
const MARGIN_MS = { default: 2000, strict: 3000 }
/** Time for the probes to align, and for refutations to spread. */
const SETTLE_MS = 6000

/** A member survives every pause below the pause tolerance, and a silent one is known to all soon after it. */
export const check: Check = {
  name: 'pause-tolerance',
  title: 'no pause below the tolerance is a failure, and a silent host is known to all 2 s after it, at any size',
  async run(size, report) {
    for (const run of RUNS[size]) {
      const { members, toleranceMs, rounds, strict } = run
      const label = `${members} members, tolerance ${toleranceMs / 1000} s${strict ? ', strict' : ''}`
      report.progress(label)
      const cluster = await Cluster.start(run)
      const { pauses, suspected, failed } = await cluster.pause(toleranceMs - 1, rounds)
      report.figure(`${label}: pauses, suspected, failed`, `${pauses}, ${suspected}, ${failed}`)
      report.expect(suspected > 0, `${label}: no pause was noticed`)
      report.expect(failed === 0, `${label}: ${failed} paused or healthy members were declared failed`)
      const times: number[] = []
      for (let i = 0; i < rounds; i++) times.push(await cluster.cutPower())
      times.sort((a, b) => a - b)
      const worstMs = times.at(-1) as number
      report.figure(`${label}: silent host known to all, median`, (times[rounds >> 1] as number) / 1000, 's')
      report.figure(`${label}: silent host known to all, worst of ${rounds}`, worstMs / 1000, 's')
      const limitMs = toleranceMs + MARGIN_MS[strict ? 'strict' : 'default']
      report.expect(worstMs <= limitMs, `${label}: a silent host was known after ${worstMs} ms`)
    }
    const control = await Cluster.start({ members: 20, toleranceMs: 3000, rounds: 10 })
    const { failed } = await control.pause(3999, 10)
    report.figure('control: failures when the tolerance is 1 s too short', failed)
    report.expect(failed > 0, 'the check misses a tolerance that is 1 s too short')
  },
}

/** Default nodes on a network that loses 1% of the packets. */
class Cluster {
  readonly #net: VirtualNetwork
  readonly #nodes: HearsayNode[] = []
  readonly #random: () => number
  readonly #suspected = new Set<string>()
  readonly #failed = new Set<string>()

  constructor(seed: number, strict: boolean) {
    const rng = new Rng(seed)
    this.#random = () => rng.next()
    this.#net = virtualNetwork({
      seed,
      strict,
      loss: 0.01,
      trace: 'off',
      latency: { kind: 'uniform', minMs: 0.2, maxMs: 2 },
    })
    this.#net.onNode((node) => {
      node.on('suspect', ({ name }) => this.#suspected.add(name))
      node.on('fail', ({ name }) => this.#failed.add(name))
    })
  }

  static async start({ members, toleranceMs, strict = false }: Run): Promise<Cluster> {
    const cluster = new Cluster(members + toleranceMs, strict)
    cluster.#nodes.push(...(await cluster.#net.createCluster(members, { pauseToleranceMs: toleranceMs })))
    await cluster.#settle()
    return cluster
  }

  /** Pauses one member in 50 per round. In every other round their packets are lost, as when a whole host is frozen. */
  async pause(ms: number, rounds: number): Promise<Record<'pauses' | 'suspected' | 'failed', number>> {
    const net = this.#net
    const counts = { pauses: 0, suspected: 0, failed: 0 }
    for (let round = 0; round < rounds; round++) {
      shuffle(this.#nodes, this.#random)
      const victims = this.#nodes.slice(0, Math.ceil(this.#nodes.length / 50))
      for (const victim of victims) net.pause(victim)
      const heal = round % 2 === 1 ? net.partition(victims, this.#nodes.slice(victims.length)) : undefined
      await net.advance(ms)
      heal?.()
      for (const victim of victims) net.resume(victim)
      await this.#settle()
      counts.pauses += victims.length
      counts.suspected += this.#suspected.size
      counts.failed += this.#failed.size
      this.#suspected.clear()
      this.#failed.clear()
    }
    return counts
  }

  /** Returns the milliseconds until all others list a host without power as failed, and then restarts it. */
  async cutPower(): Promise<number> {
    const net = this.#net
    shuffle(this.#nodes, this.#random)
    const victim = this.#nodes.pop() as HearsayNode
    const areAllTold = (status: string) => () =>
      this.#nodes.every((node) => node.member(victim.name)?.status === status)
    const startedAt = net.now
    net.cutPower(victim)
    await net.until(areAllTold('failed'), 300_000, 10)
    const elapsedMs = net.now - startedAt
    this.#nodes.push(await net.restart(victim))
    await net.until(areAllTold('alive'), 300_000, 100)
    await this.#settle()
    return elapsedMs
  }

  /** Ends at a random phase of the probe interval. */
  async #settle(): Promise<void> {
    await this.#net.advance(SETTLE_MS + 1000 * randomFloat(this.#random))
  }
}
