import { randomUint48 } from 'hearsay-common'
import type { Env, TimerId } from '../../../core/env.ts'
import { backedOff } from '../../../core/overload.ts'
import type { StoredCopiesPort } from '../../../core/ports.ts'
import type { HybridClock } from '../../../replication/clocks/hybrid-clock.ts'
import { AntiEntropySchedule } from './anti-entropy-schedule.ts'
import { CatchUp } from './catch-up.ts'
import { DeltaBuffer } from './delta-buffer.ts'
import type { CrdtReplicatorEvent, HandoverFailure } from './events.ts'
import { Handover } from './handover.ts'
import type { CrdtReplicatorMessage } from './messages.ts'
import { PieceSet } from './piece-set.ts'
import type { CrdtReplicatorPorts, SavedValue, ValueJournal } from './ports.ts'
import { ReplicaSurvey } from './replica-survey.ts'
import { SignedReplica } from './signed-replica.ts'
import type { Crdt, CrdtState } from './types/crdt.ts'
import { OWNER_SEPARATOR } from './types/ownership.ts'
import { CrdtReplica, type UntypedReplica } from './types/replica.ts'
import { ValueSync } from './value-sync.ts'
import { Verification } from './verification.ts'
import { borrowAhead, WriterIdSearch } from './writer-id-search.ts'

/**
 * A closing replica exchanges updates with the replica that replaces it on this node. One `step()` runs at most this
 * many exchanges.
 */
const MAX_ROUND_TRIPS = 4

/**
 * A replica that is still closing when this node reopens the same CRDT. It hands its state directly to the new replica,
 * without messages.
 */
class Predecessor {
  readonly replica: UntypedReplica
  readonly #successor: ValueSync

  constructor(replica: UntypedReplica, successor: ValueSync) {
    this.replica = replica
    this.#successor = successor
    this.#exchange()
    replica.hooks.onClose?.([successor.replica.replica])
  }

  /** Exchanges updates between the old replica and its successor. Returns whether the handover has ended. */
  step(): boolean {
    for (let left = MAX_ROUND_TRIPS; left > 0; left--) if (!this.#exchange()) break
    return this.replica.hooks.unconfirmed?.() === undefined
  }

  /** Returns whether either replica lacked anything. */
  #exchange(): boolean {
    const old = this.replica
    const current = this.#successor.replica
    const back = current.since(old.summary())
    if (back !== undefined) old.receive(back)
    const forth = old.since(current.summary())
    if (forth !== undefined) this.#successor.tryMerge(forth)
    return back !== undefined || forth !== undefined
  }
}

/** The timer kinds of the CRDT replicator. The key of each timer but `flush` is the id of a CRDT value. */
export const VALUE_TIMERS = { flush: 0, antiEntropy: 1, step: 2, draft: 3 } as const

/** The interval between checks for overdue responses during a catch-up, handover or verification. */
const STEP_INTERVAL_MS = 250
/**
 * After a partition, this node verifies the value with every member that is known to use it. The node also samples this
 * many other members.
 */
const VERIFICATION_SAMPLE = 32
/**
 * How long a closing replica waits for a new member that could take over its state (ten gossip rounds). The wait
 * applies only to types with their own handover protocol, such as escrow counters.
 */
const NEW_MEMBER_TIMEOUT_MS = 2000

/** The state shared by the open values of one node. */
export interface ValueHost {
  readonly env: Env<CrdtReplicatorMessage, CrdtReplicatorEvent>
  readonly ports: CrdtReplicatorPorts
  readonly node: string
  readonly clock: HybridClock
  /** Schedules the broadcast of the local deltas. */
  onLocalChange(): void
  /** Broadcasts the local deltas now. */
  flush(): void
  onClosed(name: string): void
}

/** The storage of a durable value, with its content if it has been read. */
export interface DurableValue<S extends CrdtState<S>> extends Partial<SavedValue<S>> {
  readonly journal: ValueJournal
}

/** An open value of any type. */
export type UntypedValue = Omit<OpenValue<never, unknown>, 'replica'>

