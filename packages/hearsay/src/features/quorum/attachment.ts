import { errorMessage } from 'hearsay-common'
import type { Context } from '../../plugin-api/context.ts'
import { type DataDirectory, dataDirectory } from '../../plugin-api/data-directory.ts'
import { type DiskMonitor, diskMonitor } from '../../plugin-api/disk-monitor.ts'
import { awaitsCluster } from '../../plugin-api/durable-folder.ts'
import { MAY_BE_COPY, OLDER_PROCESS, type Problem } from './describe.ts'
import { awaitOriginal, formerAddressOf } from './moved-voter.ts'
import { type Holder, MAX_LEASE_MS } from './protocol/holders.ts'
import type { LedgerState } from './protocol/messages.ts'
import type { QuorumLayer } from './protocol/quorum-layer.ts'
import { type Machine, STORAGES } from './protocol/roster.ts'
import { Usage } from './usage.ts'
import { VoteFiles } from './vote-files.ts'

/** How often a process checks whether those of an older version have ended, in milliseconds. */
const POLL_MS = 100
/** The longest wait for a member whose status could show that this directory is a copy, in milliseconds. */
const STATUS_TIMEOUT_MS = 5000

/**
 * How far a process has come in taking its machine's place.
 *
 * - `reading`: it reads the identity and the votes in its directory, or sets those of a copy aside.
 * - `waiting`: processes of an older version still use the votes, or a seed may be the original of this directory.
 * - `checking`: it votes, and finds out whether a live member has its identity.
 * - `open`: it may use the maps in its directory.
 * - `failed`: it cannot vote.
 */
export type AttachmentState = 'reading' | 'waiting' | 'checking' | 'open' | 'failed'

/** The interface that an {@link Attachment} needs from the quorum. */
export interface AttachmentOwner {
  /** Starts the protocol for {@link Attachment.machine}. */
  attach(files: VoteFiles | undefined, stored: readonly LedgerState[]): void
  isCutOff(): boolean
  /** See `findMissedMember()`. */
  missedMember(): string | undefined
  onChange(): void
}

/** Gives a process the identity and the votes of its machine. */
export class Attachment {
  state: AttachmentState = 'reading'
  machine: Omit<Machine, 'isWitness'>
  /** Why this process cannot vote. It is set exactly in the states `waiting` and `failed`. */
  problem: Problem | undefined
  readonly #context: Context
  readonly #data: DataDirectory
  readonly #monitor: DiskMonitor
  readonly #layer: QuorumLayer
  readonly #owner: AttachmentOwner
  readonly #opening = Promise.withResolvers<void>()
  /** Both are set once a directory has been read. */
  #files: VoteFiles | undefined
  #usage: Usage | undefined
  /** Whether this machine is a sole voter at a new address. */
  #hasMoved = false
  /** When the wait for the members' statuses ends, by the host's `now()`. It starts when the node has joined. */
  #checksUntil: number | undefined
  /** Whether a map waits for the directory. */
  #isWanted = false
  #isCheckingLocks = false

