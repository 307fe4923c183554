import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { quantile } from '../../../packages/lab/src/experiments/measure.ts'
import { CertificateAuthority } from '../../../test/support/certificates.ts'
import { freePort } from '../../../test/support/free-ports.ts'
import { PeerServer } from '../../../test/support/peer-server.ts'
import { findPeer, type PeerProgram } from '../../../test/support/peers.ts'
import { waitUntil } from '../../../test/support/wait-until.ts'
import { DELAY_MS, HOSTS } from '../../support/delayed-link.ts'
import { ForkedProcess } from '../../support/forked-process.ts'
import { cpuMicrosecondsOf } from '../../support/process-cost.ts'
import type { Channel, Command, Load, Status } from './client-process.ts'
import type { ClientName, Endpoint } from './clients.ts'

/** The programs that each contestant needs. */
const PROGRAMS: Readonly<Record<ClientName, readonly PeerProgram[]>> = {
  hearsay: [],
  floor: [],
  redis: ['redis-server'],
  'redis-pipelined': ['redis-server'],
  'redis-streams-tls': ['redis-server', 'openssl'],
  nats: ['nats-server'],
}
/** Only for the network namespace of a delayed link. */
const ALL_INTERFACES = {
  'redis-server': ['--bind', '0.0.0.0', '--protected-mode', 'no'],
  'nats-server': ['--addr', '0.0.0.0'],
}
const SCRIPT = fileURLToPath(new URL('client-process.js', import.meta.url))

/** A topic with the indexes of its publishers and subscribers. A process that is both ignores its own timed messages. */
export interface Topology extends Channel {
  readonly publishers: readonly number[]
  readonly subscribers: readonly number[]
}

/** The result of one load. The latencies are in milliseconds, and NaN unless the messages are timed. */
export interface Measurement {
  /** Per delivery, in microseconds, for all processes and the broker. */
  readonly cpu: number
  readonly p50: number
  readonly p99: number
}

/** Returns a program that a contestant needs and that is not installed, if there is one. */
export function missingProgram(name: ClientName): PeerProgram | undefined {
  return PROGRAMS[name].find((program) => findPeer(program) === undefined)
}

/** Application processes and their broker, if they need one. */
export class Deployment implements AsyncDisposable {
  readonly name: ClientName
  readonly #processes: ForkedProcess<Command, Status>[] = []
  #server: PeerServer | undefined

  constructor(name: ClientName) {
    this.name = name
  }

  /** Starts the processes, and subscribes them. */
  async start(processes: number, topologies: readonly Topology[]): Promise<void> {
    const broker = await this.#startBroker()
    const addresses: string[] = []
    while (this.#processes.length < processes) this.#processes.push(new ForkedProcess(SCRIPT))
    for (const [index, child] of this.#processes.entries()) {
      const { address } = await child.request({
        type: 'open',
        name: this.name,
        index,
        endpoint: broker ?? { addresses },
      })
      addresses.push(address)
    }
    for (const channel of topologies)
      for (const index of channel.subscribers) await this.#processes[index]?.request({ type: 'subscribe', channel })
  }

  /** Runs a load until every message has been delivered. Throws if one is lost, repeated or out of order. */
  async run(channel: Topology, load: Load, seconds: number): Promise<Measurement> {
    const { publishers, subscribers } = channel
    const messages = Math.ceil(load.perSecond * seconds)
    const expected = messages * publishers.flatMap((from) => subscribers.filter((to) => to !== from)).length
    const before = await this.#totals()
    const command = { type: 'publish', channel, load, messages } as const
    let after = before
    let latencies: number[] = []
    const brokerCpu = await cpuMicrosecondsOf(this.#server === undefined ? [] : [this.#server], async () => {
      await Promise.all(this.#processes.filter((_, i) => publishers.includes(i)).map((child) => child.request(command)))
      await waitUntil(`${this.name} has delivered ${expected} messages`, async () => {
        after = await this.#totals()
        latencies = latencies.concat(after.latencies)
        return after.deliveries - before.deliveries >= expected
      })
    })
    if (after.outOfOrder > 0 || after.deliveries - before.deliveries > expected)
      throw new Error(`${this.name} has repeated a message, or delivered one out of order`)
    const cpu = (after.cpu - before.cpu + brokerCpu) / expected
    return { cpu, p50: quantile(latencies, 0.5), p99: quantile(latencies, 0.99) }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#processes.map((child) => child.close()))
    await this.#server?.kill()
  }

  async #startBroker(): Promise<Endpoint | undefined> {
    const [program] = PROGRAMS[this.name]
    if (program !== 'redis-server' && program !== 'nats-server') return undefined
    const args = DELAY_MS === 0 ? [] : ALL_INTERFACES[program]
    if (this.name !== 'redis-streams-tls') {
      this.#server = await PeerServer.start(program, args)
      return { addresses: [this.#server.address.replace('127.0.0.1', HOSTS.remote)] }
    }
    using authority = await CertificateAuthority.create(findPeer('openssl') as string)
    const { cert, key, ca } = await authority.issue('redis')
    const port = String(await freePort())
    const tls = ['--tls-port', port, '--tls-cert-file', cert, '--tls-key-file', key, '--tls-auth-clients', 'no']
    this.#server = await PeerServer.start(program, [...args, ...tls])
    return { addresses: [`${HOSTS.remote}:${port}`], ca: readFileSync(ca, 'utf8') }
  }

  async #totals(): Promise<Omit<Status, 'address'>> {
    const all = await Promise.all(this.#processes.map((child) => child.request({ type: 'status' })))
    const sum = (key: 'cpu' | 'deliveries' | 'outOfOrder'): number => all.reduce((total, one) => total + one[key], 0)
    return {
      cpu: sum('cpu'),
      deliveries: sum('deliveries'),
      outOfOrder: sum('outOfOrder'),
      latencies: all.flatMap(({ latencies }) => latencies),
    }
  }
}
