import { errorMessage, HearsayError, parseAddress, randomUint48 } from 'hearsay-common'
import { isDiskFailure } from 'hearsay-common/io'
import type { Lock } from '../host/host.ts'
import type { Plugin } from '../node/plugin.ts'
import type { StartGate } from '../node/startup/start-gate.ts'
import type { Finding } from '../transport/ports.ts'
import type { Context } from './context.ts'
import { diskMonitor } from './disk-monitor.ts'
import { admitFolder, foreignFolderError, readStamp, stampFolder } from './durable-folder.ts'
import { fileWriter, readJson, writeSecretJson } from './json-file.ts'

/** The version of a new directory's layout, and the highest that a feature can require. */
const VERSION = { first: 1, max: 3 } as const
/** Increases when the processes of a release cannot share their votes with those of the previous one. */
const GENERATION = 2
/** What belongs to a directory's identity. The identity goes last, so that a crash leaves no copied file under a new one. */
const IDENTIFIED = ['maps', 'votes', 'machine'] as const
/**
 * The delay between two attempts to register doubles up to `maxMs`. A problem causes a warning only after `warnAfter`
 * attempts in a row, because other processes may just be starting or exiting.
 */
const RETRY = { minMs: 10, maxMs: 500, joinTimeoutMs: 1000, warnAfter: 10 } as const
/**
 * The backoff of a process that asks for its turn to register, and after how long it reports that it is still waiting.
 * Each request costs the process that has the turn a connection.
 */
const TURN = { minMs: 10, maxMs: 80, timeoutMs: 10_000 } as const
const JOIN_ADVICE =
  'give all processes the same key and label, and different names or none (unset HEARSAY_NAME); in containers, set bind to 0.0.0.0 (HEARSAY_BIND=0.0.0.0), and connect them to one network'

/** Identifies a data directory as the same machine after every restart. */
export interface DirectoryIdentity {
  readonly id: number
  /** The wall-clock time at which a process first registered in the directory, in milliseconds. */
  readonly createdAt: number
  /** Whether the directory ends with its container. */
  readonly isEphemeral: boolean
}

/** A node's data directory, and the processes that share it. */
export interface DataDirectory {
  /**
   * Resolves when the node has joined its cluster, and may use the data. Without a data directory, it resolves at once.
   * @throws {HearsayError} `ERR_FOREIGN_CLUSTER` or `ERR_CLOSED`.
   */
  open(): Promise<void>
  /** Raises the directory's version, so that earlier releases refuse it. Call it before writing what they would misread. */
  requireVersion(version: number): Promise<void>
  /** Returns an id that the running processes of the directory share, or an empty string. */
  group(): string
  /** Returns the number that this process alone has in the directory, or undefined if it has none yet. */
  slot(): number | undefined
  /** Returns whether the other processes can detect this one's exit. A full disk prevents that. */
  isRegistered(): boolean
  /** Resolves once this process has tried to register. The result is undefined if the directory has no identity. */
  identity(): Promise<DirectoryIdentity | undefined>
  /** Returns whether the directory has been removed or replaced since this process read its identity. */
  isRemoved(): boolean
  /** Returns the instances of the registered processes that are running, or undefined if this one is not among them. */
  running(): Promise<ReadonlySet<number> | undefined>
  /** Returns whether a process of an earlier generation is running. */
  hasOlderProcesses(): Promise<boolean>
  /**
   * Moves the maps and votes into a new folder, and gives the directory another identity. Resolves with that folder, or
   * with undefined if another process has already replaced the identity `id`.
   */
  replaceIdentity(id: number): Promise<string | undefined>
}

