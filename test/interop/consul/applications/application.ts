import { setTimeout as sleep } from 'node:timers/promises'
import { waitUntil } from '../../../support/wait-until.ts'
import type { Host } from './hosts.ts'

/** A program that runs on every host, and relies on Consul's API so that only one host writes at a time. */
export interface Application {
  readonly name: string
  /** The pause between two writes through one host. */
  readonly pauseMs: number
  /** Starts it, with the first host as the leader. */
  start(): Promise<void>
  /** Resolves to whether a host acts as the primary or lock holder now. */
  isLeader(host: Host): Promise<boolean>
  /** Resolves if a host acknowledges a write. */
  write(host: Host, id: string): Promise<void>
  /** Resolves to the ids of all writes. */
  read(host: Host): Promise<string[]>
  /** Kills its processes on a host with SIGKILL. Returns the function that starts them again. */
  kill(host: Host): Promise<() => Promise<void>>
  /** Resolves to whether every host could take over. */
  isHealthy(): Promise<boolean>
  /** The control: makes a second host act as the leader. */
  plantSecondLeader?(): Promise<void>
}

const SAMPLE_MS = 100
const TIMEOUT_MS = 120_000

/** Writes through every host of an application, and watches for a second leader. */
export class Workload {
  readonly application: Application
  readonly acknowledged: { readonly id: string; readonly host: Host }[] = []
  /** The times at which there were two leaders. */
  readonly overlaps: string[] = []
  /** When each host was last seen to lead, and since when it has led. */
  readonly terms: Map<Host, { readonly from: number; readonly until: number }> = new Map()
  samples = 0
  readonly #hosts: readonly Host[]
  readonly #writers: Promise<void>[]
  #writes = 0
  #isWriting = true
  #lastError = ''

  constructor(application: Application, hosts: readonly Host[]) {
    this.application = application
    this.#hosts = hosts
    this.#writers = hosts.map((host) => this.#write(host))
    void this.#watch()
  }

  /** Waits until a host is the leader, and returns it. */
  async leader(): Promise<Host> {
    let leaders: Host[] = []
    await this.until('has a leader', async () => (leaders = await this.#leaders(this.#hosts)).length > 0)
    return leaders[0] as Host
  }

  /** Waits until a write that starts from now on is acknowledged by one of some hosts. Returns the milliseconds. */
  progress(hosts: readonly Host[]): Promise<number> {
    const first = this.#writes
    const isNew = ({ id, host }: Workload['acknowledged'][number]): boolean =>
      Number(id) >= first && hosts.includes(host)
    return this.until('acknowledges a write', () => this.acknowledged.some(isNew))
  }

  async stopWriting(): Promise<void> {
    this.#isWriting = false
    await Promise.all(this.#writers)
  }

  /** Returns the acknowledged writes that the application does not have. */
  async lost(): Promise<string[]> {
    let stored: string[] | undefined
    const read = (host: Host): Promise<unknown> => this.application.read(host).then((ids) => (stored = ids), String)
    await this.until('can be read', async () => {
      for (const host of this.#hosts) if (stored === undefined) await read(host)
      return stored !== undefined
    })
    return this.acknowledged.flatMap(({ id }) => (stored?.includes(id) === true ? [] : id))
  }

  until(what: string, condition: () => boolean | Promise<boolean>): Promise<number> {
    const options = { timeoutMs: TIMEOUT_MS, everyMs: SAMPLE_MS, seen: () => this.#lastError }
    return waitUntil(`${this.application.name} ${what}`, condition, options)
  }

  async #write(host: Host): Promise<void> {
    while (this.#isWriting) {
      const id = String(this.#writes++)
      await this.application.write(host, id).then(
        () => this.acknowledged.push({ id, host }),
        (error: unknown) => (this.#lastError = `${host.name}: ${String(error)}`),
      )
      await sleep(this.application.pauseMs)
    }
  }

  /** The answers of one sample are not simultaneous, so two leaders count only if both still lead after it. */
  async #watch(): Promise<never> {
    for (let previous: Host[] = []; ; this.samples++) {
      const claimed = await this.#leaders(this.#hosts)
      for (const host of claimed) {
        const from = previous.includes(host) ? this.terms.get(host)?.from : undefined
        this.terms.set(host, { from: from ?? performance.now(), until: performance.now() })
      }
      previous = claimed
      const leaders = claimed.length > 1 ? await this.#leaders(claimed) : []
      if (leaders.length > 1)
        this.overlaps.push(`${new Date().toISOString()} ${leaders.map(({ name }) => name).join()}`)
      await sleep(SAMPLE_MS)
    }
  }

  async #leaders(hosts: readonly Host[]): Promise<Host[]> {
    const answers = await Promise.all(hosts.map((host) => this.application.isLeader(host).catch(() => false)))
    return hosts.filter((_, at) => answers[at])
  }
}
