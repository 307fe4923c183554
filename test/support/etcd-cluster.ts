import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { TestProcess } from './child-process.ts'
import { freePorts } from './free-ports.ts'
import { waitUntil } from './wait-until.ts'

/** One member of an {@link EtcdCluster}. */
export interface EtcdMember {
  readonly url: string
  /** The `host:port` by which `status()` names it. */
  readonly peer: string
  process: TestProcess
  /** Starts it again with its data, after it was killed. */
  restart(): void
}

/** etcd processes on loopback, with their data in a temporary folder. */
export class EtcdCluster implements AsyncDisposable {
  readonly members: EtcdMember[] = []
  readonly #starting = new Set<string>()
  readonly #folder = mkdtempSync(join(tmpdir(), 'hearsay-etcd-'))

  /** Starts the members, and waits until all of them serve clients. */
  static async start(program: string, size: number, args: readonly string[] = []): Promise<EtcdCluster> {
    const cluster = new EtcdCluster()
    const ports = await freePorts(2 * size)
    const peers = ports.slice(size).map((port) => `127.0.0.1:${port}`)
    const scheme = args.some((arg) => arg.startsWith('--cert-file')) ? 'https' : 'http'
    for (const [index, peer] of peers.entries()) {
      const url = `${scheme}://127.0.0.1:${ports[index]}`
      const flags = Object.entries({
        name: `e${index}`,
        'data-dir': join(cluster.#folder, `e${index}`),
        'listen-client-urls': url,
        'advertise-client-urls': url,
        'listen-peer-urls': `http://${peer}`,
        'initial-advertise-peer-urls': `http://${peer}`,
        'initial-cluster': peers.map((address, at) => `e${at}=http://${address}`).join(','),
      }).map(([name, value]) => `--${name}=${value}`)
      const launch = (): TestProcess => {
        cluster.#starting.add(url)
        return new TestProcess(program, [...flags, ...args], {}, (line) => {
          if (/serving (insecure )?client requests/.test(line)) cluster.#starting.delete(url)
        })
      }
      const member: EtcdMember = { url, peer, process: launch(), restart: () => void (member.process = launch()) }
      cluster.members.push(member)
    }
    await cluster.ready()
    return cluster
  }

  get endpoints(): string[] {
    return this.members.map(({ url }) => url)
  }

  /** Each member's exit status and latest output, for failure messages. */
  get logs(): string[] {
    return this.members.map(
      ({ url, process: { child, output } }) =>
        `${url} (${child.signalCode ?? child.exitCode ?? 'running'}): ${output.slice(-3000)}`,
    )
  }

  /** Waits until all members serve clients. */
  async ready(): Promise<void> {
    await waitUntil('etcd serves clients', () => this.#starting.size === 0, { seen: () => this.logs })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.members.map(({ process }) => process.kill()))
    rmSync(this.#folder, { recursive: true, force: true })
  }
}
