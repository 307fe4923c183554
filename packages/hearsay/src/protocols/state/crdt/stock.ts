import type { ReplicaContext } from './crdt.ts'
import { type Balance, Escrow, type EscrowResult } from './escrow.ts'
import { RESERVED } from './names.ts'
import { CounterTable } from './counter-table.ts'

/** Column in an account's own row: its number of witnesses plus one. A non-zero count means that the account exists. */
const SIZE = `${RESERVED}#`
/** Column: the cumulative spending limit that the account requests from its witnesses. */
const REQUESTED = `${RESERVED}^`
/** Column: set when the replica has moved to a newer account. */
const RETIRED = `${RESERVED}>`
/** Column: set when the replica has stopped. Any replica may set it, and all write the same count. */
const GONE = `${RESERVED}~`
/** Column: the account's final spent total plus one. The replica promises never to spend from the account again. */
const SETTLED = `${RESERVED}$`
/** Column prefix, followed by the name of a witness. */
const WITNESS = `${RESERVED}@`
/** Column prefix in a witness's row, followed by an account name: the cumulative limit granted to that account. */
const GRANTED = `${RESERVED}=`
/** Like `GRANTED`, but written once: the limit at the time the witness closed the account, plus one. */
const CLOSED = `${RESERVED}!`

/** The fraction of its rights that a replica requests at a time. This bounds what a crash can lose. */
const GRANT_FRACTION = 1 / 4
/**
 * Tolerates two failed witnesses. With only three, two simultaneous crashes could freeze the rights of other replicas.
 */
const MAX_WITNESSES = 5

/**
 * An escrow counter that is never oversold and recovers most of a crashed replica's rights.
 *
 * Each replica has an account with up to five witnesses and spends only what at least half of them have granted in
 * advance, a quarter of its remaining rights at a time. When the replica stops, the witnesses close the account, and
 * all rights beyond their grants pass to an successor.
 *
 * @example
 * const tickets = node.crdt('tickets', Stock).value
 * tickets.add(1000)
 * const { granted } = tickets.take(1) // with other replicas, false until the witnesses have granted a limit
 */
export class Stock extends Escrow {
  static readonly kind = 'stock'
  static readonly State: typeof CounterTable = CounterTable
  /** Cached witness lists, which never change. */
  readonly #witnesses = new Map<string, readonly string[]>()
  #latest = 0

  constructor(context: ReplicaContext<CounterTable>) {
    super(context, 'Stock')
  }

  /** Adds units to this replica's account. @throws {OptionError} Unless `amount` is a positive integer. */
  override add(amount = 1): void {
    super.add(amount)
    this.#maintainAccounts()
  }

  /**
   * Spends `amount` units, or none if this replica has too few rights or its witnesses have not granted them yet. In
   * that case, retry after the next change.
   * @throws {OptionError} Unless `amount` is a positive integer.
   */
  override take(amount = 1): EscrowResult {
    const result = super.take(amount)
    this.#requestGrant(this.account, amount)
    return result
  }

  /** @internal */
  override onRemoteDelta(delta: CounterTable): void {
    let isRelevant = false
    for (const [account, name] of delta.entries()) {
      if (name === REQUESTED || name === GONE || name === SIZE) this.#attest(account)
      isRelevant ||= this.#isRelevant(name)
    }
    if (isRelevant) this.#maintainAccounts()
    super.onRemoteDelta(delta)
  }

  /** @internal A false positive is safe: a replica that is still alive opens a new account. */
  onReplicaGone(prefix: string): void {
    const { state } = this.context
    const gone = [...state.replicas()].filter(
      (account) => account.startsWith(prefix) && !this.isOwn(account) && !this.isGone(account),
    )
    if (gone.length > 0) this.#markGone(gone)
    for (const account of gone) this.#attest(account)
    this.#maintainAccounts()
  }

  /** @internal */
  override onClose(): void {
    super.onClose()
    const accounts = this.#accounts()
    this.#markGone(accounts)
    for (const account of accounts) this.#settle(account)
  }

