import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { Redis } from 'ioredis'
import { PeerServer } from '../../test/support/peer-server.ts'
import { waitUntil } from '../../test/support/wait-until.ts'
import { ForkedProcess } from '../support/forked-process.ts'
import { cpuMicrosecondsOf, residentMiB } from '../support/process-cost.ts'
import type { Timing } from '../support/stopwatch.ts'
import type { Command, Load, Status } from './client-process.ts'

type Client = ForkedProcess<Command, Status>

/** A new process is busy with its start and its join for a while. That is no part of a first sync. */
const SETTLE_MS = 700
const SCRIPT = fileURLToPath(new URL('client-process.js', import.meta.url))

/** Processes that hold keys, and one that uses them. Their files are in `TMPDIR`, which must be on a disk. */
export abstract class System implements AsyncDisposable {
  protected readonly processes: Set<Client | PeerServer> = new Set()
  protected client: Client = this.spawn()
  readonly #root = mkdtempSync(join(tmpdir(), 'hearsay-bench-'))

  /** Returns the CPU time of all processes per operation, in microseconds, until every copy has the writes. */
  async run(load: Load): Promise<number> {
    const work = async (): Promise<void> => this.settle(await this.client.request(load))
    return (await cpuMicrosecondsOf([...this.processes], work)) / load.count
  }

