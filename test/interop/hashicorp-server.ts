import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'vitest'
import { TestProcess } from '../support/child-process.ts'
import { waitUntil } from '../support/wait-until.ts'
import { createDataNode, type DataNode } from '../support/data-node.ts'

type Tags = Readonly<Record<string, string>>

/** A member as Consul or Nomad lists it. */
export interface ListedMember {
  readonly Name: string
  readonly Status: string
  readonly Tags: Tags
}

/** One of a server's gossip pools. */
export interface Pool {
  readonly address: string
  readonly key: string | undefined
  /** The server's name in this pool. */
  readonly serverName: string
  /** Returns the server's view of the pool. */
  members(): Promise<readonly ListedMember[]>
}

/** The key of the encrypted pools. */
export const KEY: string = Buffer.alloc(32, 1).toString('base64')

/** The two ways in which every pool is tested. */
export const MODES: readonly { readonly mode: string; readonly key: string | undefined }[] = [
  { mode: 'plain', key: undefined },
  { mode: 'encrypted', key: KEY },
]

/** Detects a failure in about two seconds. The server learns of it by gossip, whatever its own timing. */
const SWIM = {
  probeIntervalMs: 500,
  probeTimeoutMs: 250,
  gossipIntervalMs: 50,
  suspicionMult: 3,
  pushPullIntervalMs: 2000,
}

/** A Consul or Nomad server on loopback, and the hearsay nodes that have joined it. */
export class HashicorpServer implements AsyncDisposable {
  readonly #folder = mkdtempSync(join(tmpdir(), 'hearsay-hashicorp-'))
  readonly #process: TestProcess
  readonly #httpPort: number
  readonly #nodes: DataNode[] = []
  /** The lines in which the server's gossip layers reported input that they could not decode. */
  readonly decodeErrors: string[] = []

  /**
   * @param configFlag - The flag that names the configuration file.
   * @param args - Further arguments.
   */
  constructor(program: string, configFlag: string, config: object, httpPort: number, args: readonly string[] = []) {
    const file = join(this.#folder, 'config.json')
    writeFileSync(file, JSON.stringify({ ...config, data_dir: join(this.#folder, 'data'), disable_update_check: true }))
    this.#httpPort = httpPort
    this.#process = new TestProcess(
      program,
      ['agent', configFlag, file, ...args],
      { CHECKPOINT_DISABLE: '1' },
      (line) => {
        if (/(?:serf|memberlist).*(?:decod|decrypt|unknown type|not supported)/i.test(line))
          this.decodeErrors.push(line)
      },
    )
  }

  /** Waits until the server has elected itself. */
  async ready(): Promise<this> {
    const hasLeader = async (): Promise<boolean> => (await this.call('GET', 'status/leader').catch(() => '')) !== ''
    await this.until('the server is the leader', hasLeader)
    return this
  }

  /** Calls the HTTP API, and returns the parsed response. */
  async call<T>(method: string, path: string, body?: string): Promise<T> {
    const response = await fetch(`http://127.0.0.1:${this.#httpPort}/v1/${path}`, { method, body: body ?? null })
    const text = await response.text()
    if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${text}`)
    return (text === '' ? undefined : JSON.parse(text)) as T
  }

  /** Like `waitUntil`, with the server's log in the error. */
  async until(description: string, predicate: () => boolean | Promise<boolean>): Promise<void> {
    await waitUntil(description, predicate, { everyMs: 100, seen: () => this.#process.output.slice(-1500) })
  }

  /** Joins a pool with a new node, and waits until the server lists it as alive with exactly its tags. */
  async join(pool: Pool, name: string, tags: Tags): Promise<DataNode> {
    const { address, key } = pool
    const options = { name, tags, bind: '127.0.0.1:0', swim: SWIM, serf: { leavePropagateMs: 100 } }
    const node = await createDataNode({ ...options, join: address, ...(key !== undefined && { key }) })
    this.#nodes.push(node)
    await this.until(`${name} lists the server`, () => node.member(pool.serverName)?.status === 'alive')
    expect((await this.listed(pool, name, 'alive')).Tags).toEqual(tags)
    return node
  }

  /** Waits until the server lists a member with a status. */
  async listed(pool: Pool, name: string, status: string): Promise<ListedMember> {
    let member: ListedMember | undefined
    await this.until(`the server lists ${name} as ${status}`, async () => {
      member = (await pool.members()).find(({ Name }) => Name === name)
      return member?.Status === status
    })
    return member as ListedMember
  }

  /**
   * Joins a pool with three nodes, of which one leaves and one crashes, and checks what both sides see.
   * @returns The remaining node.
   */
  async checkMembership(pool: Pool, suffix: string, tags: () => Tags): Promise<DataNode> {
    const stays = await this.join(pool, `stays${suffix}`, tags())
    const leaves = await this.join(pool, `leaves${suffix}`, tags())
    const crashes = await this.join(pool, `crashes${suffix}`, tags())
    const { Tags } = await this.listed(pool, pool.serverName, 'alive')
    expect(crashes.member(pool.serverName)?.tags).toEqual(Tags)
    await this.until('the first node lists all members', () => stays.members().length === 4)
    await leaves.leave()
    await crashes.close()
    await this.listed(pool, leaves.name, 'left')
    await this.listed(pool, crashes.name, 'failed')
    return stays
  }

  signal(signal: NodeJS.Signals): void {
    this.#process.signal(signal)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.#process.kill(), ...this.#nodes.map((node) => node.close())])
    rmSync(this.#folder, { recursive: true, force: true })
  }
}