  /** The newest account. A new one is opened when the witnesses have closed the old one or too few of them remain. */
  protected override get account(): string {
    while (this.#has(this.#nth(this.#latest + 1), SIZE)) this.#latest++
    return this.#nth(this.#latest)
  }

  protected override isOwn(account: string): boolean {
    const { replica } = this.context
    return account.startsWith(replica) && /^(\+\d+)?$/.test(account.slice(replica.length))
  }

  protected override isGone(account: string): boolean {
    return this.#has(account, GONE)
  }

  protected override payable(account: string): number {
    if (this.#has(account, SETTLED)) return 0
    const { rights, paid } = this.balances.get(account) ?? { rights: 0, paid: 0 }
    return Math.max(0, Math.min(rights, this.#grantedTo(account) - paid))
  }

  /** Also moves the rights of a closed account that exceed its grants to its successor, whose account may be closed too. */
  protected override computeBalances(): Map<string, Balance> {
    const balances = super.computeBalances()
    const closedAccounts = this.#closedAccounts()
    let isMoving = true
    for (let round = closedAccounts.length; isMoving && round > 0; round--) {
      isMoving = false
      for (const { account, successor, granted } of closedAccounts) {
        const { rights, paid } = balances.get(account) ?? { rights: 0, paid: 0 }
        const rest = rights + paid - granted
        if (rest <= 0) continue
        isMoving = true
        balances.set(account, { rights: rights - rest, paid })
        const { rights: own, paid: spent } = balances.get(successor) ?? { rights: 0, paid: 0 }
        balances.set(successor, { rights: own + rest, paid: spent })
      }
    }
    return balances
  }

  /** Returns the accounts that a majority of their witnesses have closed. */
  #closedAccounts(): { readonly account: string; readonly successor: string; readonly granted: number }[] {
    const { state } = this.context
    return [...state.replicas()]
      .filter((account) => this.isGone(account))
      .flatMap((account) => {
        const witnesses = this.#witnessesOf(account)
        const grants = witnesses.map((witness) => state.get(witness, CLOSED + account)).filter((grant) => grant > 0)
        const last = grants.sort((a, b) => a - b)[witnesses.length >> 1]
        if (last === undefined) return []
        const granted = Math.min(last, state.get(account, SETTLED) || last) - 1
        return [{ account, successor: witnesses[0] as string, granted }]
      })
  }

  /**
   * Returns the limit granted by a quorum of witnesses. An account without witnesses has no limit, and a crash loses
   * all of it.
   */
  #grantedTo(account: string): number {
    const { state } = this.context
    const witnesses = this.#witnessesOf(account)
    if (witnesses.length === 0) return this.#has(account, SIZE) ? Number.POSITIVE_INFINITY : 0
    const grants = witnesses.map((witness) => state.get(witness, GRANTED + account)).sort((a, b) => b - a)
    return grants[grantQuorum(witnesses) - 1] as number
  }

  #witnessesOf(account: string): readonly string[] {
    const known = this.#witnesses.get(account)
    if (known !== undefined) return known
    const { state } = this.context
    const size = state.get(account, SIZE)
    const names = [...state.row(account)].map(([name]) => name).filter((name) => name.startsWith(WITNESS))
    if (names.length !== size - 1) return [] // the list is incomplete, so a majority cannot be determined
    const witnesses = names.map((name) => name.slice(WITNESS.length)).sort(ringFrom(account))
    this.#witnesses.set(account, witnesses)
    return witnesses
  }

  /** Acts as a witness: grants the requested limit, or closes the account if its replica has stopped. */
  #attest(account: string): void {
    const { state } = this.context
    const witness = this.#witnessesOf(account).find((name) => this.isOwn(name))
    if (witness === undefined || this.#has(witness, CLOSED + account)) return
    const granted = state.get(witness, GRANTED + account)
    if (this.isGone(account)) this.count(witness, CLOSED + account, granted + 1)
    else if (state.get(account, REQUESTED) > granted) {
      this.count(witness, GRANTED + account, state.get(account, REQUESTED) - granted)
    }
  }

  /** Filters out other replicas' sales, which make up most deltas and require no action. */
  #isRelevant(name: string): boolean {
    if (name.startsWith(GRANTED)) return this.isOwn(name.slice(GRANTED.length))
    return (
      name === SIZE ||
      name === GONE ||
      name === SETTLED ||
      name.startsWith(CLOSED) ||
      (name !== '' && !name.startsWith(RESERVED))
    )
  }

