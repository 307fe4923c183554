import { execFile } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { promisify } from 'node:util'
import { sh } from '../../e2e/incidents/site.ts'
import { bringUp } from '../../support/network-namespace.ts'

/** Where a machine keeps its data directory: on tmpfs, which ends with a container, or on ext4. */
export type Storage = 'container' | 'disk'

/** The name that lists the machines of a site, as a headless Service or `tasks.SERVICE` does. */
export const JOIN_NAME = 'shop'
/** No machine has this hardware address, so packets to it vanish without an error. */
const NOWHERE = '02:00:00:00:ff:ff'

/** A host or a container with its own name, network and `/etc/hosts`. It needs a private machine with a switch. */
export class Machine {
  readonly name: string
  readonly ip: string
  readonly dataDir: string
  readonly #folder: string

  constructor(number: number, storage: Storage) {
    const name = `web-${number}`
    const folder = `/run/${name}`
    this.name = name
    this.ip = `10.0.0.${number}`
    this.dataDir = `${folder}/data/hearsay`
    this.#folder = folder
    mkdirSync(`${folder}/data`, { recursive: true })
    if (storage === 'disk')
      sh(
        `truncate -s 64M ${folder}/image; mkfs.ext4 -q -m 0 ${folder}/image; mount -o loop ${folder}/image ${folder}/data`,
      )
    sh(`ip netns add ${name}; ip link add to-${name} up master lan type veth peer name eth0 netns ${name}
      ip -n ${name} address add ${this.ip}/24 dev eth0`)
    bringUp(name)
    this.list([])
  }

  /** The arguments of `nsenter` that run a command on this machine. The command keeps the process id. */
  get entry(): string[] {
    // The private machine has mounted a deleted file there, which nothing can be mounted over.
    const replaceHosts = `umount /etc/hosts; mount --bind ${this.#folder}/hosts /etc/hosts`
    const script = `hostname ${this.name}; ${replaceHosts}; RESOLV_MULTI=on exec "$@"`
    return [`--net=/run/netns/${this.name}`, 'unshare', '--uts', '--mount', 'sh', '-ec', script, 'sh']
  }

  /** Sets the machines to which {@link JOIN_NAME} resolves on this machine. */
  list(machines: readonly Machine[]): void {
    const lines = ['127.0.0.1 localhost', `${this.ip} ${this.name}`, ...machines.map(({ ip }) => `${ip} ${JOIN_NAME}`)]
    writeFileSync(`${this.#folder}/hosts`, `${lines.join('\n')}\n`)
  }

  /** Pulls the network cable, so that no member sees the exits of this machine's processes. */
  unplug(): void {
    sh(`ip link set to-${this.name} nomaster`)
  }

  /** Drops the packets between this machine and some others. Users still reach all. Returns the repair. */
  cutOffFrom(others: readonly Machine[]): () => void {
    const directions = others.flatMap((other) => [
      { from: this.name, to: other.ip },
      { from: other.name, to: this.ip },
    ])
    for (const { from, to } of directions) sh(`ip -n ${from} neighbor replace ${to} dev eth0 lladdr ${NOWHERE}`)
    return () => {
      for (const { from, to } of directions) sh(`ip -n ${from} neighbor delete ${to} dev eth0`)
    }
  }

  /** Copies another machine's data directory to this one. */
  async copyDirectoryOf(original: Machine): Promise<void> {
    await promisify(execFile)('cp', ['--archive', original.dataDir, this.dataDir])
  }
}
