import { parseAddress } from 'hearsay-common'
import { MemoryDisk, type VirtualNetwork, virtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'
import { randomStream } from '../whole-node/plan.ts'
import type { AppProcess } from './app-process.ts'
import { areConnected, type Host, type Partition } from './host.ts'
import { Instance } from './instance.ts'
import { RecordService } from './record-service.ts'

/** The availability zones. */
export const ZONES: readonly string[] = ['zone-a', 'zone-b', 'zone-c']

/** The hosts and the network below a platform, and the faults that can hit them. */
export class Datacenter {
  readonly net: VirtualNetwork
  /** Varies the platform's timing. */
  readonly random: () => number
  readonly hosts: Host[] = []
  readonly database: RecordService
  /** Whether the processes that start from now on have the option `witness`. */
  usesRecord = false
  /** Every process that has ever started, oldest first. */
  readonly processes: AppProcess[] = []
  /** Every partition that has ever begun. */
  readonly partitions: Partition[] = []
  /** The zones without power, in which no host can start. */
  readonly darkZones: Set<string> = new Set()
  /** Called just before a process ends, while it still has its memory. */
  beforeExit: (process: AppProcess) => void = () => {}
  /** Called just after a process has ended. */
  afterExit: (process: AppProcess) => void = () => {}
  #dnsOutages = 0
  /** The instances, by their index in the virtual network. */
  readonly #instances: Instance[] = []

  constructor(seed: number) {
    this.net = virtualNetwork({ seed, trace: 'off' })
    this.database = new RecordService(this.net, randomStream(seed, 'record'))
    this.random = randomStream(seed, 'platform')
    this.net.simulation.network.addRule((from, to) => (this.#passes(from, to) ? 'pass' : 'drop'))
  }

  /** The processes that have not ended, oldest first. */
  get running(): AppProcess[] {
    return this.processes.filter(({ isRunning }) => isRunning)
  }

  /** Whether every lookup times out. */
  get isDnsDown(): boolean {
    return this.#dnsOutages > 0
  }

  addHost(zone: string): Host {
    const host: Host = { name: `host-${this.hosts.length}`, zone, power: 'on', partition: undefined }
    this.hosts.push(host)
    return host
  }

  /** Returns an empty file system. An ephemeral one is a container's own, or an `emptyDir`. */
  createDisk(isEphemeral: boolean): MemoryDisk {
    return Object.assign(new MemoryDisk(() => this.net.now), { isEphemeral })
  }

  /** Gives a container or a machine a new address, which refuses connections until a process starts there. */
  async createInstance(name: string, host: Host): Promise<Instance> {
    const placeholder = await this.net.createNode()
    this.net.crash(placeholder)
    const instance = new Instance(this, name, host, parseAddress(placeholder.address).host, placeholder)
    this.#instances[this.net.indexOf(placeholder)] = instance
    return instance
  }

  /** Ends a host's processes without a packet to their peers. */
  cutPower(host: Host, power: 'off' | 'lost'): void {
    if (host.power === 'lost') return
    for (const process of this.running) if (process.instance.host === host) process.losePower()
    host.power = power
  }

  restorePower(host: Host): void {
    if (host.power === 'off') host.power = 'on'
  }

  /** Cuts the power of a zone. Returns a function that restores it. */
  darken(zone: string, power: 'off' | 'lost'): () => void {
    const hosts = this.hosts.filter((host) => host.zone === zone)
    this.darkZones.add(zone)
    for (const host of hosts) this.cutPower(host, power)
    return () => {
      this.darkZones.delete(zone)
      for (const host of hosts) this.restorePower(host)
    }
  }

  /** Stops the name servers. Returns a function that starts them again. */
  failDns(): () => void {
    this.#dnsOutages++
    return () => void this.#dnsOutages--
  }

  /** Cuts off those of some hosts that are in no partition yet. Returns a function that heals the partition. */
  partition(candidates: readonly Host[], sparesControlPlane: boolean): () => void {
    const hosts = candidates.filter((host) => host.partition === undefined)
    const partition: Partition = { hosts, sparesControlPlane, from: this.net.now, to: Infinity }
    for (const host of hosts) host.partition = partition
    this.partitions.push(partition)
    return () => {
      partition.to = this.net.now
      for (const host of hosts) host.partition = undefined
    }
  }

  #passes(from: number, to: number): boolean {
    const sender = this.#instances[from]
    const receiver = this.#instances[to]
    return sender?.isAttached === true && receiver?.isAttached === true && areConnected(sender.host, receiver.host)
  }
}
