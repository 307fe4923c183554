import { appendFileSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import {
  createKeyPair,
  issueCertificate,
  type KeyPair,
  type StrictOptions,
} from '../../../packages/hearsay/src/index.ts'
import { primaryIp, RoutedHosts } from '../nat/routed-hosts.ts'
import { ShardingObserver } from '../../features/ring/observer.ts'
import { TestProcess } from '../../support/child-process.ts'
import { entriesOf, entryReader, entryWriter } from '../../support/history-file.ts'
import { builtScript } from '../../support/project.ts'
import { waitUntil } from '../../support/wait-until.ts'
import { type ClientPlan, COMMANDS } from './client-plan.ts'
import { type History, monotonicNow, readHistory } from './history.ts'
import type { StateEntry, StateObservation } from './state-history.ts'

/** A client's process. Its node is named after its host. */
export interface Client {
  /** Its position among all clients that ever ran. */
  readonly number: number
  readonly host: number
  /** The folder with its durable state. */
  readonly disk: string
  readonly process: TestProcess
}

/** Where a client starts. By default, it gets the host that has been unused for longest, and an empty disk. */
export type Placement = Partial<Pick<Client, 'host' | 'disk'>>

const RING_KEYS = 100

const RULESET = `add table ip router
add chain ip router forward { type filter hook forward priority filter; }
`

/** Clients in network namespaces, which all have the same seeds: every host that is or will be in use. Requires root. */
export class ChaosCluster implements AsyncDisposable {
  /** The clients that are meant to be running, oldest first. */
  readonly running: Client[] = []
  /** How often the clients have emitted each warning. */
  readonly warnings: Map<string, number> = new Map()
  /** The histories and disks are kept here unless {@link removeFolder} is called. */
  readonly folder: string
  readonly sharding: ShardingObserver
  /** Set it once only graceful leaves will follow. */
  isDeploying = false
  readonly #network: RoutedHosts
  readonly #seeds: readonly string[]
  readonly #tombstoneMs: number
  /** Set in strict mode. */
  readonly #operator: KeyPair | undefined
  readonly #started: Client[] = []
  readonly #freeHosts: Set<number>
  readonly #recordState: (client: number, observation: StateObservation) => void
  readonly #stateReaders: (() => StateEntry[])[]
  readonly #stateEntries: StateEntry[] = []

  constructor(hosts: number, tombstoneMs: number, isStrict: boolean) {
    this.#operator = isStrict ? createKeyPair() : undefined
    this.#network = new RoutedHosts('chaos', hosts, RULESET)
    this.#seeds = Array.from({ length: hosts }, (_, host) => primaryIp(host))
    this.#freeHosts = new Set(this.#seeds.keys())
    this.#tombstoneMs = tombstoneMs
    this.folder = mkdtempSync(join(tmpdir(), 'hearsay-chaos-'))
    this.sharding = new ShardingObserver(this)
    const path = join(this.folder, 'state-cluster.jsonl')
    this.#recordState = entryWriter(path)
    this.#stateReaders = [entryReader(path)]
  }

  /** Starts a client, and waits until it has synced and is publishing and writing. */
  async start(placement: Placement = {}): Promise<void> {
    let isReady = false
    const client = this.#spawn(placement, false, () => (isReady = true))
    this.running.push(client)
    const seen = (): string => client.process.output
    await waitUntil(`n${client.host} is ready`, () => this.assertRunning() && isReady, { seen })
  }

  /** Runs a short job to its end. */
  async runJob(): Promise<void> {
    await this.#awaitExit(this.#spawn({}, true), 0)
  }

  /** Makes a client leave, and waits until it has exited. */
  async leave(client: Client, command: 'leave' | 'leaveInHaste' = 'leave'): Promise<void> {
    await this.#stop(client, COMMANDS[command], 0)
  }

  /** Kills a client. `isDiskLost` means that no client will start with the current content of its disk. */
  async kill(client: Client, isDiskLost: boolean): Promise<void> {
    this.sharding.record(client.number, { type: 'killed' })
    await this.#stop(client, 'SIGKILL', null)
    this.#recordState(client.number, { type: 'killed', isDiskLost })
  }

  /** Gives a command to some clients, by default to all that are running. */
  command(command: keyof typeof COMMANDS, clients: readonly Client[] = this.running): void {
    for (const client of clients) client.process.signal(COMMANDS[command])
  }

  /** Makes all running clients take a snapshot, and returns the state history that includes it. */
  async snapshot(): Promise<readonly StateEntry[]> {
    const requestedAt = monotonicNow()
    this.command('snapshot')
    await waitUntil('all clients have taken a snapshot', () => {
      const snapshots = entriesOf(this.stateHistory(), 'snapshot').filter(({ at }) => at > requestedAt)
      return (
        this.assertRunning() && this.running.every(({ number }) => snapshots.some(({ client }) => client === number))
      )
    })
    return this.stateHistory() // read again, to include every write that a snapshot shows
  }

  /** Records that all running clients have shown the writes that were acknowledged before `cutoff`. */
  recordCheckpoint(cutoff: number): void {
    this.#recordState(-1, { type: 'checkpoint', cutoff })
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

  /** Reads the topic history of a client. */
  history({ number }: Client): History {
    return readHistory(this.#pathOf(number))
  }

  /** Reads the topic histories of all clients that ever ran. */
  histories(): History[] {
    return this.#started.map((client) => this.history(client))
  }

  /** Reads the state histories of all clients that ever ran. The entries of each client are in order. */
  stateHistory(): readonly StateEntry[] {
    for (const read of this.#stateReaders) for (const entry of read()) this.#stateEntries.push(entry)
    return this.#stateEntries
  }

  /** Kills all clients, and removes their histories and disks. */
  async removeFolder(): Promise<void> {
    await Promise.all(this.#started.flatMap(({ process }) => [process.kill(), process.closed]))
    rmSync(this.folder, { recursive: true, force: true })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#started.map((client) => client.process.kill()))
    this.#network[Symbol.dispose]()
  }

  #spawn(placement: Placement, isJob: boolean, onReady?: () => void): Client {
    const number = this.#started.length
    const [freeHost = 0] = this.#freeHosts
    const { host = freeHost, disk = join(this.folder, `disk-${number}`) } = placement
    this.#freeHosts.delete(host)
    mkdirSync(disk, { recursive: true })
    const plan: ClientPlan = {
      client: number,
      name: `n${host}`,
      strict: this.#operator && newIdentity(`n${host}`, this.#operator),
      seeds: this.#seeds,
      historyPath: this.#pathOf(number),
      statePath: join(this.folder, `state-${number}.jsonl`),
      disk,
      tombstoneMs: this.#operator === undefined ? this.#tombstoneMs : undefined,
      isDeploying: this.isDeploying,
      isJob,
      folder: this.folder,
      keys: RING_KEYS,
      requestsPerStep: 1,
    }
    const command = [process.execPath, builtScript('test/e2e/chaos/client-process.js'), JSON.stringify(plan)]
    const child = new TestProcess('ip', this.#network.argumentsFor(host, command), {}, (line) => {
      const [first, code = ''] = line.split(' ')
      if (first === 'ready') onReady?.()
      if (first === 'warning:') this.warnings.set(code, (this.warnings.get(code) ?? 0) + 1)
      appendFileSync(join(this.folder, 'output.log'), `${monotonicNow()} client ${number} on n${host}: ${line}\n`)
    })
    const client = { number, host, disk, process: child }
    this.#started.push(client)
    this.#stateReaders.push(entryReader(plan.statePath))
    this.sharding.add(number)
    return client
  }

  async #stop(client: Client, signal: NodeJS.Signals, exitCode: number | null): Promise<void> {
    this.assertRunning()
    this.running.splice(this.running.indexOf(client), 1)
    client.process.signal(signal)
    await this.#awaitExit(client, exitCode)
  }

  async #awaitExit({ host, process }: Client, exitCode: number | null): Promise<void> {
    const { child } = process
    const seen = (): string => process.output
    await waitUntil(`n${host} has exited`, () => (child.exitCode ?? child.signalCode) !== null, { seen })
    if (child.exitCode !== exitCode) throw new Error(`n${host} failed: ${process.output}`)
    this.#freeHosts.add(host)
  }

  #pathOf(client: number): string {
    return join(this.folder, `client-${client}.jsonl`)
  }
}

/** Each start gets a new key, as a container would. */
function newIdentity(name: string, operator: KeyPair): StrictOptions {
  const { publicKey, privateKey } = createKeyPair()
  const certificate = issueCertificate({ name, publicKey, operatorKey: operator.privateKey })
  return { privateKey, certificate, operators: [operator.publicKey] }
}
