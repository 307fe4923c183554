import { validateAmount } from './amount.ts'
import type { CrdtHooks, ReplicaContext } from './crdt.ts'
import { validateReplicaId, RESERVED } from './names.ts'
import { CounterTable } from './counter-table.ts'

/** A replica and the number of units that it may spend. */
export interface RightsHolder {
  readonly replica: string
  readonly rights: number
}

/** The result of `take` or `transfer`. */
export type EscrowResult = { readonly granted: true } | EscrowRejection

/** The result when this replica holds too few rights. A rejected `take` also requests rights from another replica. */
export interface EscrowRejection {
  readonly granted: false
  /** The number of units that this replica can spend now. */
  readonly available: number
  /** The other replicas known to hold rights, largest holder first. */
  readonly holders: readonly RightsHolder[]
}

/**
 * The column for units that an account has spent. Additions go under the account's own name, transfers under the
 * recipient's.
 */
const TAKEN = ''
/** Column prefix, followed by an account name: the total requested from that account. */
const REQUESTED = `${RESERVED}?`
/** How long to wait for requested rights before trying another holder: several wide-area round trips. */
const REQUEST_TIMEOUT_MS = 1000

/** An outstanding request for rights. */
interface RightsRequest {
  readonly holder: string
  /** The total that the holder had transferred to this account before the request. */
  readonly transferred: number
  readonly atMs: number
}

/** An account's remaining rights and the total that it has spent or transferred. */
export interface Balance {
  rights: number
  paid: number
}

/**
 * Base class of the escrow counters, which never drop below zero although replicas decrement them without coordination.
 *
 * Adding units gives a replica the right to spend as many. A replica that runs short requests rights from the largest
 * holder, which transfers half the difference between their balances, or the shortfall if that is larger.
 */
