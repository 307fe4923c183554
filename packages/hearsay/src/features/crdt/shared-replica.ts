import { HearsayError } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import { type LeaveOptions, type UnconfirmedState } from '../../node/leave.ts'
import type { PluginContext } from '../../node/plugin.ts'
import { handleContext } from '../../plugin-api/handle.ts'
import { missingFindings, replicaCheck } from '../../plugin-api/ready.ts'
import { replicaFolderName } from '../../plugin-api/replica-folder.ts'
import { SiblingCopies } from '../../plugin-api/sibling-copies.ts'
import { type CopyCollector, storedCopies, UnreadableCopyError } from '../../plugin-api/stored-copies/index.ts'
import type { Finding } from '../../transport/ports.ts'
import { LateFolder } from './late-folder.ts'
import { ClosedCopyMerge } from './merge-closed-copy.ts'
import type { CrdtReplicator } from './protocol/crdt-replicator.ts'
import type { HandoverFailure } from './protocol/events.ts'
import type { SavedValue } from './protocol/ports.ts'
import type { Crdt, CrdtState } from './protocol/types/crdt.ts'
import { Escrow } from './protocol/types/escrow.ts'
import type { CrdtReplica } from './protocol/types/replica.ts'
import type { ValuePeer } from './protocol/value-peers.ts'
import { type CrdtOptions, type ReplicatedValueOwner, ReplicatedValue } from './replicated-value.ts'
import { StrandedMonitor } from './stranded-monitor.ts'
import type { ValueFolder } from './value-folder.ts'
import { unconfirmedState } from './value-reports.ts'

/**
 * How long a replica keeps waiting for its disk writes after the close timeout. Keep this time short, or the `drain`
 * hook will report its result too late.
 */
const DISK_GRACE_MS = 400
/** After this time, a worker that has not sent its state is asked again. */
const FETCH_TIMEOUT_MS = 5000

/** A shared replica of any type. */
export type UntypedSharedReplica = Omit<SharedReplica<never, unknown>, 'type' | 'folder' | 'openHandle'> & {
  readonly type: { readonly kind: string }
  readonly folder: Pick<ValueFolder<never>, 'path'> | undefined
  openHandle(options: CrdtOptions): unknown
}

/** One CRDT replica. All of this node's handles with the same name share it. */
export class SharedReplica<S extends CrdtState<S>, Api> {
  readonly type: Crdt<S, Api>
  readonly folder: ValueFolder<S> | LateFolder<S> | undefined
  /** Resolves with the outcome of the handover, once the replica is closed. */
  readonly result: Promise<UnconfirmedState | undefined>
  /** Resolves when the replica is closed and its folder is unlocked. */
  readonly released: Promise<void>
  siblings: SiblingCopies
  readonly #context: PluginContext
  readonly #replicator: CrdtReplicator
  readonly #name: string
  readonly #replica: CrdtReplica<S, Api>
  readonly #storedCopies: CopyCollector
  readonly #handles = new Set<ReplicatedValue<Api>>()
  readonly #catchingUp: { readonly resolve: () => void; readonly reject: (error: Error) => void }[] = []
  /** Callbacks to run once the replica's updates have a writer id. */
  readonly #flushing: (() => void)[] = []
  readonly #closed = Promise.withResolvers<HandoverFailure | undefined>()
  readonly #overdue = Promise.withResolvers<void>()
  /** Warns when stopped replicas hold units of an escrow counter. Undefined for other CRDT types. */
  readonly #stranded: StrandedMonitor | undefined
  #phase: 'open' | 'closing' | 'closed' = 'open'
  #cancelDeadline = (): void => {}

  constructor(
    context: PluginContext,
    replicator: CrdtReplicator,
    name: string,
    type: Crdt<S, Api>,
    folder: ValueFolder<S> | LateFolder<S> | undefined,
  ) {
    this.#context = context
    this.#replicator = replicator
    this.#name = name
    this.type = type
    this.folder = folder
    const opened = folder instanceof LateFolder ? undefined : folder
    const identity = { name, kind: type.kind, isStrict: context.trust !== undefined }
    this.#storedCopies = context.use(storedCopies).collectFor(handleContext(context, 'crdt', name), {
      subject: this.subject,
      folder: replicaFolderName('crdts', name, type.kind),
      isInFolder: folder instanceof LateFolder,
      isLoading: () => folder instanceof LateFolder && folder.isLoading,
      fetch: (peer) => this.#fetch(peer, () => true),
      beginMerge: (member) => new ClosedCopyMerge(identity, (deltas) => this.#mergeClosedCopy(member, deltas)),
      onCopiesOf: (member) => replicator.syncOf(name)?.onStoredCopiesOf(member),
      onProgress: () => context.run(() => replicator.onStoredCopies(name)),
    })
    const durable = folder && { ...opened?.takeContent(), journal: folder }
    this.#replica = replicator.open(name, type, durable, this.#storedCopies)
    const { value } = this.#replica
    this.#stranded = value instanceof Escrow ? new StrandedMonitor(context, name, value) : undefined
    this.released = this.#closed.promise.then(() => folder?.close())
    this.result = this.#result()
    this.siblings = this.#siblingsOf(opened)
    if (folder instanceof LateFolder) folder.load((saved, late) => this.#restore(saved, late))
  }

