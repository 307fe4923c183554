import type { PeerId } from '../../../packages/hearsay/src/core/env.ts'
import type { Network } from '../../../packages/hearsay/src/host/network.ts'
import type { HearsayNode, Plugin } from '../../../packages/hearsay/src/index.ts'
import { shardedMap, witness } from '../../../packages/hearsay/src/plugins.ts'
import { SECOND } from '../whole-node/plan.ts'
import { AppProcess, type AppNode, type Environment, type Kernel, type Place } from './app-process.ts'
import type { Host } from './host.ts'
import type { RecordService } from './record-service.ts'

/** How long a resolver waits for a name server that does not answer. */
const DNS_TIMEOUT_MS = 5 * SECOND

/** The parts of the datacenter that an instance uses. */
export interface Surroundings extends Kernel {
  readonly isDnsDown: boolean
  readonly processes: AppProcess[]
  readonly database: RecordService
  readonly usesRecord: boolean
}

/** An address with a host name: a pod, a container or a machine. It runs one process at a time. */
export class Instance implements Place {
  /** The host name, which is also the default name of a node. */
  readonly name: string
  readonly host: Host
  readonly ip: string
  /** False once the platform has removed the network interface. The address is then silent. */
  isAttached = true
  /** The latest process, which may have ended. */
  process: AppProcess | undefined
  readonly #datacenter: Surroundings
  /** The virtual network identifies an address by any node that has had it. */
  readonly #placeholder: HearsayNode

  constructor(datacenter: Surroundings, name: string, host: Host, ip: string, placeholder: HearsayNode) {
    this.#datacenter = datacenter
    this.name = name
    this.host = host
    this.ip = ip
    this.#placeholder = placeholder
  }

  get isRunning(): boolean {
    return this.process?.isRunning === true
  }

  /** Starts the application. */
  async start(environment: Environment): Promise<AppProcess> {
    const { join, zone, disk, isWitness = false } = environment
    const client = this.#datacenter.database.connect(this.host)
    const node = await this.#datacenter.net.restart(this.#placeholder, {
      name: this.name,
      zone,
      join,
      plugins: [isWitness ? witness() : shardedMap(), this.#resolver(environment), client.plugin],
      ...(this.#datacenter.usesRecord ? { witness: client.record } : {}),
      ...(disk === undefined ? { dataDir: undefined } : { dataDir: '/data', disk }),
    })
    this.process = new AppProcess(this.#datacenter, this, node as unknown as AppNode, environment)
    this.#datacenter.processes.push(this.process)
    return this.process
  }

  /** Returns a plugin that stands for `/etc/resolv.conf`. */
  #resolver(environment: Environment): Plugin {
    const datacenter = this.#datacenter
    const lookUp = async (name: string): Promise<readonly string[]> => {
      const addresses = datacenter.isDnsDown ? undefined : environment.lookUp(name)
      if (addresses?.length === 0) throw Object.assign(new Error(`${name} has no address`), { code: 'ENOTFOUND' })
      if (addresses !== undefined) return addresses
      await datacenter.net.sleep(DNS_TIMEOUT_MS)
      throw Object.assign(new Error(`the lookup of ${name} has timed out`), { code: 'EAI_AGAIN' })
    }
    return {
      name: 'resolver',
      setup({ host }) {
        const { book } = host as unknown as Network // a virtual host is also its network
        const resolve = async (name: string, port: number): Promise<readonly PeerId[]> => {
          const numeric = book.internText(name, port)
          if (numeric !== undefined) return [numeric]
          return (await lookUp(name)).map((ip) => book.internText(ip, port) as PeerId)
        }
        Object.assign(host, { resolve })
        return {}
      },
    }
  }
}
