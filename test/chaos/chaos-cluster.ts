import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { primaryIp, RoutedHosts } from '../nat/routed-hosts.ts'
import { TestProcess } from '../support/child-process.ts'
import { builtScript } from '../support/project.ts'
import { waitUntil } from '../support/wait-until.ts'
import type { ClientPlan } from './client-process.ts'
import { type History, readHistory } from './history.ts'

/** A running client. Its node is named after its host. */
export interface Client {
  readonly host: number
  readonly process: TestProcess
}

const RULESET = `add table ip router
add chain ip router forward { type filter hook forward priority filter; }
`

/** Clients in network namespaces, which all have the same seeds: every host that is or will be in use. Requires root. */
export class ChaosCluster implements AsyncDisposable {
  /** The clients that are meant to be running, oldest first. */
  readonly running: Client[] = []
  /** How often the clients have emitted each warning. */
  readonly warnings: Map<string, number> = new Map()
  /** The histories are kept here unless {@link removeHistories} is called. */
  readonly folder: string
  readonly #network: RoutedHosts
  readonly #seeds: readonly string[]
  readonly #started: Client[] = []
  #hostsUsed = 0

  constructor(hosts: number) {
    this.#network = new RoutedHosts('chaos', hosts, RULESET)
    this.#seeds = Array.from({ length: hosts }, (_, host) => primaryIp(host))
    this.folder = mkdtempSync(join(tmpdir(), 'hearsay-chaos-'))
  }

  /** Starts a client, by default on an unused host, and waits until it is publishing. */
  async start(host: number = this.#hostsUsed++): Promise<void> {
    const number = this.#started.length
    const plan: ClientPlan = { client: number, name: `n${host}`, seeds: this.#seeds, historyPath: this.#pathOf(number) }
    const command = [process.execPath, builtScript('test/chaos/client-process.js'), JSON.stringify(plan)]
    let isReady = false
    const child = new TestProcess('ip', this.#network.argumentsFor(host, command), {}, (line) => {
      const [first, code = ''] = line.split(' ')
      isReady ||= first === 'ready'
      if (first === 'warning:') this.warnings.set(code, (this.warnings.get(code) ?? 0) + 1)
    })
    const client = { host, process: child }
    this.#started.push(client)
    this.running.push(client)
    await waitUntil(`n${host} is ready`, () => this.assertRunning() && isReady, { seen: () => child.output })
  }

  /** Stops a client, with SIGTERM for a graceful leave, and waits until it has exited. */
  async stop(client: Client, signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    this.assertRunning()
    this.running.splice(this.running.indexOf(client), 1)
    const { child } = client.process
    child.kill(signal)
    await waitUntil(`n${client.host} has exited`, () => (child.exitCode ?? child.signalCode) !== null)
    if (signal === 'SIGTERM' && child.exitCode !== 0) throw new Error(`a leave failed: ${client.process.output}`)
  }

  /** Sends a signal to all running clients. */
  signalAll(signal: NodeJS.Signals): void {
    for (const client of this.running) client.process.signal(signal)
  }

  /** Drops all packets from some clients' hosts to others'. */
  block(from: readonly Client[], to: readonly Client[]): void {
    const addresses = (clients: readonly Client[]): string => `{ ${clients.map(({ host }) => primaryIp(host)).join()} }`
    this.#network.apply(
      `add rule ip router forward ip saddr ${addresses(from)} ip daddr ${addresses(to)} counter drop\n`,
    )
  }

  /** Removes all blocks, and returns the number of packets that they dropped. */
  heal(): number {
    const dropped = this.#network.counters().reduce((sum, packets) => sum + packets, 0)
    this.#network.apply('flush chain ip router forward\n')
    return dropped
  }

  /** @throws {Error} If a client has exited by itself. */
  assertRunning(): true {
    const crashed = this.running.find(({ process: { child } }) => (child.exitCode ?? child.signalCode) !== null)
    if (crashed !== undefined) throw new Error(`n${crashed.host} crashed: ${crashed.process.output}`)
    return true
  }

  /** Reads the histories of all clients that ever ran. */
  histories(): History[] {
    return this.#started.map((_, number) => readHistory(this.#pathOf(number)))
  }

  removeHistories(): void {
    rmSync(this.folder, { recursive: true, force: true })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#started.map((client) => client.process.kill()))
    this.#network[Symbol.dispose]()
  }

  #pathOf(client: number): string {
    return join(this.folder, `client-${client}.jsonl`)
  }
}
