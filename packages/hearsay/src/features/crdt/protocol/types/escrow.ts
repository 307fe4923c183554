import { badOption, HearsayError } from 'hearsay-common'
import { addWithinLimit, validateAmount } from './amount.ts'
import type { CrdtHooks, ReplicaContext } from './crdt.ts'
import { type EscrowAccount, NEW_ACCOUNT, nextVersion, plus, withEntry } from './escrow-account.ts'
import { handOver, isEmpty, reclaimDelta, removalDelta, volunteer } from './escrow-departures.ts'
import { EscrowLedger } from './escrow-ledger.ts'
import { inheritableUnits, stoppedReplicas, strandedUnits } from './escrow-stranded.ts'
import { acceptTransfers, completeTransfers, inTransit, send } from './escrow-transfers.ts'
import { validateReplicaId } from './names.ts'
import { mayWrite, ownerOf } from './ownership.ts'
import { reserved } from './stock-reserve.ts'

/** A replica and the number of units that it may spend. */
export interface RightsHolder {
  readonly replica: string
  readonly rights: number
}

/** The result of `take` or `transfer`. */
export type EscrowResult = { readonly granted: true } | EscrowRejection

/** The result of an attempt to spend more units than this replica has available now. Nothing was spent. */
export interface EscrowRejection {
  readonly granted: false
  /**
   * Whether to retry, according to this replica's state:
   * - `'pending'`: retry. Either the units have been requested from a reserve or from other replicas, or this replica
   *   has not finished its first sync.
   * - `'sold-out'`: the whole cluster has fewer units left than were requested.
   * - `'stranded'`: the request needs units that are held by the replicas listed in `stranded`. Those replicas must
   *   first return or be reclaimed.
   */
  readonly reason: 'pending' | 'sold-out' | 'stranded'
  /** The number of units that this replica can spend now. */
  readonly available: number
  /**
   * The other replicas that are known to hold rights, largest holder first. Empty if this replica holds all the rights.
   */
  readonly holders: readonly RightsHolder[]
}

/**
 * How long to wait for one replica to grant rights before asking another replica. The time covers several wide-area
 * round trips.
 */
const REQUEST_TIMEOUT_MS = 1000

/** Totals over all accounts, cached for one version of the ledger. */
interface Totals {
  readonly version: number
  readonly value: number
  readonly holders: readonly RightsHolder[]
  /** The number of units that can be spent without first calling `reclaim()`. */
  readonly sellable: number
}

/**
 * Base class of the escrow counters. An escrow counter never drops below zero, even though replicas decrement it
 * without coordination.
 *
 * Adding units gives a replica the right to spend that many units. When a replica runs short, it requests rights from
 * the replica that holds the most. The holder transfers the larger of two amounts: the shortfall, or half the
 * difference between the two replicas' balances. A closing replica hands its rights to an open replica.
 */
export abstract class Escrow implements CrdtHooks<EscrowLedger> {
  protected readonly context: ReplicaContext<EscrowLedger>
  readonly #owner: string
  /** For each requesting replica, the id of the last request that this replica answered. */
  readonly #answered = new Map<string, number>()
  /** The replicas that did not respond to a request for rights. */
  readonly #unresponsive = new Set<string>()
  #requestedAtMs = Number.NEGATIVE_INFINITY
  /** When units last arrived from another replica. */
  #receivedAtMs = Number.NEGATIVE_INFINITY
  #cachedTotals: Totals = { version: -1, value: 0, holders: [], sellable: 0 }

  constructor(context: ReplicaContext<EscrowLedger>, owner: string) {
    this.context = context
    this.#owner = owner
  }

  /**
   * The units left across all replicas, as far as this replica knows. Units in transit between other replicas may
   * briefly be counted twice, or not at all.
   */
  get value(): number {
    return this.#totals.value
  }

  /** The number of units that this replica can spend now. */
  get available(): number {
    const { isLeaving, balance } = this.#account
    return isLeaving ? 0 : balance
  }

