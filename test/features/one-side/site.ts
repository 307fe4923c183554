import { parseAddress } from 'hearsay-common'
import type { PeerId } from '../../../packages/hearsay/src/core/env.ts'
import type { Network } from '../../../packages/hearsay/src/host/network.ts'
import type { HearsayNode, Plugin } from '../../../packages/hearsay/src/index.ts'
import { createProbes, type Probes } from '../../../packages/hearsay/src/platform/lifecycle/probes.ts'
import { type ShardedMap, type ShardedMapOptions, shardedMap, witness } from '../../../packages/hearsay/src/plugins.ts'
import {
  MemoryDisk,
  type VirtualNetwork,
  type VirtualNodeOptions,
  virtualNetwork,
} from '../../../packages/hearsay/src/testing/index.ts'
import { SECOND } from '../../simulation/whole-node/plan.ts'

/** The DNS name that lists all containers. */
export const SERVICE = 'app'

/** A running process. */
export interface Worker {
  readonly machine: Machine
  readonly node: HearsayNode<[ReturnType<typeof shardedMap>]>
  /** Undefined on a witness. */
  readonly map: ShardedMap<number> | undefined
  readonly probes: Probes
  /** Whether a load balancer sends it requests: from the time that it is first ready, until it begins to stop. */
  takesRequests: boolean
  /** When it last warned with each code. */
  readonly warnedAt: Map<string, number>
}

/** How a machine differs from a server with a data directory. */
export interface MachineOptions {
  /** Default: the site's number of workers. */
  readonly workers?: number
  /** Default: the site's seeds. */
  readonly join?: readonly string[]
  /** `null` gives it no data directory. Default: an empty disk. */
  readonly disk?: MemoryDisk | null
  readonly isWitness?: boolean
  readonly map?: ShardedMapOptions<number>
}

/** A server or a container. A virtual node has an address of its own, so a zone and a shared disk stand for its machine. */
export interface Machine {
  readonly name: string
  readonly options: MachineOptions
  disk: MemoryDisk | null
  /** A closed node for each address of the machine. */
  readonly ports: HearsayNode[]
  workers: Worker[]
  /** The DNS names that resolve to its addresses. */
  hostNames: readonly string[]
}

/** The machines of one scenario, and what can happen to them. Every node has the default settings. */
export class Site {
  readonly net: VirtualNetwork
  /** The number of workers on a machine. */
  readonly size: number
  readonly machines: Machine[] = []
  /** The option `join` of a machine. */
  seeds: readonly string[] = []
  /** The messages that the nodes have printed for the operator, apart from warnings. */
  readonly notices: string[] = []
  readonly warnings: { readonly machine: Machine; readonly code: string; readonly message: string }[] = []
  /** The number of `loss` events. */
  losses = 0
  #started = 0

  constructor(seed: number, size: number) {
    this.net = virtualNetwork({ seed, trace: 'off' })
    this.size = size
  }

  /** Adds a machine on which no process runs yet. It has one spare port, for deploys. */
  async add(name: string, options: MachineOptions = {}): Promise<Machine> {
    const { disk = new MemoryDisk(() => this.net.now), workers = this.size } = options
    const machine: Machine = { name, options: { ...options, workers }, disk, ports: [], workers: [], hostNames: [name] }
    for (let left = workers + Number(disk?.isEphemeral === false); left > 0; left--) {
      const port = await this.net.createNode()
      this.net.crash(port)
      machine.ports.push(port)
    }
    this.machines.push(machine)
    return machine
  }

  /** Adds a container without a volume, and lists it under {@link SERVICE}. */
  async addContainer(hasDataDir: boolean): Promise<Machine> {
    const disk = hasDataDir ? Object.assign(new MemoryDisk(() => this.net.now), { isEphemeral: true }) : null
    const container = await this.add(`pod-${this.machines.length}`, { disk, join: [SERVICE] })
    container.hostNames = [SERVICE]
    return container
  }