  /** Opens a new account if necessary and moves the rights of older accounts into it. */
  #maintainAccounts(): void {
    if (this.#needsAccount()) this.#openAccount()
    const { account } = this
    for (const own of this.#accounts()) {
      const amount = own === account ? 0 : this.payable(own)
      if (amount > 0) this.pay(own, account, amount)
      if (own !== account && this.isGone(own) && this.#witnessesOf(own).length > 0) this.#settle(own)
      else this.#requestGrant(own)
    }
  }

  /** Publishes the final spent total. Otherwise the rights that were granted but not spent would be lost. */
  #settle(account: string): void {
    const paid = this.balances.get(account)?.paid ?? 0
    if (!this.#has(account, SETTLED)) this.count(account, SETTLED, paid + 1)
  }

  /** Requests grants ahead of demand. */
  #requestGrant(account: string, amount = 0): void {
    const { rights, paid } = this.balances.get(account) ?? { rights: 0, paid: 0 }
    const requested = this.context.state.get(account, REQUESTED)
    if (rights <= 0 || this.isGone(account) || this.#witnessesOf(account).length === 0) return
    if (requested - paid >= Math.max(amount, (rights * GRANT_FRACTION) / 2)) return
    const amountToRequest = Math.min(rights, Math.max(amount, Math.ceil(rights * GRANT_FRACTION)))
    if (paid + amountToRequest > requested) this.count(account, REQUESTED, paid + amountToRequest - requested)
  }

  /** Returns whether a new account is needed. An account without rights does not need new witnesses. */
  #needsAccount(): boolean {
    const { account } = this
    if (!this.#has(account, SIZE) || this.isGone(account)) return true
    if ((this.balances.get(account)?.rights ?? 0) <= 0) return false
    const witnesses = this.#witnessesOf(account)
    const live = witnesses.filter((witness) => !this.isGone(witness)).length
    return live <= grantQuorum(witnesses) && live < this.#candidates().length
  }

  #openAccount(): void {
    const { account } = this
    const isFirst = !this.#has(account, SIZE)
    const next = isFirst ? account : this.#nth(this.#latest + 1)
    const candidates = this.#candidates()
    const delta = new CounterTable()
    delta.raise(next, SIZE, candidates.length + 1)
    for (const witness of candidates) delta.raise(next, WITNESS + witness, 1)
    if (!isFirst) delta.raise(account, RETIRED, 1)
    this.context.apply(delta)
  }

  /**
   * Picks the next accounts on the ring of names, which spreads the load evenly. A single witness would be a single
   * point of failure.
   */
  #candidates(): string[] {
    const names = [...this.context.state.replicas()]
      .filter((name) => this.#has(name, SIZE) && !this.#has(name, RETIRED) && !this.isGone(name) && !this.isOwn(name))
      .sort(ringFrom(this.context.replica))
      .slice(0, MAX_WITNESSES)
    return names.length < 2 ? [] : names
  }

  #markGone(accounts: readonly string[]): void {
    const delta = new CounterTable()
    for (const account of accounts) delta.raise(account, GONE, 1)
    this.context.apply(delta)
  }

  #accounts(): string[] {
    const { account } = this // the getter updates #latest
    return this.#has(account, SIZE) ? Array.from({ length: this.#latest + 1 }, (_, n) => this.#nth(n)) : []
  }

  #nth(n: number): string {
    return n === 0 ? this.context.replica : `${this.context.replica}+${n}`
  }

  #has(row: string, name: string): boolean {
    return this.context.state.get(row, name) > 0
  }
}

/** Returns the grant quorum. Half of the witnesses suffice, because closing an account takes more than half. */
function grantQuorum({ length }: readonly string[]): number {
  return (length + 1) >> 1
}

/** Returns a comparator that sorts the names after `start` first, then wraps around. */
function ringFrom(start: string): (a: string, b: string) => number {
  return (a, b) => Number(a < start) - Number(b < start) || (a < b ? -1 : 1)
}