export abstract class Escrow implements CrdtHooks<CounterTable> {
  protected readonly context: ReplicaContext<CounterTable>
  readonly #owner: string
  /** Each account's requested total at the time of the last response to it. */
  readonly #respondedTotals = new Map<string, number>()
  /** Holders that did not respond to a request. */
  readonly #unresponsive = new Set<string>()
  #request: RightsRequest | undefined
  #balances: ReadonlyMap<string, Balance> = new Map()
  #holders: { readonly of: ReadonlyMap<string, Balance>; readonly list: readonly RightsHolder[] } = {
    of: this.#balances,
    list: [],
  }
  #version = -1

  constructor(context: ReplicaContext<CounterTable>, owner: string) {
    this.context = context
    this.#owner = owner
  }

  /** The total remaining across all replicas, according to the local state. */
  get value(): number {
    let sum = 0
    for (const { rights } of this.balances.values()) sum += rights
    return Math.max(0, sum) // a decrement may arrive before the increment that it depends on
  }

  /** The number of units that this replica can spend now. */
  get available(): number {
    return this.payable(this.account)
  }

  /**
   * Adds units and gives this replica the right to spend them.
   * @throws {OptionError} Unless `amount` is a positive integer.
   */
  add(amount = 1): void {
    this.count(this.account, this.account, validateAmount(this.#owner, amount))
  }

  /**
   * Spends `amount` units, or none if this replica holds too few rights. In that case it requests rights from another
   * replica; retry after the next change.
   * @throws {OptionError} Unless `amount` is a positive integer.
   */
  take(amount = 1): EscrowResult {
    const result = this.#spend(TAKEN, validateAmount(this.#owner, amount))
    if (!result.granted) this.#requestRights(amount - result.available, result.holders)
    return result
  }

  /**
   * Transfers the right to spend `amount` units to the replica with the id `to`.
   * @throws {OptionError} If the id is invalid or `amount` is not a positive integer.
   */
  transfer(to: string, amount: number): EscrowResult {
    return this.#spend(validateReplicaId(this.#owner, to), validateAmount(this.#owner, amount))
  }

  /** Called by the replica after it has merged a remote change. Not for applications. */
  onRemoteDelta(delta: CounterTable): void {
    for (const [requester, name, count] of delta.entries()) {
      if (name.startsWith(REQUESTED) && this.isOwn(name.slice(REQUESTED.length)))
        this.#respondToRequest(requester, count)
    }
  }

  /** Called by the replica when it closes: transfers its remaining rights to the largest holder. Not for applications. */
  onClose(): void {
    const { available } = this
    const [successor] = this.#others()
    if (available > 0 && successor !== undefined) this.pay(this.account, successor.replica, available)
  }

  /** The account that holds this replica's rights. */
  protected get account(): string {
    return this.context.replica
  }

  protected isOwn(account: string): boolean {
    return account === this.account
  }

  /** Returns whether the account's replica is known to have stopped. */
  protected isGone(_account: string): boolean {
    return false
  }

  /** Returns how much one of this replica's accounts can spend now. */
  protected payable(account: string): number {
    return Math.max(0, this.balances.get(account)?.rights ?? 0)
  }

  /**
   * Increments a count, saturating at the largest safe integer so that a forged count cannot make other replicas throw.
   */
  protected count(row: string, name: string, amount: number): void {
    const increment = Math.min(amount, Number.MAX_SAFE_INTEGER - this.context.state.get(row, name))
    if (increment > 0) this.context.apply(this.context.state.incrementDelta(row, name, increment))
  }

  /** Debits one of this replica's accounts without checking its balance. */
  protected pay(account: string, name: string, amount: number): void {
    const { state } = this.context
    const before = state.version
    const balance = this.balances.get(account)
    this.count(account, name, amount)
    if (name !== TAKEN || balance === undefined || this.#version !== before) return
    balance.rights -= amount // updates the cache in place, so that `take` is O(1) in the number of replicas
    balance.paid += amount
    this.#version = before + 1
  }

  /** The balance of every account, according to the local state. */
  protected get balances(): ReadonlyMap<string, Balance> {
    const { version } = this.context.state
    if (this.#version !== version) {
      this.#balances = this.computeBalances()
      this.#version = version
    }
    return this.#balances
  }

  /** Computes each account's rights: units added and received, minus units spent and transferred. */
  protected computeBalances(): Map<string, Balance> {
    const balances = new Map<string, Balance>()
    const of = (account: string): Balance => {
      const balance = balances.get(account) ?? { rights: 0, paid: 0 }
      balances.set(account, balance)
      return balance
    }
    for (const [account, name, count] of this.context.state.entries()) {
      if (name.startsWith(RESERVED)) continue
      if (name !== account) {
        of(account).rights -= count
        of(account).paid += count
      }
      if (name !== TAKEN) of(name).rights += count
    }
    return balances
  }

  #spend(name: string, amount: number): EscrowResult {
    const { available, account } = this
    if (amount > available) {
      return { granted: false, available, holders: this.#others().filter(({ rights }) => rights > 0) }
    }
    if (name !== account) this.pay(account, name, amount)
    return { granted: true }
  }

  /** Returns the other live accounts, largest holder first. Local spending does not invalidate the cached list. */
  #others(): readonly RightsHolder[] {
    const { balances } = this
    if (this.#holders.of !== balances) this.#holders = { of: balances, list: this.#listOthers(balances) }
    return this.#holders.list
  }

  #listOthers(balances: ReadonlyMap<string, Balance>): RightsHolder[] {
    return [...balances]
      .filter(([account]) => !this.isOwn(account) && !this.isGone(account))
      .map(([replica, { rights }]) => ({ replica, rights }))
      .sort((a, b) => b.rights - a.rights)
  }

  /** Requests rights from one holder at a time, largest first. Skips unresponsive holders until all have been tried. */
  #requestRights(shortfall: number, holders: readonly RightsHolder[]): void {
    const { state, clock } = this.context
    const last = this.#request
    if (last !== undefined) {
      if (state.get(last.holder, this.account) > last.transferred) this.#unresponsive.clear()
      else if (Math.abs(clock.wallMs - last.atMs) < REQUEST_TIMEOUT_MS) return
      else this.#unresponsive.add(last.holder)
    }
    const holder = holders.find(({ replica }) => !this.#unresponsive.has(replica))?.replica
    this.#request = undefined
    if (holder === undefined) return this.#unresponsive.clear()
    this.#request = { holder, transferred: state.get(holder, this.account), atMs: clock.wallMs }
    this.count(this.account, REQUESTED + holder, shortfall)
  }

  /**
   * Responds to each request once, with the rights available. After a partition the request may be stale and its sender
   * gone.
   */
  #respondToRequest(requester: string, requested: number): void {
    const shortfall = requested - (this.#respondedTotals.get(requester) ?? 0)
    if (shortfall <= 0 || this.isGone(requester)) return
    this.#respondedTotals.set(requester, requested)
    const { available } = this
    const half = Math.floor((available - (this.balances.get(requester)?.rights ?? 0)) / 2)
    const amount = Math.min(available, Math.max(shortfall, half))
    if (amount > 0) this.pay(this.account, requester, amount)
  }
}