  /**
   * The replicas that seem to have stopped without handing over their units. These units cannot be spent, but still
   * count in `value`; see {@link reclaim}. A listed replica may still be running behind a network partition.
   *
   * In each entry, `rights` counts the replica's own units and the units in transit to it. A `Stock` reserve is locked
   * if too many of its witnesses have stopped. The reserve's units are then listed under the stopped witnesses, in
   * equal shares.
   */
  get stranded(): RightsHolder[] {
    const { state, replica: self } = this.context
    return [...strandedUnits(state, self)].map(([replica, rights]) => ({ replica, rights }))
  }

  /**
   * Adds units and gives this replica the right to spend them.
   * @throws {HearsayError} `ERR_BAD_OPTION` unless `amount` is a positive integer.
   * @throws {HearsayError} `ERR_TOO_LARGE` if this replica would hold more than 2^53 - 1 units from its own `add()`
   *   calls; `ERR_CLOSED`.
   */
  add(amount = 1): void {
    const account = this.#account
    validateAmount(this.#owner, amount)
    this.#assertWritable()
    const write = (): void => this.#write({ ...account, balance: plus(account.balance, amount) })
    addWithinLimit(this.context, amount, write, this.#rightsOf(this.context.replica))
  }

  /**
   * Spends `amount` units. If too few units are available, this method spends nothing and asks other replicas for more.
   * The result's `reason` then says whether to retry. `ReplicatedValue.take()` waits and retries for you.
   * @throws {HearsayError} `ERR_BAD_OPTION` unless `amount` is a positive integer.
   * @throws {HearsayError} `ERR_CLOSED`
   */
  take(amount = 1): EscrowResult {
    this.#assertWritable()
    if (validateAmount(this.#owner, amount) > this.available) return this.#reject(amount)
    const account = this.#account
    return this.#grant({ ...account, balance: account.balance - amount }, amount)
  }

  /**
   * Gives the replica with the id `to` the right to spend `amount` units. If that replica has closed, the units come
   * back. If too few units are available, this replica requests more, as it does in {@link take}.
   * @throws {HearsayError} `ERR_BAD_OPTION` if the id is invalid or `amount` is not a positive integer.
   * @throws {HearsayError} `ERR_CLOSED`
   */
  transfer(to: string, amount: number): EscrowResult {
    const { state, replica } = this.context
    this.#assertWritable()
    validateReplicaId(this.#owner, to)
    if (validateAmount(this.#owner, amount) > this.available) return this.#reject(amount)
    if (to === replica || state.get(to).isLeaving) return { granted: true }
    return this.#grant(send(this.#account, to, amount), amount)
  }

  /**
   * Takes over the rights of replicas that have stopped for good, and removes their accounts. If you pass all the
   * replicas that {@link stranded} lists, the method also removes the empty accounts of other stopped replicas.
   *
   * **This is the only operation that can oversell.** Units are sold twice in three cases. First, a reclaimed replica
   * is still running. Second, this replica lacks some of a reclaimed replica's sales, for example after a restore from
   * an old backup. Third, two replicas reclaim the same rights concurrently.
   *
   * An operator should decide when to call this method. Call it on one node, when all nodes are running and can reach
   * each other.
   *
   * In strict mode, call the method on each node in turn. Each call skips the replicas of other nodes, and leaves them
   * in {@link stranded}.
   *
   * @param replicas - Replica ids, usually from {@link stranded}.
   * @returns The number of units that this replica has gained.
   * @throws {HearsayError} `ERR_BAD_OPTION` unless `replicas` is an array of the ids of other replicas.
   * @throws {HearsayError} `ERR_CLOSED`
   * @example
   * const tickets = node.crdt('tickets', Stock).value
   * const units = tickets.reclaim(tickets.stranded.map(({ replica }) => replica))
   */
  reclaim(replicas: readonly string[]): number {
    const { state, replica: self } = this.context
    this.#assertWritable()
    if (!Array.isArray(replicas)) throw this.#reclaimError('replicas', replicas, 'an array of replica ids')
    for (const [i, replica] of replicas.entries()) {
      if (typeof replica !== 'string' || replica === self || state.get(replica) === NEW_ACCOUNT)
        throw this.#reclaimError(`replicas[${i}]`, replica, 'the id of another replica, as listed in `stranded`')
    }
    // While a stranded replica may still be running, it may have sent units to one that seems to hold none.
    const isComplete = this.stranded.every(({ replica }) => replicas.includes(replica))
    const stopped = new Set([...replicas, ...(isComplete ? stoppedReplicas(state, self) : [])])
    const before = this.#unitsOf(self)
    const member = ownerOf(self)
    const allowed = [...stopped].filter((replica) => member === undefined || mayWrite(member, replica))
    this.context.apply(reclaimDelta(state, allowed, self))
    this.#respond()
    return this.#unitsOf(self) - before
  }

  /** Called by the replica after it has merged a remote change. Not for applications. */
  onRemoteDelta(): void {
    this.#respond()
  }

  /**
   * Reports that a node seems to have stopped. A false report is safe. This method is for internal use. Applications
   * should not call it.
   */
  onReplicaGone(prefix: string): void {
    const { state, replica: self } = this.context
    const delta = new EscrowLedger()
    for (const [replica, { incarnation }] of state.accounts)
      if (replica.startsWith(prefix) && replica !== self && !state.isSuspected(replica))
        delta.suspect(replica, incarnation)
    if (delta.version > 0) this.context.apply(delta)
    this.#respond()
  }

  /**
   * Returns the ids of all known replicas. For internal use: the library checks which of these replicas have stopped.
   */
  knownReplicas(): readonly string[] {
    return [...this.context.state.accounts.keys()]
  }

  /**
   * Starts to hand over this replica's rights (the units that it may spend) to another replica. Called on close. Not
   * for applications.
   */
  onClose(): void {
    if (!this.#account.isLeaving) this.#respond({ ...this.#account, isLeaving: true, requests: new Map() })
  }

  /**
   * Describes the spending rights that a closing replica has not handed over yet. Applications should not call this
   * method.
   */
  unconfirmed(): string | undefined {
    const { state, replica } = this.context
    return isEmpty(state, replica) ? undefined : `the rights to ${this.#unitsOf(replica)} units`
  }

  /** Called after a remote change, so that a subclass can update this replica's account. */
  protected review(account: EscrowAccount): EscrowAccount {
    return account
  }

  /**
   * Called before each write of this replica's account, so that a subclass can change it. Returns the account to write.
   */
  protected beforeWrite(account: EscrowAccount): EscrowAccount {
    return account
  }

  get #account(): EscrowAccount {
    return this.context.state.get(this.context.replica)
  }

  get #totals(): Totals {
    const { state, replica: self } = this.context
    if (this.#cachedTotals.version === state.version) return this.#cachedTotals
    const replicas = [...state.accounts.keys()]
    const value = replicas.reduce((sum, replica) => plus(sum, this.#unitsOf(replica)), 0)
    const holders = replicas
      .map((replica) => ({ replica, rights: this.#rightsOf(replica) }))
      .filter(({ replica, rights }) => rights > 0 && replica !== self && state.isActive(replica))
      .sort((a, b) => b.rights - a.rights)
    let sellable = value
    for (const [replica, units] of strandedUnits(state, self)) sellable -= units - inheritableUnits(state, replica)
    this.#cachedTotals = { version: state.version, value, holders, sellable }
    return this.#cachedTotals
  }

  #assertWritable(): void {
    this.context.assertWritable()
    if (this.#account.isLeaving)
      throw new HearsayError(
        'ERR_CLOSED',
        'this replica has closed or was reclaimed: close the value and open it again',
      )
  }

  #reclaimError(argument: string, value: unknown, expected: string): HearsayError {
    const actual = typeof value === 'string' ? `"${value}"` : `of type ${typeof value}`
    const message = `the argument ${argument} of reclaim() is ${actual}, but must be ${expected}`
    return badOption(message, `${this.#owner}.${argument}`)
  }

  #rightsOf(replica: string): number {
    const { state } = this.context
    return plus(state.get(replica).balance, reserved(state, replica))
  }

  #unitsOf(replica: string): number {
    return plus(this.#rightsOf(replica), inTransit(this.context.state, replica))
  }

  #grant(account: EscrowAccount, amount: number): EscrowResult {
    this.#write({ ...account, demand: Math.max(0, account.demand - amount) })
    return { granted: true }
  }

  #reject(amount: number): EscrowRejection {
    this.#requestRights(amount)
    const account = this.#account
    const { value, holders, sellable } = this.#totals
    if (amount > account.demand && amount <= value) this.#write({ ...account, demand: amount })
    const isPending = amount <= sellable || !this.context.isSynced
    const reason = isPending ? 'pending' : amount <= value ? 'stranded' : 'sold-out'
    return { granted: false, reason, available: this.available, holders }
  }

  #write(changed: EscrowAccount): void {
    const account = this.beforeWrite(changed)
    if (account === this.#account && account !== NEW_ACCOUNT) return
    const delta = new EscrowLedger()
    delta.put(this.context.replica, { ...account, version: nextVersion(account) })
    this.context.apply(delta)
  }

  /** Performs all pending steps of the escrow protocol in one write to this replica's account. */
  #respond(current = this.#account): void {
    const { state, replica: self } = this.context
    const incarnation = plus(state.suspectedIncarnation(self), 1)
    let account = incarnation > current.incarnation ? { ...current, incarnation } : current
    account = completeTransfers(state, self, acceptTransfers(state, self, account))
    if (account.balance > current.balance) this.#receivedAtMs = this.context.clock.wallMs
    account = this.#answerRequests(this.review(account))
    this.#write(handOver(state, self, volunteer(state, account)))
    const tombstones = removalDelta(state)
    if (tombstones !== undefined) this.context.apply(tombstones)
  }

  /**
   * Requests rights from one holder at a time, starting with the largest holder. If a holder does not respond, all
   * other holders are tried before it is asked again.
   */
  #requestRights(amount: number): void {
    const { state, clock, replica: self } = this.context
    const account = this.#account
    const shortfall = amount - this.#rightsOf(self)
    if (shortfall <= 0) return
    const [asked] = account.requests.keys()
    if (asked === undefined) this.#unresponsive.clear()
    else if (state.isActive(asked) && Math.abs(clock.wallMs - this.#requestedAtMs) < REQUEST_TIMEOUT_MS) return
    else this.#unresponsive.add(asked)
    const { holders } = this.#totals
    if (holders.every(({ replica }) => this.#unresponsive.has(replica))) this.#unresponsive.clear()
    const holder = holders.find(({ replica }) => !this.#unresponsive.has(replica))?.replica
    if (holder === undefined) return
    this.#requestedAtMs = clock.wallMs
    const request = { id: nextVersion(account), amount: shortfall }
    this.#write({ ...account, requests: withEntry(NEW_ACCOUNT.requests, holder, request) })
  }

  /**
   * Transfers units to the replicas that have requested them. Each request is answered once, as soon as this replica
   * has units to share.
   */
  #answerRequests(before: EscrowAccount): EscrowAccount {
    if (before.isLeaving) return before // a request may be older than its sender's crash, so only volunteers get units
    const { state, replica: self } = this.context
    // Units that have just arrived are reserved for the local caller's retry. Otherwise replicas that poll would pass
    // the last units around forever.
    const kept = Math.abs(this.context.clock.wallMs - this.#receivedAtMs) < REQUEST_TIMEOUT_MS ? before.demand : 0
    let account = before
    for (const requester of this.#answered.keys()) if (!state.accounts.has(requester)) this.#answered.delete(requester)
    for (const [requester, { requests, balance }] of state.accounts) {
      const request = requests.get(self)
      if (request === undefined || request.id === this.#answered.get(requester) || !state.isActive(requester)) continue
      const amount = Math.min(
        account.balance - kept,
        Math.max(request.amount, Math.floor((account.balance - balance) / 2)),
      )
      if (amount > 0) account = send(account, requester, amount)
      if (amount > 0 || account.reserve === undefined) this.#answered.set(requester, request.id)
    }
    return account
  }
}
