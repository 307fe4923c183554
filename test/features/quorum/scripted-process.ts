import type { PeerId } from '../../../packages/hearsay/src/core/env.ts'
import type { MemberView } from '../../../packages/hearsay/src/core/ports.ts'
import { RecordingEnv } from '../../../packages/hearsay/src/core/recording-env.ts'
import type { VoteStore } from '../../../packages/hearsay/src/features/quorum/protocol/acceptor.ts'
import type { QuorumOwner } from '../../../packages/hearsay/src/features/quorum/protocol/context.ts'
import { type LedgerState, ROLES, UNFITNESS } from '../../../packages/hearsay/src/features/quorum/protocol/messages.ts'
import { type OwnStatus, QuorumLayer } from '../../../packages/hearsay/src/features/quorum/protocol/quorum-layer.ts'
import { type Machine, STORAGES } from '../../../packages/hearsay/src/features/quorum/protocol/roster.ts'

/** The times that a node takes from its failure detector, in milliseconds. */
const TIMING = { renewMs: 1000, leaseMs: 5000, failureMs: 4000 } as const

/** A machine, which can outlive its process. */
export interface ScriptedMachine extends Machine {
  /** The ledger in its data directory. */
  stored?: LedgerState
}

/** The other processes and the network, as one process sees them. */
export interface Surroundings {
  /** Every process that has ever started. */
  readonly processes: readonly ScriptedProcess[]
  /** Returns whether packets pass between two machines. */
  isConnected(from: Machine, to: Machine): boolean
  /** Returns whether the `join` name lists a machine. */
  isListed(machine: Machine): boolean
}

/** A real quorum layer. This class stands in for its node: the failure detector, the proofs of exits and the vote file. */
export class ScriptedProcess {
  readonly machine: ScriptedMachine
  readonly instance: number
  readonly peer: PeerId
  readonly env: RecordingEnv
  readonly layer: QuorumLayer
  isRunning = true
  /** Whether it hands its vote over, and exits afterward. */
  isLeaving = false
  #role: number = ROLES.idle
  readonly #world: Surroundings
  readonly #startedAt: number
  /** The processes that the failure detector takes for live. */
  readonly #members = new Set<ScriptedProcess>()
  /** When the failure detector has last reached each instance. */
  readonly #reachedAt = new Map<number, number>()
  /** The instances whose exit this process has proven. */
  readonly #exited = new Set<number>()
  /** The callbacks of the writes that have not completed. */
  readonly #writes: (() => void)[] = []

  constructor(machine: ScriptedMachine, instance: number, startedAt: number, world: Surroundings) {
    this.machine = machine
    this.instance = instance
    this.peer = instance as PeerId
    this.#world = world
    this.#startedAt = startedAt
    this.env = new RecordingEnv({ self: instance, seed: instance })
    const members = { instanceOf: (peer: PeerId) => peer, locationOf: () => ({ region: '', zone: '' }) }
    this.layer = new QuorumLayer(this.env, members, this.#asOwner())
  }

  get name(): string {
    return this.machine.name
  }

  /** Reads the vote file. */
  attach(): void {
    const { stored, storage } = this.machine
    const store = storage === STORAGES.memory ? undefined : this.#asStore()
    this.layer.attach(this.#status, store, stored === undefined ? [] : [renewLeases(stored)])
  }

  /** Asks for a lease. */
  open(): void {
    this.#role = ROLES.member
    this.layer.update(this.#status, 'lease')
  }

  /** Gives the lease up, and asks the others to choose other voters. */
  leave(): void {
    this.isLeaving = true
    this.layer.update(this.#status, 'none')
  }

  /** Does the failure detector's work. It proves an exit as soon as it reaches the machine on which the process ran. */
  detect(): void {
    for (const other of this.#world.processes) {
      if (other === this || this.#exited.has(other.instance)) continue
      const isReached = this.#world.isConnected(this.machine, other.machine)
      if (isReached && other.isRunning) this.#onReached(other)
      else if (isReached) this.#onExited(other)
      else if (this.#silentMs(other.instance) >= TIMING.failureMs) this.#remove(other)
    }
  }

  /** Completes the oldest write to the vote file. Returns whether there was one. */
  completeWrite(): boolean {
    const complete = this.#writes.shift()
    complete?.()
    return complete !== undefined
  }

  get #now(): number {
    return this.#startedAt + this.env.now()
  }

  get #status(): OwnStatus {
    const { stored: _, ...machine } = this.machine
    const hasDirectory = machine.storage !== STORAGES.memory
    return {
      machine,
      group: hasDirectory ? String(this.instance) : '',
      isOpen: true,
      isLeaseOnly: false,
      role: this.#role,
      unfitness: this.isLeaving ? UNFITNESS.gone : UNFITNESS.none,
    }
  }

  #onReached(other: ScriptedProcess): void {
    this.#reachedAt.set(other.instance, this.#now)
    if (this.#members.has(other)) return
    this.#members.add(other)
    this.layer.onEvent({ type: 'member-joined', member: { peer: other.peer } as MemberView })
    this.layer.onCompany()
  }

  #onExited(other: ScriptedProcess): void {
    this.#exited.add(other.instance)
    this.#remove(other)
    this.layer.wake()
  }

  #remove(other: ScriptedProcess): void {
    if (this.#members.delete(other))
      this.layer.onEvent({ type: 'member-gone', member: { peer: other.peer } as MemberView })
  }

  #silentMs(instance: number): number {
    return this.#now - (this.#reachedAt.get(instance) ?? this.#now)
  }

  #asOwner(): QuorumOwner {
    const others = (): ScriptedProcess[] => this.#world.processes.filter((other) => other !== this)
    const isAccountedFor = (other: ScriptedProcess): boolean =>
      this.#members.has(other) || this.layer.ledger.holders.hasExited(other.instance)
    const hasHeardAll = (): boolean => others().every(isAccountedFor)
    return {
      instance: this.instance,
      renewMs: TIMING.renewMs,
      leaseMs: TIMING.leaseMs,
      elapsed: () => this.#now,
      wallClock: () => this.#now,
      hasExited: (instance) => this.#exited.has(instance),
      suspectedMs: (instance) => this.#silentMs(instance),
      onHeard: () => {},
      isWatched: () => true,
      isAlone: () => this.#members.size === 0,
      hasHeardAll,
      mayFound: hasHeardAll,
      awaitsSeeds: () => false,
      usedSeconds: () => Math.floor(this.env.now() / 1000),
      isListed: () => true,
      isOnlyLiveListed: () => others().every((one) => isAccountedFor(one) || !this.#world.isListed(one.machine)),
      isOnlyWitness: () => false,
      isRemoved: () => false,
    }
  }

  #asStore(): VoteStore {
    return {
      hasLock: true,
      exchange: (state, _, onDone) => {
        this.#writes.push(() => {
          this.machine.stored = state
          onDone([])
        })
      },
      read: (onRead) => onRead([]),
    }
  }
}

/** After a start, every lease that the file shows as active counts as just renewed. */
function renewLeases(state: LedgerState): LedgerState {
  const holders = state.holders.map((one) => (one.remainingMs > 0 ? { ...one, remainingMs: one.lengthMs } : one))
  return { ...state, holders, silences: [] }
}