  get id(): string {
    return this.#replica.replica
  }

  get isOpen(): boolean {
    return this.#phase === 'open'
  }

  get #isSynced(): boolean {
    return this.#replicator.isSynced(this.#name)
  }

  get subject(): string {
    return `value "${this.#name}"`
  }

  get missing(): readonly string[] {
    return [...new Set([...this.#replicator.missing(this.#name), ...this.#storedCopies.unreachable])]
  }

  get finding(): Finding | undefined {
    if (!this.isOpen) return undefined
    if (this.folder instanceof LateFolder && this.folder.isLoading) return this.folder.finding
    return this.#isSynced ? this.#stranded?.finding : missingFindings(this)[0]
  }

  openHandle(options: CrdtOptions): ReplicatedValue<Api> {
    const owner: ReplicatedValueOwner<Api> = {
      context: this.#context,
      createValue: (assertOpen: () => void) => this.#createValue(assertOpen),
      readyCheck: () => replicaCheck(this.#context, this),
      flush: () => this.#flush(),
      onClose: (handle: ReplicatedValue<Api>, leave: LeaveOptions) => this.#release(handle, leave),
    }
    const handle = new ReplicatedValue(owner, this.#name, this.id, options)
    this.#handles.add(handle)
    return handle
  }

  onChange(): void {
    for (const handle of this.#handles) handle.notify()
    if (this.isOpen && this.#isSynced) this.#stranded?.schedule()
  }

  onPublished(): void {
    for (const resolve of this.#flushing.splice(0)) resolve()
  }

  onCaughtUp(error?: Error): void {
    if (this.isOpen && error === undefined) this.#stranded?.schedule()
    for (const { resolve, reject } of this.#catchingUp.splice(0)) {
      if (error === undefined) resolve()
      else reject(error)
    }
  }

  onClosed(failure: HandoverFailure | undefined): void {
    this.#phase = 'closed'
    this.#storedCopies.close()
    this.#stranded?.stop()
    this.#closed.resolve(failure)
    this.onPublished()
  }

  /** Closes all handles, and hands the state over to a peer. Aborting `signal` stops the handover. */
  drain(signal: AbortSignal): void {
    // a durable state survives without a successor, so it does not delay the leave in the hope of one
    this.#handOver(this.folder?.hasFailed !== false, signal)
  }

  /** Closes the replica now. */
  abort(): void {
    this.#closeHandles()
    if (this.#phase !== 'closed') this.#context.run(() => this.#replicator.abort(this.#name))
  }

  #createValue(assertOpen: () => void): Api {
    const replica = this.#replica
    const isSynced = (): boolean => this.#isSynced
    const assertWritable = (): void => {
      assertOpen()
      if (this.folder?.failure !== undefined) throw this.folder.failure
    }
    const apply = (delta: S): void => {
      assertWritable()
      this.#context.run(() => replica.update(delta))
    }
    return new this.type({
      replica: replica.replica,
      get writer() {
        return replica.writer
      },
      clock: replica.clock,
      state: replica.state,
      get isSynced() {
        return isSynced()
      },
      assertWritable,
      apply,
      publish: () => replica.writerIds.hasDraft && this.#context.run(() => replica.publish()),
    })
  }

  async catchUp(): Promise<void> {
    if (this.folder instanceof LateFolder) await this.folder.loaded()
    this.#storedCopies.retry()
    await this.siblings.catchUp()
    if (this.#replica.isEmpty) this.#storedCopies.assertNoneUnreadable()
  }

  #restore(saved: SavedValue<S>, folder: ValueFolder<S>): void {
    if (this.#phase === 'closed') return
    this.siblings = this.#siblingsOf(folder)
    this.#context.run(() => {
      this.#replica.restore(saved)
      this.#replicator.onRestored(this.#name)
    })
  }

  #siblingsOf(folder: ValueFolder<S> | undefined): SiblingCopies {
    return new SiblingCopies(this.#context, folder?.storage, {
      isClosed: () => !this.isOpen,
      peers: () => this.#replicator.syncOf(this.#name)?.peers.live.map(({ id }) => id) ?? [],
      sync: () => this.#sync(),
      fetch: (peer) => this.#fetch(peer, hasReadFolder),
      merge: (other) => this.#mergeCopy(folder?.rowsOf(other)),
    })
  }

  #fetch(peer: PeerId, isWanted: (peer: ValuePeer) => boolean): Promise<boolean> {
    const result = Promise.withResolvers<boolean>()
    const cancel = this.#context.host.schedule(FETCH_TIMEOUT_MS, () => result.resolve(false))
    this.#context.run(() => this.#replicator.syncOf(this.#name)?.fetch(peer, isWanted, result.resolve))
    return result.promise.finally(cancel)
  }

  async #mergeCopy(rows: Iterable<Uint8Array> | undefined): Promise<boolean> {
    for (const row of rows ?? []) {
      if (!this.isOpen || (await this.#mergeSaved(row)) !== undefined) return false
    }
    await this.#flush()
    return rows !== undefined
  }

  async #mergeClosedCopy(member: PeerId, deltas: readonly Uint8Array[]): Promise<void> {
    for (const delta of deltas) {
      if (this.#phase === 'closed') return
      const rejection = await this.#mergeSaved(delta)
      if (rejection !== undefined) throw new UnreadableCopyError(rejection)
    }
    if (this.isOpen) this.#context.run(() => this.#replicator.onClosedCopy(this.#name, member))
  }

  /** Merges a row of another folder, and lets the event loop run. Resolves with the reason if the row is rejected. */
  async #mergeSaved(row: Uint8Array): Promise<string | undefined> {
    const context = this.#context
    const rejection = context.run(() => this.#replicator.syncOf(this.#name)?.mergeSaved(row))
    await new Promise<void>((resolve) => context.host.defer(resolve))
    return rejection
  }

  async #sync(): Promise<void> {
    if (!this.isOpen) return
    await new Promise<void>((resolve, reject) => {
      this.#catchingUp.push({ resolve, reject })
      this.#context.run(() => this.#replicator.catchUp(this.#name))
    })
  }

  async #flush(): Promise<void> {
    const { folder } = this
    if (folder === undefined)
      throw new HearsayError(
        'ERR_UNSUPPORTED',
        `value "${this.#name}" is not durable: set dataDir, or durable to a folder`,
      )
    if (this.#replica.writerIds.hasDraft) await new Promise<void>((resolve) => this.#flushing.push(resolve))
    this.#context.run(() => this.#replicator.flush())
    await new Promise<void>((resolve) => folder.whenSaved(resolve))
    if (folder.failure !== undefined) throw folder.failure
  }

  async #release(handle: ReplicatedValue<Api>, options: LeaveOptions): Promise<UnconfirmedState | undefined> {
    this.#handles.delete(handle)
    if (!this.isOpen) {
      options.signal?.addEventListener('abort', () => this.abort())
      return this.result
    }
    if (this.#handles.size > 0) return undefined
    this.#handOver(false, options.signal)
    return this.result
  }

  #closeHandles(): void {
    if (this.isOpen) this.#phase = 'closing'
    this.#stranded?.stop()
    for (const handle of [...this.#handles]) void handle.close()
  }

  #handOver(waitsForSuccessor: boolean, signal: AbortSignal | undefined): void {
    const { host } = this.#context
    this.#closeHandles()
    this.#cancelDeadline()
    const onDeadline = (): void => {
      this.abort()
      host.schedule(DISK_GRACE_MS, () => this.#overdue.resolve())
    }
    signal?.addEventListener('abort', onDeadline)
    this.#cancelDeadline = () => signal?.removeEventListener('abort', onDeadline)
    if (this.#phase !== 'closed') this.#context.run(() => this.#replicator.close(this.#name, waitsForSuccessor))
    if (signal?.aborted === true) onDeadline()
  }

  async #result(): Promise<UnconfirmedState | undefined> {
    const failure = await this.#closed.promise
    await Promise.race([this.released, this.#overdue.promise])
    this.#cancelDeadline()
    const isOnDisk = this.folder?.isSaved ?? false
    return failure && unconfirmedState(this.#name, failure, { isOnDisk, isEscrow: this.#stranded !== undefined })
  }
}

/** Returns whether a peer's replica has the content of a folder. */
function hasReadFolder({ isSynced, isDurable, canTakeOver }: ValuePeer): boolean {
  return isSynced && (isDurable || !canTakeOver)
}