  /** Returns the latency and the throughput of a load's writes. */
  async time(load: Load): Promise<Timing> {
    const status = await this.client.request({ ...load, isTimed: true })
    await this.settle(status)
    return status.timing as Timing
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop(...this.processes)
    rmSync(this.#root, { recursive: true, force: true })
  }

  protected async settle(_writer: Status): Promise<void> {}

  protected spawn(): Client {
    const child: Client = new ForkedProcess(SCRIPT)
    this.processes.add(child)
    return child
  }

  protected async stop(...processes: readonly (Client | PeerServer)[]): Promise<void> {
    await Promise.all(processes.filter((child) => this.processes.delete(child)).map((child) => child.kill()))
  }

  protected newFolder(): string {
    return mkdtempSync(join(this.#root, 'data-'))
  }
}

/** Two encrypted replicas of a store, one of which is the client. */
export class StoreSystem extends System {
  readonly #replica = this.spawn()
  #isDurable = false
  #writer: Status | undefined

  async start(isDurable: boolean): Promise<void> {
    this.#isDurable = isDurable
    for (const child of [this.client, this.#replica]) {
      const status = await child.request({ type: 'join', address: this.#writer?.address })
      this.#writer ??= status
      await this.#open(child)
    }
  }

  /** Returns the CPU time of all processes until a running node that opens the store has all keys, in milliseconds. */
  async sync(sample: Load): Promise<number> {
    const newcomer = this.spawn()
    await newcomer.request({ type: 'join', address: this.#writer?.address })
    await sleep(SETTLE_MS)
    const cpu = await cpuMicrosecondsOf([...this.processes], async () => {
      await this.#open(newcomer)
      await newcomer.request({ type: 'await', digest: this.#writer?.digest })
    })
    await newcomer.request(sample)
    await newcomer.request({ type: 'leave' })
    await this.stop(newcomer)
    return cpu / 1000
  }

  /** Returns the resident memory of the second replica, which includes the mapped pages of its file. */
  async residentBytes(shrinks: boolean): Promise<number> {
    await this.#replica.request({ type: 'collect-garbage', shrinks })
    return 2 ** 20 * residentMiB(this.#replica.pid)
  }

  protected override async settle(writer: Status): Promise<void> {
    this.#writer = writer
    await this.#replica.request({ type: 'await', digest: writer.digest })
  }

  #open(child: Client): Promise<Status> {
    return child.request({ type: 'store', folder: this.#isDurable ? this.newFolder() : undefined })
  }
}

/** The members of an encrypted map with data directories, one of which is the client. */
export class MapSystem extends System {
  readonly #dataDir = this.newFolder()

  async start(members: number): Promise<void> {
    const { address } = await this.#open()
    while (this.processes.size < members)
      await this.spawn().request({ type: 'map', address, dataDir: this.newFolder() })
  }

  /** Kills the only member. Returns the milliseconds from spawning the next one until it has run `load`. */
  async restart(load: Load): Promise<number> {
    await this.stop(this.client)
    const startedAt = performance.now()
    this.client = this.spawn()
    await this.#open()
    await this.client.request(load)
    return performance.now() - startedAt
  }

  #open(): Promise<Status> {
    return this.client.request({ type: 'map', address: undefined, dataDir: this.#dataDir })
  }
}

/** A Redis server, and the connection that controls it. */
interface Server {
  readonly process: PeerServer
  readonly control: Redis
}

/** Redis without encryption, and a client that pipelines. Durable servers have `appendfsync always`. */
export class RedisSystem extends System {
  readonly #folder = this.newFolder()
  #isDurable = false
  #primary!: Server
  #replica: Server | undefined

  async start({ isDurable, hasReplica }: { readonly isDurable: boolean; readonly hasReplica: boolean }): Promise<void> {
    this.#isDurable = isDurable
    await this.#startPrimary()
    if (hasReplica) await this.#follow((this.#replica = await this.#startServer(this.newFolder())))
  }

  /** Returns the CPU time until a running server that becomes a replica has all keys, in milliseconds. */
  async sync(): Promise<number> {
    const newcomer = await this.#startServer(this.newFolder())
    await sleep(SETTLE_MS)
    const before = await childrenCpuMs(this.#primary)
    const cpu = await cpuMicrosecondsOf([...this.processes], () => this.#follow(newcomer))
    await untilInfo(this.#primary, 'persistence', /rdb_bgsave_in_progress:0/)
    const forkMs = (await childrenCpuMs(this.#primary)) - before
    if ((await newcomer.control.dbsize()) !== (await this.#primary.control.dbsize()))
      throw new Error('keys are missing')
    await this.stop(newcomer.process)
    return cpu / 1000 + forkMs
  }

  /** Kills Redis and the client. Returns the milliseconds from spawning Redis until a new client has run `load`. */
  async restart(load: Load): Promise<number> {
    await this.stop(this.client, this.#primary.process)
    const startedAt = performance.now()
    this.client = this.spawn()
    await this.#startPrimary()
    await this.client.request(load)
    return performance.now() - startedAt
  }

  /** Returns the resident memory of the replica. */
  async residentBytes(): Promise<number> {
    return 2 ** 20 * residentMiB((this.#replica ?? this.#primary).process.pid)
  }

  protected override async settle(): Promise<void> {
    if (this.#replica === undefined) return
    await this.#primary.control.pipeline().set('mark', '').wait(1, 0).exec()
  }

  async #startPrimary(): Promise<void> {
    this.#primary = await this.#startServer(this.#folder)
    await this.client.request({ type: 'redis', address: this.#primary.process.address })
  }

  async #startServer(folder: string): Promise<Server> {
    const persistence = this.#isDurable
      ? ['--appendonly', 'yes', '--appendfsync', 'always']
      : ['--repl-diskless-load', 'swapdb']
    const args = ['--dir', folder, '--repl-diskless-sync-delay', '0', ...persistence]
    const process = await PeerServer.start('redis-server', args)
    this.processes.add(process)
    const options = { retryStrategy: () => null, enableReadyCheck: false } // the connection ends with the server
    const server = { process, control: new Redis(`redis://${process.address}`, options).on('error', () => {}) }
    await untilInfo(server, 'persistence', /^loading:0/m)
    return server
  }

  async #follow(replica: Server): Promise<void> {
    await replica.control.call('REPLICAOF', ...this.#primary.process.address.split(':'))
    await untilInfo(replica, 'replication', /master_link_status:up/)
  }
}

/** Returns the CPU time of the forks that have ended. Such a process writes the snapshot for a new replica. */
async function childrenCpuMs({ control }: Server): Promise<number> {
  const times = (await control.info('cpu')).matchAll(/_children:([\d.]+)/g)
  return times.reduce((sum, [, seconds]) => sum + 1000 * Number(seconds), 0)
}

async function untilInfo({ control }: Server, section: string, pattern: RegExp): Promise<void> {
  await waitUntil(`Redis reports ${pattern}`, async () => pattern.test(await control.info(section)), { everyMs: 10 })
}
