import { createHash, randomFillSync } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { mkdtemp, open, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { TestProcess } from '../../support/child-process.ts'
import { freePorts } from '../../support/free-ports.ts'
import { waitUntil } from '../../support/wait-until.ts'
import type { MemberLine, MemberPlan } from './member.ts'

/** The parameters of a large payload run. */
export interface PayloadPlan {
  readonly bytes: number
  /** The number of processes that fetch the payload. One more shares it. */
  readonly receivers: number
  readonly timeoutMs: number
}

/** The result of one fetching process. */
export interface MemberResult {
  readonly name: string
  /** Whether its file matches the payload byte for byte. */
  readonly isSame: boolean
  readonly fetched: number
  readonly seconds: number
  /** Peak resident memory above the idle level, in bytes. */
  readonly memory: number
}

/** The result of a large payload run. */
export interface PayloadResult {
  readonly receivers: readonly MemberResult[]
  /** Peak resident memory of the sharing process above its idle level, in bytes. */
  readonly sharerMemory: number
  /** How often a live member was declared failed. */
  readonly falseDeaths: number
  /** The latency of small broadcasts during the transfer at the slowest process, in milliseconds. */
  readonly latency: { readonly received: number; readonly medianMs: number; readonly slowestMs: number }
  /** The bytes that the killed process had when it was killed, and those it fetched after its restart. */
  readonly killed: { readonly had: number; readonly fetched: number }
  readonly seconds: number
}

/** Runs processes on loopback that fetch a file from each other. One is killed halfway and restarted. */
export async function runLargePayload(
  plan: PayloadPlan,
  script: string,
  progress: (text: string) => void,
  signal: AbortSignal,
): Promise<PayloadResult> {
  const folder = await mkdtemp(join(tmpdir(), 'hearsay-large-'))
  const cluster = new PayloadCluster(plan, script, folder, progress, signal)
  try {
    return await cluster.run()
  } finally {
    await cluster.close()
    await rm(folder, { recursive: true, force: true })
  }
}

/** A process and its latest output line of each type. */
interface Member {
  readonly plan: MemberPlan
  readonly process: TestProcess
  readonly reports: { -readonly [T in MemberLine['type']]?: Extract<MemberLine, { readonly type: T }> }
}

class PayloadCluster {
  readonly #plan: PayloadPlan
  readonly #script: string
  readonly #folder: string
  readonly #progress: (text: string) => void
  readonly #signal: AbortSignal
  readonly #members: Member[] = []

  constructor(
    plan: PayloadPlan,
    script: string,
    folder: string,
    progress: (text: string) => void,
    signal: AbortSignal,
  ) {
    this.#plan = plan
    this.#script = script
    this.#folder = folder
    this.#progress = progress
    this.#signal = signal
  }

  async run(): Promise<PayloadResult> {
    const { bytes, receivers } = this.#plan
    const source = join(this.#folder, 'source')
    this.#progress(`writing ${bytes} random bytes`)
    const hash = await writeRandom(source, bytes)
    const started = await this.#startAll(source, receivers + 1)
    const [sharer, victim] = this.#members as [Member, Member]
    await this.#until('the first receiver is killed halfway', () => victim.reports.half !== undefined)
    await victim.process.exited
    const restarted = this.#start({ ...victim.plan, id: sharer.reports.shared?.id as string, killsAtHalf: false })
    this.#members[1] = restarted
    const isDone = ({ reports }: Member): boolean => reports.done !== undefined && reports.memory !== undefined
    await this.#until('all receivers have the payload', () => this.#members.slice(1).every(isDone))
    const seconds = (performance.now() - started) / 1000
    this.#progress('comparing')
    const results: MemberResult[] = []
    for (const member of this.#members.slice(1)) results.push(await this.#result(member, hash))
    const killed = { had: victim.reports.half?.bytes ?? 0, fetched: restarted.reports.done?.fetched ?? 0 }
    const falseDeaths = this.#members
      .flatMap(({ reports }) => reports.failed?.names ?? [])
      .filter((name) => name !== 'n1')
    const latency = this.#members
      .flatMap(({ reports }) => reports.latency ?? [])
      .reduce((worst, candidate) => (candidate.medianMs > worst.medianMs ? candidate : worst))
    return {
      receivers: results,
      sharerMemory: peakMemory(sharer),
      falseDeaths: falseDeaths.length,
      latency,
      killed,
      seconds,
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.#members.map(({ process }) => process.kill()))
  }

  /** Starts all processes and returns the time at which the payload was shared. */
  async #startAll(source: string, count: number): Promise<number> {
    this.#progress(`starting ${count} processes`)
    const addresses = (await freePorts(count)).map((port) => `127.0.0.1:${port}`)
    for (const [i, address] of addresses.entries()) {
      const joining = i === 0 ? { source } : { join: addresses[0] as string, target: join(this.#folder, `copy${i}`) }
      this.#members.push(this.#start({ name: `n${i}`, address, members: count, killsAtHalf: i === 1, ...joining }))
    }
    await this.#until('the payload is shared', () => this.#members[0]?.reports.shared !== undefined)
    return performance.now()
  }

  #start(plan: MemberPlan): Member {
    const reports: Member['reports'] = {}
    const onLine = (text: string): void => {
      if (!text.startsWith('{')) return
      const line = JSON.parse(text) as MemberLine
      Object.assign(reports, { [line.type]: line })
    }
    return {
      plan,
      reports,
      process: new TestProcess(process.execPath, [this.#script, JSON.stringify(plan)], {}, onLine),
    }
  }

  async #until(label: string, condition: () => boolean): Promise<void> {
    this.#progress(`until ${label}`)
    const check = (): boolean => {
      this.#signal.throwIfAborted()
      return condition()
    }
    const seen = (): unknown =>
      this.#members.map(({ plan, reports, process }) => [plan.name, reports, process.output.slice(-300)])
    await waitUntil(label, check, { timeoutMs: this.#plan.timeoutMs, seen })
  }

  async #result(member: Member, hash: string): Promise<MemberResult> {
    const { plan, reports } = member
    const { fetched = 0, seconds = 0 } = reports.done ?? {}
    const isSame = (await hashFile(plan.target as string)) === hash
    return { name: plan.name, isSame, fetched, seconds, memory: peakMemory(member) }
  }
}

function peakMemory({ reports }: Member): number {
  return reports.memory === undefined ? Number.NaN : reports.memory.peak - reports.memory.idle
}

const PIECE = 1 << 20

/** Writes random bytes to a file and returns their SHA-256. */
async function writeRandom(path: string, bytes: number): Promise<string> {
  const hash = createHash('sha256')
  const file = await open(path, 'w')
  const piece = new Uint8Array(PIECE)
  for (let left = bytes; left > 0; left -= PIECE) {
    const next = randomFillSync(piece).subarray(0, left)
    hash.update(next)
    await file.write(next)
  }
  await file.close()
  return hash.digest('hex')
}

async function hashFile(path: string): Promise<string> {
  const hash = createHash('sha256')
  await pipeline(createReadStream(path, { highWaterMark: PIECE }), hash)
  return hash.digest('hex')
}
