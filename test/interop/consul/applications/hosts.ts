import { execFileSync } from 'node:child_process'
import { createHash, randomBytes } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { bringUp, ip } from '../../../support/network-namespace.ts'
import { TestProcess } from '../../../support/child-process.ts'
import { findPeer } from '../../../support/peers.ts'
import { HEARSAY } from '../../../support/project.ts'
import { waitUntil } from '../../../support/wait-until.ts'

/** A folder in memory that only the private machine has. */
export const FOLDER = '/mnt'

/** The rules that docs/consul-and-serf.md#patroni-vault-and-opentofu lists. */
const RULES = {
  patroni: ['kv:service/pg/:write', 'session::write', 'service:pg:write'],
  vault: ['kv:vault/:write', 'session::write', 'service:vault:write'],
  tofu: ['kv:tofu/:write', 'session::write'],
} as const
const KEY = randomBytes(32).toString('base64')
const ADDRESSES = ['10.99.0.1', '10.99.0.2', '10.99.0.3']

/** Returns the token of an application. */
export function tokenOf(application: keyof typeof RULES): string {
  return createHash('sha256')
    .update(KEY + application)
    .digest('hex')
}

/** A network namespace with an etcd member and an agent. This process reaches it even during a partition. */
export class Host {
  readonly name: string
  readonly address: string
  readonly folder: string
  /** The latest process of each program. */
  readonly processes: Map<string, TestProcess> = new Map()

  constructor(index: number) {
    this.name = `host${index + 1}`
    this.address = ADDRESSES[index] as string
    this.folder = join(FOLDER, this.name)
    mkdirSync(this.folder)
    ip(`netns add ${this.name}`)
    ip(`link add ${this.name} type veth peer name eth0 netns ${this.name}`)
    ip(`link set ${this.name} master switch up`)
    ip(`-n ${this.name} address add ${this.address}/24 dev eth0`)
    bringUp(this.name)
  }

  /** Starts a program on this host. */
  run(name: string, command: readonly string[], env: Readonly<Record<string, string>> = {}): TestProcess {
    const child = new TestProcess('ip', ['netns', 'exec', this.name, ...command], env)
    this.processes.set(name, child)
    return child
  }

  /** Writes a configuration file, and returns its path. */
  write(file: string, config: object): string {
    writeFileSync(join(this.folder, file), JSON.stringify(config))
    return join(this.folder, file)
  }

  startEtcd(): void {
    const flags = Object.entries({
      name: this.address,
      'data-dir': join(this.folder, 'etcd'),
      'listen-client-urls': `http://${this.address}:2379`,
      'advertise-client-urls': `http://${this.address}:2379`,
      'listen-peer-urls': `http://${this.address}:2380`,
      'initial-advertise-peer-urls': `http://${this.address}:2380`,
      'initial-cluster': ADDRESSES.map((address) => `${address}=http://${address}:2380`).join(),
    })
    this.run('etcd', [findPeer('etcd') as string, ...flags.map(([name, value]) => `--${name}=${value}`)])
  }

  async startAgent(): Promise<void> {
    const tokens = Object.entries(RULES).map(([name, rules]) => {
      const secret = tokenOf(name as keyof typeof RULES)
      return [name, { secretSha256: createHash('sha256').update(secret).digest('hex'), rules }] as const
    })
    const args = [
      ...['--name', this.name, '--bind', `${this.address}:7946`, '--data-dir', join(this.folder, 'agent')],
      ...['--strong-store', `etcd:${ADDRESSES.map((address) => `http://${address}:2379`).join()}`],
      ...['--acl', JSON.stringify({ tokens: Object.fromEntries(tokens) }), '--token-dir', join(this.folder, 'tokens')],
      ...ADDRESSES.flatMap((address) => ['--join', address]),
    ]
    const agent = this.run('agent', [process.execPath, HEARSAY, 'agent', ...args], { HEARSAY_KEY: KEY })
    await waitUntil('the agent starts', () => agent.output.includes('agent started'), { seen: () => agent.output })
  }

  async restartAgent(signal: NodeJS.Signals): Promise<void> {
    this.processes.get('agent')?.signal(signal)
    await this.processes.get('agent')?.exited
    await this.startAgent()
  }

  /** Returns the body of an anonymous request to this host's agent. */
  async ask(path: string): Promise<string> {
    const script = `fetch('http://127.0.0.1:8500/v1/${path}').then((response) => response.text()).then(console.log)`
    const client = this.run('client', [process.execPath, '--eval', script])
    await client.closed
    return client.output
  }

  /** Silently drops all packets between this host and the other two, until the returned function is called. */
  isolate(): () => void {
    const nft = (host: string, input: string): unknown =>
      execFileSync('ip', ['netns', 'exec', host, findPeer('nftables') as string, '--file', '-'], { input })
    const names = ADDRESSES.map((_, index) => `host${index + 1}`)
    for (const name of names) {
      const sources = name === this.name ? ADDRESSES.filter((address) => address !== this.address) : [this.address]
      const rule = `ip saddr { ${sources.join()} } drop`
      nft(name, `table ip partition { chain input { type filter hook input priority 0; ${rule}; }; }`)
    }
    return () => names.forEach((name) => nft(name, 'flush ruleset'))
  }
}

/** Creates three hosts on one switch, with etcd and the agents. Call it only on a private machine. */
export async function startHosts(): Promise<[Host, Host, Host]> {
  for (const command of ['link add switch type bridge', 'address add 10.99.0.254/24 dev switch', 'link set switch up'])
    ip(command)
  const hosts: [Host, Host, Host] = [new Host(0), new Host(1), new Host(2)]
  for (const host of hosts) host.startEtcd()
  await Promise.all(hosts.map((host) => host.startAgent()))
  return hosts
}