/** Manages one replica and its timers, from the moment the replica opens until its handover ends. */
export class OpenValue<S extends CrdtState<S>, Api> {
  readonly replica: CrdtReplica<S, Api>
  readonly sync: ValueSync
  /** The key of this value's timers. */
  readonly id: number
  /** The check that is running after a partition. Undefined once the value is verified. */
  verification: Verification | undefined
  readonly #host: ValueHost
  readonly #openedAt: number
  readonly #journal: ValueJournal | undefined
  readonly #storedCopies: StoredCopiesPort | undefined
  readonly #deltas: DeltaBuffer<S>
  readonly #schedule: AntiEntropySchedule
  /** The search for a writer id. It exists only while updates are waiting for an id. */
  #idSearch: WriterIdSearch | undefined
  #catchUp: CatchUp | undefined
  /** Whether this replica has yet to emit the outcome of its sync: `value-ready` or `value-unavailable`. */
  #isAwaited = false
  #handover: Handover | undefined
  #waitsForSuccessor = false
  /**
   * The last time that this replica still expected to find a successor. Undefined if this node has seen no other
   * members.
   */
  #hopefulAt: number | undefined
  #predecessors: Predecessor[] = []
  #antiEntropyTimer: TimerId = 0
  #stepTimer: TimerId | undefined
  #draftTimer: TimerId | undefined
  #isStepping = false
  #reportedUpdates = 0

