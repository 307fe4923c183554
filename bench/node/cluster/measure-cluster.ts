import { setTimeout as sleep } from 'node:timers/promises'
import { freePorts } from '../../../test/support/free-ports.ts'
import { type BenchMember, HearsayMember, POLL_MS, SerfMember } from './member.ts'
import { waitUntil } from '../../../test/support/wait-until.ts'
import { cpuSeconds, datagramsSent, residentMiB } from '../../support/process-cost.ts'
import { type Summary, summarize } from '../../support/statistics.ts'

/** The size of a cluster benchmark. */
export interface ClusterPlan {
  readonly serf: string
  readonly nodes: number
  readonly kills: number
  readonly pauses: number
  readonly events: number
  readonly joins: number
  readonly idleSeconds: number
  readonly progress: (text: string) => unknown
}

/** The size of a full run. */
export const CLUSTER_PLAN = { nodes: 5, kills: 20, pauses: 10, events: 100, joins: 5, idleSeconds: 20 } as const

/** The results for one implementation. */
export interface ClusterBenchResult {
  /** Time from SIGKILL until every survivor reports the member as failed. */
  readonly detection: Summary
  /** Time from SIGSTOP until every survivor reports the member as failed. */
  readonly paused: Summary
  /** Time from sending a user event until every other member has emitted it. */
  readonly event: Summary
  readonly lostEvents: number
  /** Time from the first join until every member sees all members alive. */
  readonly join: Summary
  /** Excludes the one packet per second that repairs hearsay's service catalog, because Serf has no catalog. */
  readonly packetsPerSecond: number
  readonly residentMiB: number
  readonly cpuPercent: number
}

/** The results for Serf and hearsay from the same run. */
export interface BothClusters {
  readonly serf: ClusterBenchResult
  readonly hearsay: ClusterBenchResult
}

const TIMEOUT_MS = 90_000
const EVENT_TIMEOUT_MS = 5000

/**
 * Measures a Serf cluster and a hearsay cluster of the same size. Both run throughout, so they share the machine's
 * load.
 */
export async function measureClusters(plan: ClusterPlan): Promise<BothClusters> {
  const ports = await freePorts(plan.nodes * 4)
  const name = (i: number): string => `n${i + 1}`
  const port = (i: number): number => ports[2 * i] as number
  const serf = range(plan.nodes).map((i) => new SerfMember(plan.serf, name(i), port(i)))
  const hearsay = range(plan.nodes).map((i) => new HearsayMember(name(i), port(plan.nodes + i)))
  try {
    return await measureBoth(plan, serf, hearsay)
  } finally {
    await Promise.all([...serf, ...hearsay].map((member) => member.kill().catch(() => {})))
  }
}

async function measureBoth(
  plan: ClusterPlan,
  serf: readonly SerfMember[],
  hearsay: readonly HearsayMember[],
): Promise<BothClusters> {
  const joins: Durations = { serf: [], hearsay: [] }
  for (let round = 0; round < plan.joins; round++) {
    plan.progress(`join ${round + 1} of ${plan.joins}`)
    joins.serf.push(await measureJoin(serf, round > 0))
    joins.hearsay.push(await measureJoin(hearsay, round > 0))
  }
  plan.progress(`idle for ${plan.idleSeconds} s`)
  const idle = await measureIdle(plan, serf, hearsay)
  const events = { serf: await new EventProbe(serf).open(), hearsay: await new EventProbe(hearsay).open() }
  for (let i = 0; i < plan.events; i++) {
    if (i % 20 === 0) plan.progress(`event ${i + 1} of ${plan.events}`)
    await events.serf.fire(i)
    await events.hearsay.fire(i)
    await sleep(100)
  }
  const repeat = async (label: string, times: number, measure: typeof measureDetection): Promise<Durations> => {
    const both: Durations = { serf: [], hearsay: [] }
    for (let k = 0; k < times; k++) {
      plan.progress(`${label} ${k + 1} of ${times}`)
      const [a, b] = await Promise.all([measure(serf, k), measure(hearsay, k)])
      both.serf.push(a)
      both.hearsay.push(b)
    }
    return both
  }
  const detections = await repeat('kill', plan.kills, measureDetection)
  const pauses = await repeat('pause', plan.pauses, measurePause)
  const figures = (kind: 'serf' | 'hearsay'): ClusterBenchResult => ({
    detection: summarize(detections[kind]),
    paused: summarize(pauses[kind]),
    event: summarize(events[kind].times),
    lostEvents: events[kind].lost,
    join: summarize(joins[kind]),
    ...idle[kind],
  })
  return { serf: figures('serf'), hearsay: figures('hearsay') }
}

/** Durations for both implementations, in milliseconds. */
interface Durations {
  readonly serf: number[]
  readonly hearsay: number[]
}