/** Ties the option `dataDir` to one cluster. */
export const dataDirectory: Plugin<DataDirectory> = {
  name: 'data-directory',
  isInternal: true,
  setup(context) {
    const { host, node, settings, clusterId } = context
    if (settings.dataDir === undefined) {
      const none = (): Promise<undefined> => Promise.resolve(undefined)
      return {
        open: none,
        requireVersion: none,
        group: () => '',
        slot: () => undefined,
        isRegistered: () => false,
        identity: none,
        isRemoved: () => false,
        running: none,
        hasOlderProcesses: () => Promise.resolve(false),
        replaceIdentity: none,
      }
    }
    const folder = host.files.resolve(settings.dataDir)
    const registry = new ProcessRegistry(context, folder)
    let stamping: ReturnType<typeof stampFolder> | undefined
    const readVersion = (): number => Number(readJson(host.files, `${folder}/version`, VERSION.first))
    const check = (): void => {
      const advice = 'upgrade hearsay, or use another directory'
      if (readVersion() > VERSION.max)
        throw new HearsayError('ERR_UNSUPPORTED', `a newer version of hearsay has written ${folder}: ${advice}`)
      const replaced = clusterId.replacedSince(readStamp(context, folder) ?? clusterId.stamp)
      if (replaced === 'label' || replaced === 'key')
        throw foreignFolderError(folder, `a cluster with another ${replaced}`)
    }
    const admit = async (): Promise<void> => {
      context.assertOpen()
      check() // another process may have claimed the directory while this one was waiting
      await admitFolder(context, folder)
      context.assertOpen()
      // The registry slot identifies this writer in place of its port, because two containers can have the same port.
      await (stamping = stampFolder(context, folder, undefined, { ...fileWriter(context), port: registry.slot }))
    }
    const admitted = context.joined.then(admit)
    admitted.catch(({ code, message }: HearsayError) => node.isClosed || context.warn({ code, message }))
    context.membership.setStartGate(registry)
    context.hook('start', check)
    context.hook('close', async () => {
      await (await stamping)?.()
      await registry.close()
    })
    let raising: Promise<void> = Promise.resolve()
    let machine: Omit<DirectoryIdentity, 'isEphemeral'> | undefined
    return {
      open: () => admitted,
      requireVersion(version) {
        const writer = { files: host.files, port: registry.slot }
        const raise = async (): Promise<void> =>
          readVersion() >= version ? undefined : writeSecretJson(writer, `${folder}/version`, version)
        return (raising = raising.then(raise, raise))
      },
      group: () => registry.group,
      slot: () => (registry.hasLock ? registry.slot : undefined),
      isRegistered: () => registry.isRegistered,
      async identity() {
        await registry.tried
        machine ??= readMachine(context, folder)
        return machine && { ...machine, isEphemeral: await host.isEphemeral(folder) }
      },
      isRemoved() {
        try {
          return readMachine(context, folder)?.id !== machine?.id
        } catch {
          return false // the disk is failing
        }
      },
      running: () => registry.running(),
      hasOlderProcesses: () => registry.hasOlderProcesses(),
      async replaceIdentity(id) {
        const target = await registry.replaceIdentity(id)
        machine = undefined
        return target
      },
    }
  },
}

/** Reads the file `machine`. Returns undefined if it is missing or damaged. */
function readMachine({ host }: Context, folder: string): Omit<DirectoryIdentity, 'isEphemeral'> | undefined {
  const { id, createdAt } = Object(readJson(host.files, `${folder}/machine`, undefined)) as DirectoryIdentity
  return [id, createdAt].every((number) => Number.isSafeInteger(number) && number >= 0) ? { id, createdAt } : undefined
}

/** What another process needs to join a node, apart from the key itself. */
export interface NodeContact {
  readonly address: string
  readonly instance: string
  readonly label?: string | undefined
  /** Where the node's key comes from. A `generated` key is in the data directory. Version 0.7.0 did not write it. */
  readonly key?: 'generated' | 'configured' | 'none'
}

/** The contents of an address file. */
interface Registration extends NodeContact {
  /** Copied from a running process, if there is one. A clone of the directory therefore gets another. */
  readonly group: string
  /** The process's {@link GENERATION}. The first one did not write it. */
  readonly generation?: number
}

function keySourceOf({ isKeyPrivate, keys }: Context['settings']): NodeContact['key'] {
  if (isKeyPrivate === true) return 'generated'
  return keys === undefined ? 'none' : 'configured'
}

/**
 * Ensures that the processes that share a data directory form one cluster.
 *
 * A registered process holds the lock `processes/N` until it exits, and has its address in `processes/N.address`.
 * Processes register one at a time. A process may register only if it is alone, or has already joined a registered
 * process. A process that cannot join therefore does not delay the others.
 */
class ProcessRegistry implements StartGate {
  finding: Finding | undefined
  slot = 0
  group = ''
  isRegistered = false
  /** Resolves when this process has registered, or has found the disk full. */
  readonly tried: Promise<void>
  #onTried = (): void => {}
  readonly #context: Context
  readonly #dataDir: string
  readonly #folder: string
  #lock: Lock | undefined
  #registering: Promise<unknown> | undefined