  /** Starts the missing workers of some machines. */
  async start(...machines: readonly Machine[]): Promise<void> {
    for (const machine of machines) {
      while (machine.workers.length < (machine.options.workers ?? 0)) await this.startWorker(machine)
      for (const port of this.#freePorts(machine)) this.net.crash(await this.net.restart(port, IDLE)) // now it refuses
    }
  }

  /** Starts a process on the first free port, under a new name. */
  async startWorker(machine: Machine): Promise<Worker> {
    const { disk, options } = machine
    const port = this.#freePorts(machine)[0] as HearsayNode
    const node = (await this.net.restart(port, {
      name: `${machine.name}-${this.#started++}`,
      zone: machine.name,
      join: options.join ?? this.seeds,
      plugins: [options.isWitness === true ? witness() : shardedMap(), this.#environment()],
      ...(disk === null ? { dataDir: undefined } : { dataDir: '/data', disk }),
    })) as unknown as Worker['node']
    node.on('warning', ({ code, message }) => this.warnings.push({ machine, code, message }))
    const map = options.isWitness === true ? undefined : node.shardedMap<number>('shop', options.map)
    const probes = createProbes(node, { waitFor: map === undefined ? [] : [map] })
    const worker = { machine, node, map, probes, takesRequests: false, warnedAt: new Map<string, number>() }
    node.on('warning', ({ code }) => worker.warnedAt.set(code, this.net.now))
    map?.on('loss', () => this.losses++)
    map?.ready({ timeoutMs: Infinity }).then(
      () => (worker.takesRequests = machine.workers.includes(worker)),
      () => {},
    )
    machine.workers.push(worker)
    return worker
  }

  /** Stops processes gracefully, all at once. */
  async stop(workers: readonly Worker[]): Promise<void> {
    for (const worker of workers) worker.takesRequests = false
    await this.net.settle(Promise.all(workers.map(({ node }) => node.leave())))
    this.kill(workers)
  }

  /** Ends processes like `kill -9`. */
  kill(workers: readonly Worker[]): void {
    for (const worker of workers) {
      worker.takesRequests = false
      worker.machine.workers = worker.machine.workers.filter((other) => other !== worker)
      this.net.crash(worker.node)
    }
  }

  cutPower(...machines: readonly Machine[]): void {
    for (const { ports, workers } of machines) {
      for (const port of ports) this.net.cutPower(port)
      this.kill(workers)
    }
  }

  /** Stops a machine's workers gracefully, and switches it off. */
  async shutDown(machine: Machine): Promise<void> {
    await this.stop(machine.workers)
    await this.net.advance(SECOND / 10)
    this.cutPower(machine)
  }

  /** Cuts some machines off from all others, until `net.heal()`. */
  isolate(...machines: readonly Machine[]): void {
    const portsOf = (some: readonly Machine[]): HearsayNode[] => some.flatMap(({ ports }) => ports)
    this.net.partition(portsOf(machines), portsOf(this.machines.filter((other) => !machines.includes(other))))
  }

  #freePorts({ ports, workers }: Machine): HearsayNode[] {
    return ports.filter(({ address }) => !workers.some(({ node }) => node.address === address))
  }

  /** Returns a plugin that gives a node this site's DNS, and collects its notices. */
  #environment(): Plugin {
    return {
      name: 'site',
      setup: ({ host }) => {
        const { book } = host as unknown as Network // a virtual host is also its network
        const resolve = async (name: string, port: number): Promise<readonly PeerId[]> => {
          const numeric = book.internText(name, port)
          if (numeric !== undefined) return [numeric]
          const found = this.machines.flatMap(({ hostNames, ports, options }) =>
            hostNames.includes(name) ? ports.slice(0, options.workers) : [],
          )
          if (found.length === 0) throw Object.assign(new Error(`${name} has no address`), { code: 'ENOTFOUND' })
          return found.map(({ address }) => book.internText(parseAddress(address).host, port) as PeerId)
        }
        Object.assign(host, { resolve, notify: (message: string) => this.notices.push(message) })
        return {}
      },
    }
  }
}

const IDLE: VirtualNodeOptions = { name: 'idle', join: [], dataDir: undefined, plugins: [] }
