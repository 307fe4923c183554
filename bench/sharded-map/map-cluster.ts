import type { TlsFiles } from 'hearsay-common/node'
import { builtScript } from '../../test/support/project.ts'
import { ForkedProcess } from '../support/forked-process.ts'
import { cpuMicrosecondsOf, residentMiB } from '../support/process-cost.ts'
import { type ReplicatedRedis, startReplicatedRedis, usedBytesOf } from '../support/redis.ts'
import type { Timing } from '../support/stopwatch.ts'
import type { Command, Load, Result } from './member-process.ts'

type Member = ForkedProcess<Command, Result>

/** Bytes that are in use, and that are resident. */
export type Memory = Readonly<Record<'used' | 'resident', number>>

const SCRIPT = builtScript('bench/sharded-map/member-process.js')

/** Three application processes, with either an encrypted map and one backup, or a Redis primary and one replica. */
export class MapCluster implements AsyncDisposable {
  readonly members: readonly [Member, Member, Member] = [
    new ForkedProcess(SCRIPT),
    new ForkedProcess(SCRIPT),
    new ForkedProcess(SCRIPT),
  ]
  /** The URL of Redis, or the address of a member. */
  address = ''
  #redis: ReplicatedRedis | undefined

  static async hearsay(): Promise<MapCluster> {
    const cluster = new MapCluster()
    let seed: string | undefined
    for (const member of cluster.members) seed = (await member.request({ type: 'hearsay', seed })).address
    cluster.address = seed as string
    return cluster
  }

  /** With `tls`, Redis gives the same guarantees as a map: it encrypts, and each write waits for the replica. */
  static async redis(tls?: TlsFiles): Promise<MapCluster> {
    const cluster = new MapCluster()
    const { url } = (cluster.#redis = await startReplicatedRedis(tls))
    cluster.address = url
    const settings = { url, ...(tls && { ca: tls.ca, waits: true }) }
    await Promise.all(cluster.members.map((member) => member.request({ type: 'redis', ...settings })))
    return cluster
  }

  /** Returns the CPU time of all processes until `work` resolves, in microseconds. */
  cpuOf(work: () => Promise<unknown>): Promise<number> {
    return cpuMicrosecondsOf([...this.members, ...(this.#redis?.servers ?? [])], work)
  }

  /** Runs a load on the first process. Returns the CPU time of all processes per operation, in microseconds. */
  async run(load: Load): Promise<number> {
    return (await this.cpuOf(() => this.members[0].request(load))) / load.count
  }

  /** Runs a load on the first process, and returns its latency and throughput. */
  async time(load: Load): Promise<Timing> {
    return (await this.members[0].request({ ...load, isTimed: true })).timing as Timing
  }

  /** Returns the memory of the processes that hold the keys, after a garbage collection. */
  async memory(): Promise<Memory> {
    const rested = await Promise.all(this.members.map((member) => member.request({ type: 'rest' })))
    const servers = this.#redis?.servers
    const used = servers ? await Promise.all(servers.map(usedBytesOf)) : rested.map(({ usedBytes = 0 }) => usedBytes)
    return {
      used: used.reduce((sum, bytes) => sum + bytes),
      resident: (servers ?? this.members).reduce((sum, { pid }) => sum + 2 ** 20 * residentMiB(pid), 0),
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.members.map((member) => member.kill()), this.#redis?.[Symbol.asyncDispose]()])
  }
}
