import { parseAddress, randomInt } from 'hearsay-common'
import type { PeerId } from '../../../packages/hearsay/src/core/env.ts'
import type { Network } from '../../../packages/hearsay/src/host/network.ts'
import type { SeedSource } from '../../../packages/hearsay/src/host/seed-source.ts'
import type { BaseNode } from '../../../packages/hearsay/src/node/base-node.ts'
import type { Plugin } from '../../../packages/hearsay/src/node/plugin.ts'
import { replicaOptions } from '../../../packages/hearsay/src/platform/replicas.ts'
import { MemoryDisk, type VirtualNetwork, virtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'
import { MINUTE, pick, randomStream, SECOND } from '../whole-node/plan.ts'
import { Application, type ApplicationNode, applicationPlugins, type History } from './application.ts'
import type { Layout } from './layout.ts'

/** A place in which one process can run: a host, a pod, or a port of a host with workers. */
export interface Slot {
  /** The name of the node. */
  readonly name: string
  /** The name of the host or pod in DNS. */
  readonly host: string
  readonly port: number
  /** A closed node that identifies the virtual machine, and so the address. Undefined while a pod is deleted. */
  machine: BaseNode | undefined
  disk: MemoryDisk
  /** Whether the orchestrator wants a process here. */
  isUsed: boolean
  application: Application | undefined
  /** The node of another cluster that has the slot's address. */
  stranger?: BaseNode | undefined
  /** The result of the latest readiness probe. */
  isReady: boolean
}

type DnsRecord = Pick<Slot, 'host' | 'port' | 'isReady'> & { readonly address: string }

const PORT = 7946
/** The name of the service, which resolves to all of its hosts or pods. */
const SERVICE = 'app'
const MAX_SLOTS = 16
const GRACE_PERIOD_MS = 30 * SECOND
/** The pause tolerance in a layout with pauses. */
export const RAISED_TOLERANCE_MS = 4500
const STRANGER_MS = 2 * MINUTE
const READY_TIMEOUT_MS = 3 * MINUTE
/** The times that a process needs to load its code. */
const BOOT_MS = [10, 300, SECOND, 4 * SECOND]

/**
 * Starts and stops processes, as systemd, Kubernetes and PM2 do. It sees only their probes and their exits, and it gives
 * every process the same options.
 */
export class Orchestrator {
  readonly net: VirtualNetwork
  readonly slots: Slot[] = []
  /** Whether the service's name lists only ready pods. */
  listsOnlyReady: boolean
  readonly #layout: Layout
  readonly #history: History
  readonly #random: () => number
  /** The workers that have a disk open, and when each disk was last written. */
  readonly #running = new Set<Slot>()
  readonly #lastWrites = new Map<MemoryDisk, number>()
  /** Every state of the DNS zone so far. */
  readonly #zones: { readonly at: number; readonly records: readonly DnsRecord[] }[] = []

  constructor(layout: Layout, history: History) {
    this.net = virtualNetwork({ seed: layout.seed, checkInvariants: true })
    this.listsOnlyReady = layout.seeds === 'name of the ready'
    this.#layout = layout
    this.#history = history
    this.#random = randomStream(layout.seed, 'orchestrator')
    this.net.setInterval(() => {
      for (const slot of this.slots) slot.isReady = slot.application?.isReady === true
      this.publish()
    }, layout.probeIntervalMs)
  }

  /** The slots in which a process should run. */
  get used(): Slot[] {
    return this.slots.filter(({ isUsed }) => isUsed)
  }

  get #hasPods(): boolean {
    return this.#layout.platform === 'deployment' || this.#layout.platform === 'stateful set'
  }

  /**
   * Reserves the slot for one more process: a new pod of a deployment, or else the first that is free.
   * @param host - The host of a worker. Default: the one with the fewest workers.
   */
  reserve(host?: string): Slot {
    const { platform, seeds } = this.#layout
    const hosts = seeds === 'first port' ? ['host-0'] : ['host-0', 'host-1']
    const load = (name: string): number => this.used.filter((slot) => slot.host === name).length
    const workerHost = host ?? hosts.reduce((a, b) => (load(b) < load(a) ? b : a))
    const candidates = this.slots.filter((slot) => platform !== 'workers' || slot.host === workerHost)
    let slot = platform === 'deployment' ? undefined : candidates.find(({ isUsed }) => !isUsed)
    if (slot === undefined) {
      const index = candidates.length
      const place =
        platform === 'workers' ? { host: workerHost, port: PORT + index } : { host: `host-${index}`, port: PORT }
      const name = place.port === PORT ? place.host : `${place.host}-${place.port}`
      slot = {
        ...place,
        name,
        machine: undefined,
        disk: this.emptyDisk(),
        isUsed: true,
        application: undefined,
        isReady: false,
      }
      this.slots.push(slot)
    }
    slot.isUsed = true
    return slot
  }

  emptyDisk(): MemoryDisk {
    return new MemoryDisk(() => this.net.now)
  }

  /** Switches a slot's machine on, or creates its pod. Its address then refuses connections. */
  async switchOn(slot: Slot): Promise<void> {
    if (slot.stranger !== undefined && slot.machine !== undefined) this.net.crash(slot.stranger)
    slot.stranger = undefined
    const idle = { name: `${slot.name}-idle`, join: [], snapshot: false, plugins: [] } as const
    slot.machine = await (slot.machine === undefined ? this.net.createNode(idle) : this.net.restart(slot.machine, idle))
    this.net.crash(slot.machine)
    this.publish()
  }

  /** Starts a process, and resolves when it runs. */
  async start(slot: Slot, onStart?: () => void): Promise<void> {
    await this.switchOn(slot)
    await this.net.sleep(pick(BOOT_MS, this.#random) + randomInt(this.#random, 500))
    if (this.#layout.platform === 'workers') this.#takeNewestDisk(slot)
    onStart?.()
    const node = await this.net.restart(slot.machine as BaseNode, this.#optionsOf(slot))
    slot.application = await Application.open(this.net, this.#layout, this.#history, node as ApplicationNode)
  }

  /**
   * Sends SIGTERM, and SIGKILL after the grace period. Resolves to what the process reported as unconfirmed.
   * @param isHung - Whether the process is frozen, and ignores the signal.
   */
  async stop(slot: Slot, isHung = false): Promise<string[]> {
    const application = slot.application as Application
    this.#lastWrites.set(slot.disk, this.net.now)
    slot.isReady = false
    this.publish()
    if (isHung) {
      application.onKilled()
      this.net.pause(application.node)
    }
    const killed = this.net.sleep(GRACE_PERIOD_MS).then(() => ['everything, because it was killed'])
    const unconfirmed = await (isHung ? killed : Promise.race([application.terminate(), killed]))
    this.kill(slot)
    if (this.#layout.hasStrangers) await this.#startStranger(slot)
    return unconfirmed
  }

  kill(slot: Slot): void {
    if (slot.application === undefined) return
    if (slot.application.state === 'running') this.#lastWrites.set(slot.disk, this.net.now)
    slot.application.onKilled()
    this.net.crash(slot.application.node)
    this.#running.delete(slot)
    slot.application = undefined
    slot.isReady = false
  }

  cutPower(slot: Slot): void {
    this.net.cutPower(slot.machine as BaseNode)
    this.kill(slot)
  }

  /** Gives up a slot whose process has ended. A pod is deleted, and never gets its address back. */
  release(slot: Slot): void {
    slot.isUsed = false
    if (!this.#hasPods) return
    if (!this.#layout.doesUnusedRefuse && slot.stranger === undefined) this.cutPower(slot)
    slot.machine = undefined
    this.publish()
  }

  /** Waits until the probes of some slots pass. */
  untilReady(slots: readonly Slot[] = this.used): Promise<void> {
    return this.until('is not ready', slots, ({ isReady }) => isReady)
  }

  /** @throws Error with the probes' answers and the findings, if the condition does not hold for every slot in time. */
  async until(problem: string, slots: readonly Slot[], isMet: (slot: Slot) => boolean): Promise<void> {
    const deadline = this.net.now + READY_TIMEOUT_MS
    while (!slots.every(isMet)) {
      if (this.net.now > deadline) {
        const reports = await Promise.all(this.used.flatMap(({ application }) => application?.describe() ?? []))
        throw new Error([`${slots.find((slot) => !isMet(slot))?.name} ${problem}`, ...reports].join('\n  '))
      }
      await this.net.sleep(SECOND / 10)
    }
  }

  /** Updates DNS. */
  publish(): void {
    const records = this.slots.flatMap(({ host, port, machine, isReady }) =>
      machine === undefined ? [] : { host, port, isReady, address: machine.address },
    )
    if (JSON.stringify(records) !== JSON.stringify(this.#zones.at(-1)?.records))
      this.#zones.push({ at: this.net.now, records })
  }

  async #startStranger(slot: Slot): Promise<void> {
    const options = { name: `${slot.name}-stranger`, label: 'other', join: [], snapshot: false, plugins: [] } as const
    const stranger = (slot.stranger = await this.net.restart(slot.machine as BaseNode, options))
    this.net.setTimeout(() => void stranger.close(), STRANGER_MS)
  }

  /** Does what `openNewestCopy()` does on a real host, where the workers share one disk. */
  #takeNewestDisk(slot: Slot): void {
    const writtenAt = ({ disk }: Slot): number => this.#lastWrites.get(disk) ?? 0
    const free = this.slots.filter((other) => other.host === slot.host && !this.#running.has(other))
    const newest = free.reduce((a, b) => (writtenAt(b) > writtenAt(a) ? b : a), slot)
    const { disk } = newest
    newest.disk = slot.disk
    slot.disk = disk
    this.#running.add(slot)
  }

  #optionsOf(slot: Slot) {
    const { platform, seeds, size, hasSnapshot } = this.#layout
    const join = {
      'none on the first': slot.host === 'host-0' ? [] : ['host-0'],
      'one fixed': ['host-0'],
      'name of the first': ['host-0'],
      'two fixed': ['host-0', 'host-1'],
      'three fixed': ['host-0', 'host-1', 'host-2'],
      'name of all': [SERVICE],
      'name of the ready': [SERVICE],
      'first port': [],
    }[seeds]
    const shared = { join, plugins: [...applicationPlugins(), this.#resolver()] }
    const ports = seeds === 'first port' ? {} : { portCount: MAX_SLOTS }
    const hosts = join.map((seed) => parseAddress(seed, PORT))
    const own =
      platform === 'workers'
        ? replicaOptions({ ...shared, ...ports }, PORT, `${slot.host}:${slot.port}`, hosts, this.#workersOf(slot))
        : shared
    return {
      name: slot.name,
      label: undefined,
      join: own.join ?? [],
      plugins: own.plugins ?? [],
      disk: slot.disk,
      snapshot: hasSnapshot && '/snapshot',
      partition: { expected: size },
      ...(this.#layout.steps.includes('pause') && { swim: { pauseToleranceMs: RAISED_TOLERANCE_MS } }),
    }
  }

  /** Does what `WorkerSeedSource` does on a real host. */
  #workersOf(own: Slot): SeedSource {
    const isListed = (slot: Slot): boolean => slot !== own && slot.host === own.host && this.#running.has(slot)
    const find = async () => this.slots.filter(isListed).map(({ machine }) => parseAddress(machine?.address ?? ''))
    return { text: 'the other workers', announce() {}, find }
  }

  /** Returns a plugin that gives a node this orchestrator's DNS. Each process sees the service with a lag of its own. */
  #resolver(): Plugin {
    const { dnsLagMs } = this.#layout
    const serviceLagMs = randomInt(this.#random, dnsLagMs + 1)
    return {
      name: 'resolver',
      setup: ({ host }) => {
        const network = host as unknown as Network // a virtual host is also its network
        const resolve = async (name: string, port: number): Promise<readonly PeerId[]> => {
          const numeric = network.book.internText(name, port)
          if (numeric !== undefined) return [numeric]
          const at = this.net.now - (name === SERVICE ? serviceLagMs : dnsLagMs)
          const found = (this.#zones.findLast((zone) => zone.at <= at)?.records ?? []).filter(
            (record) =>
              record.port === port &&
              (name === SERVICE ? record.isReady || !this.listsOnlyReady : record.host === name),
          )
          if (found.length === 0) throw Object.assign(new Error(`${name} has no address`), { code: 'ENOTFOUND' })
          return found.map(({ address }) => network.book.internText(parseAddress(address).host, PORT) as PeerId)
        }
        Object.assign(network, { resolve })
        return {}
      },
    }
  }
}
