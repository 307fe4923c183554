import { parseAddress } from 'hearsay-common'
import type { PeerId } from '../../../packages/hearsay/src/core/env.ts'
import type { HearsayNode, Plugin, WitnessRecord } from '../../../packages/hearsay/src/index.ts'
import type { Network } from '../../../packages/hearsay/src/host/network.ts'
import { type ShardedMap, shardedMap, singleton, witness } from '../../../packages/hearsay/src/plugins.ts'
import { MemoryDisk, type VirtualNetwork, virtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'

type Plugins = [ReturnType<typeof shardedMap>, ReturnType<typeof singleton>]

/** A machine's storage: none, a data directory that ends with its container, or one on a disk. */
export type Storage = 'memory' | 'container' | 'disk'

/** What a machine does with the map. A witness and an idle machine do not open it. */
export type Role = 'member' | 'client' | 'witness' | 'idle'

/** A pod, a task or a VM, with its current process. */
export interface Machine {
  readonly name: string
  readonly zone: string | undefined
  readonly host: string
  readonly role: Role
  node: HearsayNode<Plugins>
  map: ShardedMap
  /** The number of `loss` events in the current process. */
  losses: number
}

/** Further options of a site's nodes. */
export interface SiteOptions {
  readonly witness?: WitnessRecord | undefined
  readonly key?: string
}

/** The outcome of reading all {@link SESSIONS}. */
export interface Reading {
  readonly found: number
  readonly errors: number
}

/** The keys that a site stores before any fault. */
export const SESSIONS: readonly string[] = Array.from({ length: 120 }, (_, i) => `session-${i}`)

/** The reading of a site that has lost nothing. */
export const ALL_SESSIONS: Reading = { found: SESSIONS.length, errors: 0 }

const JOIN_NAME = 'app'
const SIGNED_IN = 'signed in'

/** Machines in virtual time that join one DNS name. The test plays the platform: it starts them, and decides what DNS says. */
export class Site {
  readonly net: VirtualNetwork
  readonly machines: Machine[] = []
  /** The machines that DNS lists. A new machine is listed from its start. */
  readonly listed: Set<Machine> = new Set()
  /** Returns the answer that one machine gets from DNS. An empty one fails the lookup. */
  lookUp: (asker: Machine) => readonly Machine[] = () => [...this.listed]
  /** The options of the processes that start from now on. */
  options: SiteOptions
  readonly #storage: Storage

  private constructor(storage: Storage, seed: number, options: SiteOptions) {
    this.options = options
    this.net = virtualNetwork({ seed })
    this.#storage = storage
  }

  /** Starts some machines, the oldest first, and stores the sessions. @param layout - Their number, or the zone of each. */
  static async open(
    storage: Storage,
    layout: number | readonly string[],
    seed = 1,
    options: SiteOptions = {},
  ): Promise<Site> {
    const site = new Site(storage, seed, options)
    const { net, machines } = site
    const zones = typeof layout === 'number' ? Array.from({ length: layout }, () => undefined) : layout
    for (const zone of zones) {
      await site.add({ zone })
      await net.advance(300)
    }
    await net.settle(Promise.all(machines.map(({ map }) => map.ready())))
    await net.settle(Promise.all(SESSIONS.map((key) => site.at(0).map.set(key, SIGNED_IN))))
    await net.advance(40_000)
    return site
  }

  /** Returns a machine by the order of the starts. A negative index counts from the newest. */
  at(index: number): Machine {
    const machine = this.machines.at(index)
    if (machine === undefined) throw new RangeError(`the site has no machine ${index}`)
    return machine
  }

  /** Starts a machine at a new address. Its file system is empty, unless it is given a disk. */
  async add({
    zone,
    disk,
    name,
    role = 'member',
  }: {
    zone?: string | undefined
    disk?: MemoryDisk
    name?: string
    role?: Role
  } = {}): Promise<Machine> {
    const placeholder = await this.net.createNode({ plugins: [shardedMap(), singleton()] }) // reserves the address
    this.net.crash(placeholder)
    const { host } = parseAddress(placeholder.address)
    const machine = { name: name ?? `app-${this.machines.length}`, zone, host, role, node: placeholder } as Machine
    this.machines.push(machine)
    this.listed.add(machine)
    await this.restart(machine, disk)
    return machine
  }

  /** Starts a new process at a machine's address. As in a restarted pod, its file system is empty. */
  async restart(
    machine: Machine,
    disk: MemoryDisk = this.#emptyDisk(),
    clock: { clockOffsetMs?: number } = {},
  ): Promise<void> {
    const { name, zone, role } = machine
    const files = this.#storage === 'memory' ? {} : { dataDir: '/data', disk }
    const extras = [this.#resolverOf(machine), ...(role === 'witness' ? [witness()] : [])]
    const plugins = [shardedMap(), singleton(), ...extras] as unknown as Plugins
    machine.node = await this.net.restart(machine.node, {
      name,
      zone,
      join: JOIN_NAME,
      plugins,
      ...files,
      ...this.options,
      ...clock,
    })
    machine.node.on('warning', () => {})
    machine.losses = 0
    if (role === 'witness' || role === 'idle') return
    machine.map = machine.node
      .shardedMap('sessions', role === 'client' ? { weight: 0 } : {})
      .on('loss', () => machine.losses++)
  }

  /** Reads all sessions through one machine. */
  async read({ map }: Machine): Promise<Reading> {
    const results = await this.net.settle(Promise.allSettled(SESSIONS.map((key) => map.get(key))))
    return {
      found: results.filter((result) => result.status === 'fulfilled' && result.value === SIGNED_IN).length,
      errors: results.filter(({ status }) => status === 'rejected').length,
    }
  }

  #emptyDisk(): MemoryDisk {
    return Object.assign(new MemoryDisk(() => this.net.now), { isEphemeral: this.#storage === 'container' })
  }

  #resolverOf(asker: Machine): Plugin {
    return {
      name: 'dns',
      setup: ({ host }) => {
        const { book } = host as unknown as Network // a virtual host is also its network
        const resolve = async (name: string, port: number): Promise<readonly PeerId[]> => {
          const numeric = book.internText(name, port)
          if (numeric !== undefined) return [numeric]
          const found = this.lookUp(asker)
          if (found.length === 0) throw Object.assign(new Error(`no answer for ${name}`), { code: 'EAI_AGAIN' })
          return found.map((machine) => book.internText(machine.host, port) as PeerId)
        }
        Object.assign(host, { resolve })
        return {}
      },
    }
  }
}

/** Makes calls at a steady pace, waits for all of them, and returns the codes of those that have failed. */
export async function failuresOf(
  net: VirtualNetwork,
  { calls, everyMs }: { readonly calls: number; readonly everyMs: number },
  call: (index: number) => Promise<unknown>,
): Promise<string[]> {
  const codes: string[] = []
  const pending: Promise<unknown>[] = []
  for (let index = 0; index < calls; index++) {
    pending.push(call(index).catch(({ code }: { code: string }) => codes.push(code)))
    await net.advance(everyMs)
  }
  await net.settle(Promise.all(pending))
  return codes
}