/** Measures the detection of a paused process, whose ports stay open although it does not respond. */
async function measurePause(members: readonly BenchMember[], round: number): Promise<number> {
  const victim = members[1 + (round % (members.length - 1))] as BenchMember
  const survivors = members.filter((member) => member !== victim)
  const paused = performance.now()
  process.kill(victim.pid, 'SIGSTOP')
  const seen = await Promise.all(survivors.map((member) => member.waitForFailure(victim.name, TIMEOUT_MS)))
  process.kill(victim.pid, 'SIGCONT')
  await waitForFullMembership(members)
  await sleep(2500)
  return Math.max(...seen) - paused
}

/** Starts every member on its own, then measures how long it takes them all to join the first one concurrently. */
async function measureJoin(members: readonly BenchMember[], restart: boolean): Promise<number> {
  if (restart) await Promise.all(members.map((member) => member.kill()))
  await Promise.all(members.map((member) => member.start()))
  await sleep(1000)
  const started = performance.now()
  const seed = (members[0] as BenchMember).address
  await Promise.all(members.slice(1).map((member) => member.join(seed)))
  await waitForFullMembership(members)
  const ended = performance.now()
  await sleep(1000)
  return ended - started
}

async function measureDetection(members: readonly BenchMember[], round: number): Promise<number> {
  const victim = members[1 + (round % (members.length - 1))] as BenchMember
  const survivors = members.filter((member) => member !== victim)
  const killed = performance.now()
  await victim.kill()
  const seen = await Promise.all(survivors.map((member) => member.waitForFailure(victim.name, TIMEOUT_MS)))
  await sleep(500)
  await victim.start((members[0] as BenchMember).address)
  await waitForFullMembership(members)
  await sleep(2500)
  return Math.max(...seen) - killed
}

interface IdleStats {
  readonly packetsPerSecond: number
  readonly residentMiB: number
  readonly cpuPercent: number
}

async function measureIdle(
  plan: ClusterPlan,
  serf: readonly SerfMember[],
  hearsay: readonly HearsayMember[],
): Promise<{ serf: IdleStats; hearsay: IdleStats }> {
  const all = [...serf, ...hearsay]
  await sleep(3000)
  const ours = async (): Promise<{ all: number; catalog: number }> => {
    const sent = await Promise.all(hearsay.map((member) => member.packetsSent()))
    return { all: sum(sent.map((one) => one.all)), catalog: sum(sent.map((one) => one.catalog)) }
  }
  const before = {
    packets: datagramsSent(),
    ours: await ours(),
    cpu: all.map((m) => cpuSeconds(m.pid)),
    at: performance.now(),
  }
  await sleep(plan.idleSeconds * 1000)
  const seconds = (performance.now() - before.at) / 1000
  const cpu = new Map(
    all.map((member, i) => [member as BenchMember, cpuSeconds(member.pid) - (before.cpu[i] as number)]),
  )
  const after = await ours()
  const oursSent = after.all - before.ours.all
  const catalogSent = after.catalog - before.ours.catalog
  const serfSent = datagramsSent() - before.packets - oursSent
  const figures = (members: readonly BenchMember[], sent: number): IdleStats => ({
    packetsPerSecond: sent / seconds / members.length,
    residentMiB: sum(members.map((member) => residentMiB(member.pid))) / members.length,
    cpuPercent: (100 * sum(members.map((member) => cpu.get(member) ?? 0))) / seconds / members.length,
  })
  return { serf: figures(serf, serfSent), hearsay: figures(hearsay, oursSent - catalogSent) }
}

/** Sends user events and measures how long each takes to reach every member. */
class EventProbe {
  readonly times: number[] = []
  lost = 0
  readonly #members: readonly BenchMember[]
  #waitingFor = ''
  #receivedAt = new Map<string, number>()

  constructor(members: readonly BenchMember[]) {
    this.#members = members
  }

  async open(): Promise<this> {
    for (const member of this.#members) {
      await member.onUserEvent((name, at) => {
        if (name === this.#waitingFor && !this.#receivedAt.has(member.name)) this.#receivedAt.set(member.name, at)
      })
    }
    return this
  }

  /** Sends one event. The sender rotates with `round`. */
  async fire(round: number): Promise<void> {
    const sender = this.#members[round % this.#members.length] as BenchMember
    this.#waitingFor = `bench-${round}`
    this.#receivedAt = new Map()
    const started = performance.now()
    await sender.fire(this.#waitingFor)
    const limit = started + EVENT_TIMEOUT_MS
    while (this.#receivedAt.size < this.#members.length && performance.now() < limit) await sleep(1)
    if (this.#receivedAt.size < this.#members.length) this.lost++
    const others = [...this.#receivedAt].filter(([name]) => name !== sender.name).map(([, at]) => at)
    this.times.push(this.#receivedAt.size < this.#members.length ? EVENT_TIMEOUT_MS : Math.max(...others) - started)
  }
}

async function waitForFullMembership(members: readonly BenchMember[]): Promise<void> {
  const options = { timeoutMs: TIMEOUT_MS, everyMs: POLL_MS }
  const waits = members.map((member) =>
    waitUntil(`${member.name} sees all`, async () => (await member.countAlive()) === members.length, options),
  )
  await Promise.all(waits)
}

function range(n: number): number[] {
  return Array.from({ length: n }, (_, i) => i)
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0)
}
