import type { TlsFiles } from 'hearsay-common/node'
import { builtScript } from '../../test/support/project.ts'
import { ForkedProcess } from '../support/forked-process.ts'
import { cpuMicrosecondsOf, residentMiB } from '../support/process-cost.ts'
import { type ReplicatedRedis, startReplicatedRedis } from '../support/redis.ts'
import type { Command, Load, Result } from './member-process.ts'

type Member = ForkedProcess<Command, Result>

const SCRIPT = builtScript('bench/sharded-map/member-process.js')

/** Three application processes, with either an encrypted map and one backup, or a Redis primary and one replica. */
export class MapCluster implements AsyncDisposable {
  readonly members: readonly [Member, Member, Member] = [
    new ForkedProcess(SCRIPT),
    new ForkedProcess(SCRIPT),
    new ForkedProcess(SCRIPT),
  ]
  #redis: ReplicatedRedis | undefined

  static async hearsay(): Promise<MapCluster> {
    const cluster = new MapCluster()
    let seed: string | undefined
    for (const member of cluster.members) seed = (await member.request({ type: 'hearsay', seed })).address
    return cluster
  }

  /** With `tls`, Redis gives the same guarantees as a map: it encrypts, and each write waits for the replica. */
  static async redis(tls?: TlsFiles): Promise<MapCluster> {
    const cluster = new MapCluster()
    const { url } = (cluster.#redis = await startReplicatedRedis(tls))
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

  /** Returns the resident memory of the processes that hold the keys, after a garbage collection. */
  async residentBytes(): Promise<number> {
    await Promise.all(this.members.map((member) => member.request({ type: 'rest' })))
    return (this.#redis?.servers ?? this.members).reduce((sum, { pid }) => sum + 2 ** 20 * residentMiB(pid), 0)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.members.map((member) => member.kill()), this.#redis?.[Symbol.asyncDispose]()])
  }
}