  constructor(context: Context, layer: QuorumLayer, owner: AttachmentOwner) {
    const { host, node, membership } = context
    this.#context = context
    this.#data = context.use(dataDirectory)
    this.#monitor = context.use(diskMonitor())
    this.#layer = layer
    this.#owner = owner
    this.machine = {
      id: Number.parseInt(node.instance, 16),
      name: node.name,
      host: membership.hostOf(membership.self),
      address: node.address,
      storage: STORAGES.memory,
      createdAt: Math.max(0, Math.floor(host.wallClock())),
    }
    context.hook('start', () => void this.#guard(() => this.#read()))
    context.hook('close', async () => {
      this.#opening.resolve()
      await Promise.all([this.#files?.close(), this.#usage?.close()])
    })
  }

  /** See `Status.group`. Before a process has registered, the others cannot copy its group. */
  get group(): string {
    return this.#data.isRegistered() ? this.#data.group() : ''
  }

  /** Whether the directory has stored that it is a copy, after this process had opened its maps. */
  get isKnownCopy(): boolean {
    return this.state === 'open' && this.#usage?.stored.copyOf !== undefined
  }

  /** See `Status.usedSeconds`. A fresh copy has the count of its original, and loses that tie if only it has moved. */
  get usedSeconds(): number {
    const hasStayed = !this.#hasMoved && this.state !== 'open'
    return (this.#usage?.seconds ?? 0) + Number(hasStayed)
  }

  /**
   * Resolves once a map may use the data directory, which is then known not to be a live member's copy.
   * @throws {HearsayError} `ERR_FOREIGN_CLUSTER` or `ERR_CLOSED`.
   */
  async open(): Promise<void> {
    await this.#data.open()
    this.#isWanted = true
    this.#owner.onChange()
    await this.#opening.promise
    this.#context.assertOpen()
  }

  /** Acts on the members' statuses, and leaves the state `checking` if they allow it. Call it after any change, once the node has joined. */
  check(): void {
    const { host } = this.#context
    const layer = this.#layer
    const rival = layer.rival?.status.machine
    const original = rival?.id === this.machine.id ? rival.name : undefined
    if (this.state === 'open' && original !== undefined) this.#usage?.markAsCopy(original)
    if (this.state !== 'checking' || layer.awaitsTwin) return
    if (this.#checksUntil === undefined) {
      this.#checksUntil = host.now() + STATUS_TIMEOUT_MS
      host.schedule(STATUS_TIMEOUT_MS + 1, () => this.#owner.onChange())
    }
    // An idle process asks no member for its status, and its maps need no quorum. It opens them when they ask.
    const isIdle = layer.phase === 'idle'
    const hasWaited = layer.knowsAllPeers || host.now() >= this.#checksUntil
    const missed = this.#owner.missedMember()
    const falseStart = missed && `this node founded a cluster before it found that of ${missed}`
    const reason = original === undefined ? falseStart : describeCopy(original)
    if (reason !== undefined) return void (hasWaited && this.#guard(() => this.#replaceIdentity(reason)))
    if (isIdle ? !this.#isWanted : !hasWaited) return
    this.state = 'open'
    this.#usage?.start()
    this.#opening.resolve()
    this.#owner.onChange()
  }

  /**
   * Proves the exits of this machine's former processes by their locks.
   * @param earlier - Further processes that are known to have run on this directory.
   */
  async checkLocks(earlier: readonly Holder[] = []): Promise<void> {
    if (this.#isCheckingLocks) return
    this.#isCheckingLocks = true
    const { id } = this.machine
    const suspects = [...this.#layer.ledger.holders.on(id), ...earlier].filter(({ hasLock }) => hasLock)
    const running = await this.#data.running().catch(() => undefined)
    this.#isCheckingLocks = false
    for (const { instance } of this.machine.id === id ? suspects : [])
      if (running?.has(instance) === false) this.#context.membership.liveness.markExited(instance)
  }

  /** From `reading` to `checking`. It needs no cluster for that, unless the directory may belong to another one. */
  async #read(): Promise<void> {
    const context = this.#context
    const { host, node, settings } = context
    const identity = await this.#data.identity()
    let stored: LedgerState[] = []
    if (settings.dataDir !== undefined && identity !== undefined) {
      const run = (action: () => void): void => void (node.isClosed || context.run(action))
      if (awaitsCluster(context, host.files.resolve(settings.dataDir))) await this.#data.open()
      const storage = identity.isEphemeral ? STORAGES.container : STORAGES.disk
      this.machine = { ...this.machine, id: identity.id, createdAt: identity.createdAt, storage }
      this.#files = new VoteFiles(host.files, this.#data, settings.dataDir, Number.parseInt(node.instance, 16), run)
      await this.#awaitOlderProcesses(this.#files)
      this.#usage = new Usage(context, settings.dataDir, identity.id, () => this.#owner.isCutOff())
      const { address, copyOf } = this.#usage.stored
      if (copyOf !== undefined) return this.#replaceIdentity(describeCopy(copyOf))
      stored = await this.#files.load(identity.id)
      if (settings.join.length > 0) await this.#awaitOriginal(stored, address)
    }
    if (node.isClosed) return
    this.state = this.#files === undefined ? 'open' : 'checking'
    this.problem = undefined
    if (this.state === 'open') this.#opening.resolve()
    this.#owner.attach(this.#files, stored)
    // A lease without an end never leaves its directory, so it is from this one even if that has lost its identity.
    const standing = stored.flatMap(({ holders }) => holders).filter(({ lengthMs }) => lengthMs === MAX_LEASE_MS)
    if (stored.length > 0) await this.checkLocks(standing)
  }

  /** An older process would lose its vote at this one's first write. One that has started after such a write has none. */
  async #awaitOlderProcesses(files: VoteFiles): Promise<void> {
    const { host, node } = this.#context
    while (!node.isClosed && files.hasOnlyOlderVotes() && (await this.#data.hasOlderProcesses())) {
      this.#wait(OLDER_PROCESS)
      await new Promise<void>((resolve) => host.schedule(POLL_MS, resolve))
    }
  }

  async #awaitOriginal(stored: readonly LedgerState[], lastAddress: string | undefined): Promise<void> {
    const former = formerAddressOf(this.machine, stored, lastAddress, await this.#data.running())
    this.#hasMoved = former !== undefined
    if (former !== undefined)
      await awaitOriginal(this.#context, this.machine.host, former, () => this.#wait(MAY_BE_COPY))
  }

  /** From `reading` to `waiting`. */
  #wait(problem: Problem): void {
    if (this.problem === problem) return
    this.state = 'waiting'
    this.problem = problem
    this.#owner.onChange()
  }

  /** Back to `reading`, with a new identity. It waits while the disk is full. */
  async #replaceIdentity(reason: string): Promise<void> {
    const context = this.#context
    this.state = 'reading'
    this.#checksUntil = undefined
    context.run(() => this.#layer.detach())
    await this.#files?.close()
    const { promise, resolve } = Promise.withResolvers<string | undefined>()
    const path = `${context.host.files.resolve(context.settings.dataDir ?? '')}/machine`
    await this.#monitor.attempt('the data directory', path, () =>
      this.#data.replaceIdentity(this.machine.id).then(resolve),
    )
    const folder = await promise
    const message = `${reason}, so this node joins as a new machine; its former files are now in ${folder}`
    if (folder !== undefined) context.warn({ code: 'ERR_FOREIGN_CLUSTER', message })
    await this.#read()
  }

  /** Runs a transition. If it throws, the state is `failed`. */
  async #guard(transition: () => Promise<void>): Promise<void> {
    try {
      await transition()
    } catch (error) {
      const message = `this node cannot vote: ${errorMessage(error)}`
      this.state = 'failed'
      this.problem = { code: 'ERR_NO_QUORUM', message, advice: 'restart it once that is resolved' }
      this.#opening.resolve() // a map that needs no quorum still works
      this.#owner.onChange()
    }
  }
}

function describeCopy(original: string): string {
  return `the data directory is a copy of that of ${original}`
}