  constructor(context: Context, dataDir: string) {
    this.#context = context
    this.#dataDir = dataDir
    this.#folder = `${dataDir}/processes`
    this.tried = new Promise((resolve) => (this.#onTried = resolve))
  }

  async pass(): Promise<{ readonly isAddressNew: boolean }> {
    const { node, settings, membership, use } = this.#context
    // `isAddressNew` means that no running cluster can have this node as a seed. That holds if the node made its own
    // key, because only this directory's processes have the key. It also holds if the directory records no other
    // members.
    const isAddressNew = settings.isKeyPrivate === true || !readStamp(this.#context, this.#dataDir)?.hasMembers
    await use(diskMonitor()).attempt('the data directory', this.#folder, () => this.#enter())
    this.#onTried()
    // A process without seeds uses the other registered processes as its seeds. Otherwise it would start a cluster
    // while one of them is still waiting for its own seeds.
    const find = async () => {
      const others = await this.#others()
      return (others.length > 0 ? others : [node]).map(({ address }) => parseAddress(address))
    }
    if (settings.join.length === 0 && node.members().length > 1) membership.addSeeds({ text: this.#dataDir, find })
    return { isAddressNew }
  }

  get hasLock(): boolean {
    return this.#lock !== undefined
  }

  async running(): Promise<Set<number> | undefined> {
    const { host, node } = this.#context
    const own = readJson(host.files, `${this.#folder}/${this.slot}.address`, {}) as Partial<Registration>
    if (this.isRegistered ? own.instance !== node.instance : !this.hasLock) return undefined
    return new Set([node, ...(await this.#others())].map(({ instance }) => Number.parseInt(instance, 16)))
  }

  async hasOlderProcesses(): Promise<boolean> {
    return this.hasLock && (await this.#others()).some(({ generation = 1 }) => generation < GENERATION)
  }

  async replaceIdentity(id: number): Promise<string | undefined> {
    const { host } = this.#context
    const { files } = host
    const turn = await this.#takeTurn()
    try {
      if (turn === undefined || readMachine(this.#context, this.#dataDir)?.id !== id) return undefined
      const target = `${this.#dataDir}/copied-${Math.floor(host.wallClock())}`
      const next = `${this.#dataDir}/.machine.next`
      await this.#createIdentity(next) // first, so that a full disk leaves everything in place
      await files.createFolder(target)
      const names = await files.list(this.#dataDir)
      for (const name of IDENTIFIED.filter((one) => names.includes(one))) {
        await files.rename(`${this.#dataDir}/${name}`, `${target}/${name}`)
        await files.syncFolderOf(`${this.#dataDir}/${name}`)
      }
      await files.rename(next, `${this.#dataDir}/machine`)
      await files.syncFolderOf(next)
      return target
    } finally {
      await turn?.close()
    }
  }

  async close(): Promise<void> {
    await this.#registering?.catch(() => {})
    await this.#lock?.close()
  }

  /** Retries until this process is registered, or the node closes. Rejects only if the disk is full or failing. */
  async #enter(): Promise<void> {
    const { host, node, warn } = this.#context
    let failures = 0
    for (let delayMs: number = RETRY.minMs; !node.isClosed; delayMs = Math.min(2 * delayMs, RETRY.maxMs)) {
      try {
        await host.files.createFolder(this.#folder)
        this.finding = await this.#join()
        if (this.finding === undefined && !node.isClosed && (await (this.#registering = this.#register()))) return
      } catch (error) {
        this.finding = undefined
        if (node.isClosed) return
        if (isDiskFailure(error)) throw error
        const advice = `check that this process can create and lock files in ${this.#folder}`
        this.finding = { code: 'ERR_FILE', message: errorMessage(error), advice }
      }
      const { finding } = this
      failures = finding === undefined ? 0 : failures + 1
      if (finding !== undefined && failures >= RETRY.warnAfter)
        warn({ code: finding.code, message: `${finding.message}; ${finding.advice}` })
      await this.#backOff(delayMs)
    }
  }

  #backOff(minMs: number): Promise<void> {
    const { host } = this.#context
    return new Promise((resolve) => host.schedule(minMs + (host.random() % minMs), resolve))
  }

  async #join(): Promise<Finding | undefined> {
    const others = await this.#others()
    this.group = others[0]?.group ?? '' // a full disk may prevent the registration
    const addresses = others.map(({ address }) => address)
    const { failed } = await this.#context.node.join(addresses, { timeoutMs: RETRY.joinTimeoutMs })
    if (this.#mayRegister(others)) return undefined
    const reasons = failed.map(({ address, reason }) => `${address} (${reason})`).join(', ') || addresses.join(', ')
    const message = `another process uses the data directory ${this.#dataDir}, and cannot be joined: ${reasons}`
    return { code: 'ERR_NO_SEED', message, advice: JOIN_ADVICE }
  }

  /** Waits until no other process changes the directory's registrations. Resolves with undefined if the node closes. */
  async #takeTurn(): Promise<Lock | undefined> {
    const { host, node } = this.#context
    const deadline = host.now() + TURN.timeoutMs
    let delayMs: number = TURN.minMs
    let turn: Lock | undefined
    while ((turn = await host.tryLock(`${this.#folder}/registration`)) === undefined) {
      const message = `this process waits for another one to finish registering in ${this.#dataDir}`
      if (host.now() >= deadline)
        this.finding = { code: 'ERR_BUSY', message, advice: 'resume or stop a paused process' }
      if (node.isClosed) return undefined
      await this.#backOff(delayMs)
      delayMs = Math.min(2 * delayMs, TURN.maxMs)
    }
    this.finding = undefined
    return turn
  }

  #createIdentity(path = `${this.#dataDir}/machine`): Promise<void> {
    const { host } = this.#context
    const machine = { id: randomUint48(() => host.random()), createdAt: Math.max(0, Math.floor(host.wallClock())) }
    return writeSecretJson({ files: host.files, port: this.slot }, path, machine)
  }

  async #register(): Promise<boolean> {
    const { host, node, settings } = this.#context
    const turn = await this.#takeTurn()
    if (turn === undefined) return false
    try {
      const slots = await this.#slots()
      const others = this.#othersIn(slots.running)
      if (!this.#mayRegister(others)) return false
      this.group = others[0]?.group ?? node.instance
      // The address of an ended process must not count as this one's, even if the disk is too full to replace it.
      await Promise.all(slots.ended.map((slot) => host.files.remove(`${this.#folder}/${slot}.address`)))
      while (this.#lock === undefined) {
        if (!slots.running.includes(this.slot)) this.#lock = await host.tryLock(`${this.#folder}/${this.slot}`)
        if (this.#lock === undefined) this.slot++
      }
      const writer = { files: host.files, port: this.slot }
      const version = `${this.#dataDir}/version`
      await Promise.all([
        host.files.statSync(version) ?? writeSecretJson(writer, version, VERSION.first),
        readMachine(this.#context, this.#dataDir) ?? this.#createIdentity(),
      ])
      await writeSecretJson(writer, `${this.#folder}/${this.slot}.address`, {
        address: node.address,
        instance: node.instance,
        label: settings.label,
        key: keySourceOf(settings),
        group: this.group,
        generation: GENERATION,
      })
      this.isRegistered = true
      return true
    } finally {
      await turn.close()
    }
  }

  #mayRegister(others: readonly Registration[]): boolean {
    const live = this.#context.node.members().filter(({ status }) => status !== 'failed' && status !== 'left')
    return others.length === 0 || others.some((other) => live.some(({ instance }) => instance === other.instance))
  }

  /** Returns the other registered processes. */
  async #others(): Promise<Registration[]> {
    return this.#othersIn((await this.#slots()).running)
  }

  #othersIn(running: readonly number[]): Registration[] {
    const { files } = this.#context.host
    const slots = running.filter((slot) => slot !== this.slot || this.#lock === undefined)
    return slots.flatMap((slot) => readJson(files, `${this.#folder}/${slot}.address`, []) as Registration | [])
  }

  /** Returns the slots that have an address file, by whether their process is running. */
  async #slots(): Promise<Record<'running' | 'ended', number[]>> {
    const { host } = this.#context
    const names = await host.files.list(this.#folder)
    const slots = names.map((name) => Number(/^(\d+)\.address$/.exec(name)?.[1])).filter((slot) => slot >= 0)
    const isLocked = await Promise.all(slots.map((slot) => host.isLocked(`${this.#folder}/${slot}`)))
    return { running: slots.filter((_, i) => isLocked[i]), ended: slots.filter((_, i) => !isLocked[i]) }
  }
}
