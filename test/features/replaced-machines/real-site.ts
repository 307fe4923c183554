import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { createSwitch } from '../../interop/two-servers/server.ts'
import { Visitors } from '../../interop/two-servers/visitors.ts'
import { waitUntil } from '../../support/wait-until.ts'
import { JOIN_NAME, Machine, type Storage } from './real-machine.ts'
import { type ProbeResult, type Program, Worker } from './real-worker.ts'

/** The answers and messages that the users and the operator have got in one row. */
export interface RowResult {
  readonly name: string
  readonly problems: readonly string[]
  /** Measured times, in milliseconds. */
  readonly figures: Readonly<Record<string, number>>
  readonly notes: readonly string[]
  /** The last lines of each process. */
  readonly printed: readonly string[]
}

/** The paths of the application, with this build of hearsay and with an earlier one. */
export type Scripts = Readonly<Record<'current' | 'previous', string>>

/** No row permits these. */
const ALARM = /ERR_(INTERNAL|INVARIANT|KEYS_LOST)/
const FIRST_PORT = 8080
/** Many sites share the machine. */
const VISIT_EVERY_MS = 500
const PROBE_EVERY_MS = 1000
/** A new cluster chooses its voters, and copies its keys to their backups, within this time. */
const SETTLE_MS = 10_000

/** The machines of one site, their processes and their users. Create it on a private machine. */
export class Site {
  visitors: Visitors = new Visitors(VISIT_EVERY_MS)
  /** The variables of a cluster with several machines. All other options have their defaults. */
  readonly variables: Program['variables'] = {
    HEARSAY_BIND: '0.0.0.0:7946',
    HEARSAY_PORT_COUNT: '16',
    HEARSAY_JOIN: JOIN_NAME,
    HEARSAY_KEY: randomBytes(32).toString('base64'),
  }
  readonly scripts: Scripts
  readonly #machines: Machine[] = []
  /** The workers that get visitors. One that has exited stays here until the next row. */
  #workers: Worker[] = []
  #nextPort = FIRST_PORT
  #figures: Record<string, number> = {}
  #notes: string[] = []

  constructor(scripts: Scripts) {
    this.scripts = scripts
    createSwitch()
  }

  /** Adds a machine with a new address. The join name does not list it yet. */
  addMachine(storage: Storage): Machine {
    const machine = new Machine(this.#machines.length + 1, storage)
    this.#machines.push(machine)
    return machine
  }

  /** Makes the join name resolve to these machines, everywhere. */
  list(...machines: Machine[]): void {
    for (const machine of this.#machines) machine.list(machines)
  }

  /** Starts a process, which gets visitors at once. */
  start(machine: Machine, program: Partial<Program> = {}): Worker {
    const defaults = { script: this.scripts.current, variables: this.variables }
    const worker = new Worker(machine, this.#nextPort++, { ...defaults, ...program })
    this.#workers.push(worker)
    return worker
  }

  /** Starts a cluster with one process on each machine. Returns them, the oldest first. */
  async startCluster(count: number, storage: Storage, program: Partial<Program> = {}): Promise<Worker[]> {
    const workers: Worker[] = []
    for (let i = 0; i < count; i++) {
      const machine = this.addMachine(storage)
      this.list(...workers.map((worker) => worker.machine), machine)
      const worker = this.start(machine, program)
      await worker.untilReady()
      workers.push(worker)
    }
    await this.settle()
    return workers
  }

  /** Waits until a cluster whose machines have changed can lose one again. */
  async settle(): Promise<void> {
    await sleep(SETTLE_MS)
  }

  /**
   * Runs one situation while users visit every process, and prints the result. No request to a running process may
   * fail, unless the situation allows it. Afterward, every running process must know every login and logout.
   * @throws {Error} If the situation was interrupted, because later rows depend on its end.
   */
  async row(name: string, situation: () => Promise<unknown>): Promise<void> {
    const { visitors } = this
    console.error(name)
    this.#workers = this.#running
    visitors.expectService(...this.#workers)
    let isComplete = false
    const { problems } = await visitors.during(this.#workers, async () => {
      await visitors.untilBusy()
      await situation()
      await this.verify(...this.#running)
      isComplete = true
    })
    const linesOf = (worker: Worker): string[] => [...worker.lines].map((line) => `${worker.name}: ${line}`)
    const alarms = this.#workers.flatMap(linesOf).filter((line) => ALARM.test(line))
    const printed = this.#workers.flatMap((worker) => linesOf(worker).slice(-6))
    const result: RowResult = {
      name,
      problems: [...problems, ...alarms],
      figures: this.#figures,
      notes: this.#notes,
      printed,
    }
    console.log(JSON.stringify(result))
    for (const worker of this.#workers) worker.lines.clear()
    this.#figures = {}
    this.#notes = []
    if (!isComplete) throw new Error(`"${name}" was interrupted`)
  }

  /** Expects that the processes become ready, and then know every login and logout. */
  async verify(...workers: Worker[]): Promise<void> {
    for (const worker of workers) await worker.untilReady()
    for (const worker of workers) await this.visitors.verify(worker)
  }

  /** Waits until a process confirms a login, because `/readyz` can pass without a quorum. Records the time. */
  async untilServing(worker: Worker, figure: string, timeoutMs = 30_000): Promise<void> {
    const logsIn = (): Promise<boolean> => worker.request('POST', '/login').then(Boolean, () => false)
    this.#figures[figure] = await waitUntil(`${worker.name} serves`, logsIn, { everyMs: 200, timeoutMs })
  }

  /** Probes a process for some time. `/livez` must pass throughout, and `/readyz` must have the given result. */
  async expectProbes(worker: Worker, readiness: ProbeResult, durationMs: number): Promise<void> {
    const deadline = performance.now() + durationMs
    while (performance.now() < deadline) {
      const [readyz, livez] = await Promise.all([worker.probe('/readyz'), worker.probe('/livez')])
      this.visitors.expect(readyz === readiness, `/readyz of ${worker.name}: expected "${readiness}", got "${readyz}"`)
      this.visitors.expect(livez === 'passes', `/livez of ${worker.name}: expected "passes", got "${livez}"`)
      await sleep(PROBE_EVERY_MS)
    }
  }

  /** Kills every process, and forgets every session, so that the next row can start another cluster. */
  async reset(): Promise<void> {
    await Promise.all(this.#running.map((worker) => worker.process.kill()))
    this.visitors = new Visitors(VISIT_EVERY_MS)
  }

  /** Adds a remark to the result of the current row. */
  note(text: string): void {
    this.#notes.push(text)
  }

  get #running(): Worker[] {
    return this.#workers.filter(({ hasExited }) => !hasExited)
  }
}
