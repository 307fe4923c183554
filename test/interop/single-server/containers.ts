import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { bringUp, ip } from '../../support/network-namespace.ts'
import { waitUntil } from '../../support/wait-until.ts'
import { APPLICATION } from './client.ts'
import type { Deployment, Launch, Server } from './deployment.ts'

const GATEWAY = '10.0.0.1'
let networks = 0

/**
 * Imitates containers on one server. Each has its own address, host name, process ids and temporary folder, and its
 * command is process 1. They share a bridge that has no route to the outside, so they serve HTTP on Unix sockets.
 */
export class Containers {
  readonly #deployment: Deployment
  readonly #bridge = `hearsay-single-${process.pid}-${networks++}`
  readonly #namespaces: string[] = []
  readonly #servers: Server[] = []

  constructor(deployment: Deployment) {
    this.#deployment = deployment
    this.#addNamespace(this.#bridge)
    ip(`-n ${this.#bridge} link add name switch up type bridge`)
    ip(`-n ${this.#bridge} address add ${GATEWAY}/24 dev switch`)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#servers.map((server) => server.kill()))
    for (const namespace of this.#namespaces) ip(`netns delete ${namespace}`)
  }

  /** Starts a new container, without waiting until it is ready. */
  async run({ env, command = [process.execPath, APPLICATION] }: Launch = {}): Promise<Server> {
    const id = this.#namespaces.length + 1
    const namespace = `${this.#bridge}-${id}`
    const folder = join(this.#deployment.folder, `${id}`)
    mkdirSync(folder)
    writeFileSync(join(folder, 'hosts'), `127.0.0.1 localhost\n10.0.0.${id} shop-${id}\n`)
    this.#addNamespace(namespace)
    ip(`-n ${this.#bridge} link add name port${id} master switch up type veth peer name eth0 netns ${namespace}`)
    ip(`-n ${namespace} address add 10.0.0.${id}/24 dev eth0`)
    bringUp(namespace)
    ip(`-n ${namespace} route add default via ${GATEWAY}`)
    const isolate = `ip netns exec ${namespace} unshare --uts --ipc --pid --mount-proc --kill-child`.split(' ')
    const script = `echo shop-${id} > /proc/sys/kernel/hostname && mount --bind "$TMPDIR/hosts" /etc/hosts && exec "$@"`
    const server = await this.#deployment.spawn({
      address: join(folder, 'http'),
      env: { TMPDIR: folder, ...env },
      command: [...isolate, 'sh', '-c', script, 'sh', ...command],
    })
    this.#servers.push(server)
    return server
  }

  /** Signals a container's process 1, as `docker stop` does, and removes the container's address once it has ended. */
  async stop(server: Server, signal: NodeJS.Signals, graceMs = 10_000): Promise<void> {
    process.kill(Number.parseInt(readFileSync(`/proc/${server.pid}/task/${server.pid}/children`, 'utf8'), 10), signal)
    await waitUntil('the container has ended', () => server.ending !== null, { timeoutMs: graceMs }).catch(() => {})
    await server.stop('SIGKILL')
    ip(`-n ${this.#bridge} link delete port${this.#servers.indexOf(server) + 2}`)
  }

  #addNamespace(name: string): void {
    ip(`netns add ${name}`)
    this.#namespaces.push(name)
  }
}
