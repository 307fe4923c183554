import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { findPeer } from '../../../support/peers.ts'
import type { Application } from './application.ts'
import { type Host, tokenOf } from './hosts.ts'

/** Exists in a host's folder while a provisioner runs there, which OpenTofu does only under the lock. */
const MARKER = 'provisioning'

/** OpenTofu with the Consul backend. Each write is an apply that adds one resource to the shared state. */
export class OpenTofu implements Application {
  readonly name = 'OpenTofu'
  readonly pauseMs = 3000
  readonly #hosts: readonly [Host, ...Host[]]
  readonly #killed = new Set<Host>()

  constructor(hosts: readonly [Host, ...Host[]]) {
    this.#hosts = hosts
  }

  async start(): Promise<void> {
    for (const host of this.#hosts) {
      const command = `touch ${MARKER}; sleep \${var.seconds}; rm -f ${MARKER}`
      host.write('main.tf.json', {
        terraform: { backend: { consul: { address: '127.0.0.1:8500', path: 'tofu/state' } } },
        variable: { id: {}, seconds: { default: 1 } },
        resource: {
          terraform_data: { write: { for_each: '${toset([var.id])}', provisioner: { 'local-exec': { command } } } },
        },
      })
      await this.#tofu(host, 'init')
    }
  }

  isLeader(host: Host): Promise<boolean> {
    return Promise.resolve(existsSync(join(host.folder, MARKER)))
  }

  async write(host: Host, id: string): Promise<void> {
    if (this.#killed.has(host)) throw new Error('killed')
    await this.#apply(host, id)
  }

  async read(host: Host): Promise<string[]> {
    return (await this.#tofu(host, 'state', 'list')).match(/(?<=\[")\d+/g) ?? []
  }

  async kill(host: Host): Promise<() => Promise<void>> {
    this.#killed.add(host)
    await host.processes.get('tofu')?.kill()
    rmSync(join(host.folder, MARKER), { force: true })
    return () => Promise.resolve(void this.#killed.delete(host))
  }

  isHealthy(): Promise<boolean> {
    return Promise.resolve(true)
  }

  plantSecondLeader(): Promise<void> {
    for (const host of this.#hosts) this.#apply(host, 'unlocked', '-lock=false', '-var=seconds=120').catch(() => {})
    return Promise.resolve()
  }

  #apply(host: Host, id: string, ...flags: string[]): Promise<string> {
    return this.#tofu(
      host,
      'apply',
      '-auto-approve',
      `-var=id=${id}`,
      `-target=terraform_data.write["${id}"]`,
      ...flags,
    )
  }

  async #tofu(host: Host, ...args: string[]): Promise<string> {
    const env = { HOME: host.folder, CHECKPOINT_DISABLE: '1', TF_INPUT: '0', CONSUL_HTTP_TOKEN: tokenOf('tofu') }
    const tofu = host.run('tofu', [findPeer('opentofu') as string, `-chdir=${host.folder}`, ...args], env)
    await tofu.closed
    if (tofu.child.exitCode !== 0) throw new Error(tofu.output.slice(-1000))
    return tofu.output
  }
}