  constructor(
    host: ValueHost,
    id: number,
    name: string,
    type: Crdt<S, Api>,
    durable?: DurableValue<S>,
    storedCopies?: StoredCopiesPort,
  ) {
    const { env, ports, node, clock } = host
    const random = (): number => env.random()
    this.#host = host
    this.#openedAt = env.now()
    this.id = id
    this.#journal = durable?.journal
    this.#storedCopies = storedCopies
    this.#deltas = new DeltaBuffer(type)
    const token = randomUint48(random).toString(36)
    const { signatures } = ports
    const options = {
      // A stored state may be an old copy, so even a durable value must not continue under an earlier id.
      replica: `${node}${signatures ? OWNER_SEPARATOR : '/'}${token}`,
      clock,
      state: durable?.state,
      onDelta: (delta: S) => this.#onLocalDelta(delta),
      onClockSkew: (aheadMs: number) => env.emit({ type: 'value-clock-skew', name, aheadMs }),
    }
    const pieces = signatures && (durable?.pieces ?? new PieceSet(type, { signatures, name }))
    this.replica = pieces
      ? new SignedReplica(type, options, { node, pieces, deltas: this.#deltas })
      : new CrdtReplica(type, { ...options, reuse: { newId: token, onDraft: () => this.#onDraft() } })
    this.sync = new ValueSync({
      env,
      ports,
      name,
      replica: this.replica,
      journal: this.#journal,
      onRemoteChange: () => this.#onChange(),
      flush: () => host.flush(),
    })
    this.#schedule = new AntiEntropySchedule(this.sync, random)
    this.#scheduleAntiEntropy()
  }

  /** Returns the encoded deltas of all local updates since the last call. Also appends the deltas to the journal. */
  takeDeltas(): Uint8Array[] {
    const taken = this.replica instanceof SignedReplica ? this.replica.takePieces() : [this.#deltas.take()]
    const deltas = taken.filter((delta) => delta !== undefined)
    for (const delta of deltas) this.#journal?.append(delta, this.replica)
    return deltas
  }

  /** Whether a new replica should sync with this replica. True once this replica has synced or contains an update. */
  get hasState(): boolean {
    return this.sync.isSynced || !this.replica.isEmpty || this.replica.writerIds.hasDraft
  }

  /** See `CatchUp.missing`. */
  get missing(): readonly string[] {
    return this.#catchUp?.missing ?? []
  }

  /** Lists the current replica, plus any earlier replicas on this node that are still handing over their state. */
  get replicas(): UntypedReplica[] {
    return [...this.#predecessors.map(({ replica }) => replica), this.sync.replica]
  }

  /** Takes over from `previous`, including its unfinished handovers. */
  succeed(previous: UntypedValue): void {
    const old = previous as OpenValue<S, Api>
    // another copy of the class cannot merge the draft
    if (old.replica.state.constructor !== this.replica.state.constructor) old.replica.publish()
    this.#predecessors = previous.replicas.map((replica) => new Predecessor(replica, this.sync))
    for (const { id } of previous.sync.peers.live) this.sync.peers.add(id)
    if (old.#idSearch !== undefined) this.#idSearch = this.#newIdSearch(old.#idSearch)
    this.replica.inherit(old.replica)
    this.step(true)
  }

  /** Call when the replica has merged a storage that was read after the value was opened. */
  onRestored(): void {
    this.sync.invalidate()
    this.#onChange()
    this.step()
  }

  catchUp(): void {
    if (this.sync.isClosing || this.#isAwaited) return
    this.sync.peers.resetRetries()
    this.#catchUp = new CatchUp(this.sync, () => this.#newSearch())
    this.#isAwaited = true
    this.step()
  }

  verify(): void {
    if (this.sync.isClosing) return
    this.verification = new Verification(this.sync, this.#newSearch(VERIFICATION_SAMPLE))
    this.#host.ports.rendezvous.lookup(this.sync.interest)
    this.step()
  }

  /** @param waitsForSuccessor - Whether to wait for a member to open the value, if none has opened it yet. */
  handOver(waitsForSuccessor: boolean): void {
    this.#waitsForSuccessor = waitsForSuccessor
    this.verification = undefined
    this.#handover ??= new Handover(this.sync, this.#newSearch(), () => this.#unconfirmed())
    this.step(true)
  }

  /** Closes the value immediately, and reports that its handover failed. */
  abort(): void {
    this.replica.publish()
    this.close(this.#handover === undefined ? { reason: 'timeout', detail: undefined } : this.#handover.failure)
  }

  close(failure: HandoverFailure | undefined): void {
    const { env } = this.#host
    const { name } = this.sync
    this.sync.isClosing = true
    if (this.#journal !== undefined) this.replica.publish() // otherwise a draft passes to the next replica
    this.#host.flush()
    env.clearTimer(this.#antiEntropyTimer)
    if (this.#stepTimer !== undefined) env.clearTimer(this.#stepTimer)
    if (this.#draftTimer !== undefined) env.clearTimer(this.#draftTimer)
    this.#host.onClosed(name)
    env.emit({ type: 'value-closed', name, replica: this.replica.replica, failure })
  }

  onTimer(kind: number): void {
    if (kind === VALUE_TIMERS.step) {
      this.#stepTimer = undefined
      return this.step(true)
    }
    if (kind === VALUE_TIMERS.draft) {
      this.#draftTimer = undefined
      return this.step()
    }
    if (this.#stepTimer === undefined) this.sync.peers.trim()
    const peer = this.#schedule.nextRound() ?? this.#host.ports.members.sample(1)[0]
    const isCatchingUp =
      this.#catchUp !== undefined && this.#catchUp.problem !== 'source-lost' && this.missing.length === 0
    if (peer !== undefined && !isCatchingUp) this.sync.compare(peer)
    this.#scheduleAntiEntropy()
  }

  resetInterval(): void {
    if (this.#schedule.reset()) this.#scheduleAntiEntropy()
  }

  /** Tells the CRDT object that all replicas on `node` have stopped. */
  onNodeGone(node: string): void {
    this.replica.hooks.onReplicaGone?.(`${node}/`)
  }

  /**
   * Advances any catch-up, verification or handover that is in progress. Call it after any event that could unblock one
   * of them.
   */
  step(isPeriodic = false): void {
    if (this.#isStepping) return // a tracker on this node responds synchronously
    this.#isStepping = true
    try {
      this.#step(isPeriodic)
    } finally {
      this.#isStepping = false
    }
  }

  #step(isPeriodic: boolean): void {
    const { env } = this.#host
    if (isPeriodic) this.#stepPredecessors()
    if (this.#catchUp !== undefined && this.#journal?.isLoading !== true) this.#stepCatchUp(this.#catchUp, isPeriodic)
    const draftMs = this.#idSearch?.step(env.now(), this.#journal !== undefined) ?? Infinity
    if (this.#idSearch !== undefined && draftMs < STEP_INTERVAL_MS)
      this.#draftTimer ??= env.setTimer(draftMs, VALUE_TIMERS.draft, this.id)
    if (this.verification?.step()) this.verification = undefined
    const handover = this.#handover
    this.sync.needsConfirmations = handover !== undefined || this.verification !== undefined
    if (handover?.step(isPeriodic, env.now())) return this.close(handover.failure)
    if (handover !== undefined && this.#isHopeless(handover)) return this.abort()
    const isSearching = this.#catchUp !== undefined || this.#idSearch !== undefined
    if (this.sync.needsConfirmations || isSearching || this.#predecessors.length > 0)
      this.#stepTimer ??= env.setTimer(STEP_INTERVAL_MS, VALUE_TIMERS.step, this.id)
  }

  #stepPredecessors(): void {
    const remaining = this.#predecessors.filter((predecessor) => !predecessor.step())
    if (remaining.length < this.#predecessors.length) this.#handover?.onLocalChange() // peers must confirm their last updates
    this.#predecessors = remaining
  }

  #unconfirmed(): string | undefined {
    return this.replicas.flatMap(({ hooks }) => hooks.unconfirmed?.() ?? []).join(' and ') || undefined
  }

  /** Tells the CRDT object which replicas had already stopped when the value was opened. */
  #reportGoneNodes(): void {
    const { ports, node } = this.#host
    const nodes = new Set(this.replica.hooks.knownReplicas?.().map((id) => id.slice(0, id.lastIndexOf('/'))))
    for (const other of nodes) if (other !== node && ports.isMember?.(other) === false) this.onNodeGone(other)
    this.onNodeGone(node)
  }

  /** Returns whether this closing replica should stop waiting for a successor. */
  #isHopeless({ hasNoSuccessor, closingPeers }: Handover): boolean {
    const members = this.#host.ports.members.neighbors.length
    const now = this.#host.env.now()
    if (!hasNoSuccessor || (this.#waitsForSuccessor && closingPeers < members)) {
      if (members > 0) this.#hopefulAt = now
      return false
    }
    return (
      this.#unconfirmed() === undefined || now >= (this.#hopefulAt ?? Number.NEGATIVE_INFINITY) + NEW_MEMBER_TIMEOUT_MS
    )
  }

  #stepCatchUp(catchUp: CatchUp, isPeriodic: boolean): void {
    const { env } = this.#host
    const { name } = this.sync
    const hasOpenStates = catchUp.step(isPeriodic)
    const isIdle = hasOpenStates || catchUp.problem === 'source-lost' || catchUp.missing.length > 0
    const hasSyncedState = this.sync.isSynced || this.sync.pulledFromSynced > 0
    if (isIdle && this.#storedCopies?.isCollected(hasSyncedState) === false) return
    if (hasOpenStates) {
      this.#catchUp = undefined
      this.#isAwaited = false
      if (!this.sync.isSynced && !this.sync.isClosing)
        borrowAhead(this.sync, this.#host.ports, env.now() - this.#openedAt)
      this.sync.isSynced = true
      if (!this.sync.isClosing) this.#reportGoneNodes()
      return env.emit({ type: 'value-ready', name })
    }
    const { problem } = catchUp
    if (!this.#isAwaited || problem === undefined) return
    this.#isAwaited = false
    env.emit({ type: 'value-unavailable', name, problem })
  }

  #newSearch(maxAsked?: number): ReplicaSurvey {
    return new ReplicaSurvey(this.sync, this.#host.ports, () => this.#host.env.now(), maxAsked)
  }

  #newIdSearch(previous?: WriterIdSearch): WriterIdSearch {
    return new WriterIdSearch(this.sync, this.#host.ports, () => this.#newSearch(), previous)
  }

  #onDraft(): void {
    if (this.#idSearch === undefined) {
      this.#idSearch = this.#newIdSearch()
      this.step()
    }
    this.#onChange()
  }

  #onLocalDelta(delta: S): void {
    this.#deltas.add(delta)
    this.sync.invalidate()
    if (this.#idSearch !== undefined && !this.replica.writerIds.hasDraft) {
      this.#idSearch = undefined
      this.sync.announceDraft()
      this.#host.env.emit({ type: 'value-published', name: this.sync.name })
    }
    this.#handover?.onLocalChange()
    this.#host.onLocalChange()
    this.#onChange()
  }

  #onChange(): void {
    this.resetInterval()
    const { updates } = this.replica.writerIds
    if (updates === this.#reportedUpdates) return
    this.#reportedUpdates = updates
    this.#host.env.emit({ type: 'value-changed', name: this.sync.name })
  }

  #scheduleAntiEntropy(): void {
    const { env } = this.#host
    env.clearTimer(this.#antiEntropyTimer)
    this.#antiEntropyTimer = env.setTimer(
      backedOff(env, this.#schedule.nextDelayMs()),
      VALUE_TIMERS.antiEntropy,
      this.id,
    )
  }
}
