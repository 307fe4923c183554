import type { Cell } from './crdt.ts'
import { type Balance, Escrow, type Verdict } from './escrow.ts'
import { RESERVED } from './names.ts'
import { Tally } from './tally.ts'

/** What stands in an account's own row: that it is there, and one more than it has witnesses. */
const SIZE = `${RESERVED}#`
/** How much the account wants to be able to pay out, in all. */
const WANTED = `${RESERVED}^`
/** Its replica has begun another one. */
const RETIRED = `${RESERVED}>`
/** Its replica has ended. Anybody may say so, and all say the same. */
const GONE = `${RESERVED}~`
/** One more than it has paid out in all: its replica gives its word not to pay out of it again. */
const SETTLED = `${RESERVED}$`
/** Before the name of a witness. */
const WITNESS = `${RESERVED}@`
/** In a witness's row, before an account's name: how much that may pay out. */
const GRANTED = `${RESERVED}=`
/** Likewise, once and for ever: one more than it was granted when the witness closed it. */
const CLOSED = `${RESERVED}!`

/** How much of what it has a replica lets itself be granted at a time. Our choice: so much is lost if it crashes. */
const SHARE = 1 / 4
/** Two of them may fail. Our choice: with three, two nodes that crash at once can freeze what others have. */
const MAX_WITNESSES = 5

/**
 * A stock that is sold on many nodes, is never oversold, and is not lost with them. Each replica has an account with five
 * witnesses, and pays out only what half of them have granted beforehand: a quarter of what it has, then a quarter of the
 * rest, and so on. When it ends, they grant no more, and all beyond what they had granted is its heir's. README.md has the proof.
 */
export class Stock extends Escrow {
  static readonly kind = 'stock'
  static readonly State: typeof Tally = Tally
  /** They never change. */
  readonly #witnesses = new Map<string, readonly string[]>()
  #latest = 0

  constructor(cell: Cell<Tally>) {
    super(cell, 'Stock')
  }

  override add(amount = 1): void {
    super.add(amount)
    this.#tend()
  }

  override take(amount = 1): Verdict {
    const verdict = super.take(amount)
    this.#want(this.account, amount)
    return verdict
  }

  /** @internal */
  override onNews(delta: Tally): void {
    let mayConcernUs = false
    for (const [account, name] of delta.entries()) {
      if (name === WANTED || name === GONE || name === SIZE) this.#attest(account)
      mayConcernUs ||= this.#mayConcernUs(name)
    }
    if (mayConcernUs) this.#tend()
    super.onNews(delta)
  }

  /** @internal It does no harm if they live: they begin new accounts. */
  onGone(prefix: string): void {
    const { state } = this.cell
    const gone = [...state.replicas()].filter(
      (account) => account.startsWith(prefix) && !this.isOwn(account) && !this.isGone(account),
    )
    if (gone.length > 0) this.#bury(gone)
    for (const account of gone) this.#attest(account)
    this.#tend()
  }

  /** @internal */
  override onEnd(): void {
    super.onEnd()
    const accounts = this.#accounts()
    this.#bury(accounts)
    for (const account of accounts) this.#settle(account)
  }

  /** The latest one. Another is begun when the witnesses may soon be too few, or have closed it. */
  protected override get account(): string {
    while (this.#has(this.#nth(this.#latest + 1), SIZE)) this.#latest++
    return this.#nth(this.#latest)
  }

  protected override isOwn(account: string): boolean {
    const { replica } = this.cell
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

  /** Of a closed account, what goes beyond the grants is the heir's, who may be gone too. */
  protected override reckon(): Map<string, Balance> {
    const balances = super.reckon()
    const estates = this.#estates()
    let isMoving = true
    for (let round = estates.length; isMoving && round > 0; round--) {
      isMoving = false
      for (const { account, heir, granted } of estates) {
        const { rights, paid } = balances.get(account) ?? { rights: 0, paid: 0 }
        const rest = rights + paid - granted
        if (rest <= 0) continue
        isMoving = true
        balances.set(account, { rights: rights - rest, paid })
        const { rights: own, paid: spent } = balances.get(heir) ?? { rights: 0, paid: 0 }
        balances.set(heir, { rights: own + rest, paid: spent })
      }
    }
    return balances
  }

  /** Accounts that most of their witnesses have closed. */
  #estates(): { readonly account: string; readonly heir: string; readonly granted: number }[] {
    const { state } = this.cell
    return [...state.replicas()]
      .filter((account) => this.isGone(account))
      .flatMap((account) => {
        const witnesses = this.#witnessesOf(account)
        const grants = witnesses.map((witness) => state.get(witness, CLOSED + account)).filter((grant) => grant > 0)
        const last = grants.sort((a, b) => a - b)[witnesses.length >> 1]
        if (last === undefined) return []
        const granted = Math.min(last, state.get(account, SETTLED) || last) - 1
        return [{ account, heir: witnesses[0] as string, granted }]
      })
  }

  /** What enough witnesses have granted. Who has none needs none, and loses everything when it ends. */
  #grantedTo(account: string): number {
    const { state } = this.cell
    const witnesses = this.#witnessesOf(account)
    if (witnesses.length === 0) return this.#has(account, SIZE) ? Number.POSITIVE_INFINITY : 0
    const grants = witnesses.map((witness) => state.get(witness, GRANTED + account)).sort((a, b) => b - a)
    return grants[enoughOf(witnesses) - 1] as number
  }

  #witnessesOf(account: string): readonly string[] {
    const known = this.#witnesses.get(account)
    if (known !== undefined) return known
    const { state } = this.cell
    const size = state.get(account, SIZE)
    const names = [...state.row(account)].map(([name]) => name).filter((name) => name.startsWith(WITNESS))
    if (names.length !== size - 1) return [] // of some of them no majority can be told
    const witnesses = names.map((name) => name.slice(WITNESS.length)).sort(ringFrom(account))
    this.#witnesses.set(account, witnesses)
    return witnesses
  }

  /** As a witness: grants what is wanted, or closes the account of a replica that has ended. */
  #attest(account: string): void {
    const { state } = this.cell
    const witness = this.#witnessesOf(account).find((name) => this.isOwn(name))
    if (witness === undefined || this.#has(witness, CLOSED + account)) return
    const granted = state.get(witness, GRANTED + account)
    if (this.isGone(account)) this.count(witness, CLOSED + account, granted + 1)
    else if (state.get(account, WANTED) > granted) {
      this.count(witness, GRANTED + account, state.get(account, WANTED) - granted)
    }
  }

  /** Sales of others are most of the news, and nothing to act on. */
  #mayConcernUs(name: string): boolean {
    if (name.startsWith(GRANTED)) return this.isOwn(name.slice(GRANTED.length))
    return (
      name === SIZE ||
      name === GONE ||
      name === SETTLED ||
      name.startsWith(CLOSED) ||
      (name !== '' && !name.startsWith(RESERVED))
    )
  }

  /** Begins a new account if need be, and empties the old ones into it. */
  #tend(): void {
    if (this.#needsAccount()) this.#begin()
    const { account } = this
    for (const own of this.#accounts()) {
      const amount = own === account ? 0 : this.payable(own)
      if (amount > 0) this.pay(own, account, amount)
      if (own !== account && this.isGone(own) && this.#witnessesOf(own).length > 0) this.#settle(own)
      else this.#want(own)
    }
  }

  /** What only some witnesses had granted would be nobody's. */
  #settle(account: string): void {
    const paid = this.balances.get(account)?.paid ?? 0
    if (!this.#has(account, SETTLED)) this.count(account, SETTLED, paid + 1)
  }

  /** Asks for grants early, so that there are some when they are needed. */
  #want(account: string, amount = 0): void {
    const { rights, paid } = this.balances.get(account) ?? { rights: 0, paid: 0 }
    const wanted = this.cell.state.get(account, WANTED)
    if (rights <= 0 || this.isGone(account) || this.#witnessesOf(account).length === 0) return
    if (wanted - paid >= Math.max(amount, (rights * SHARE) / 2)) return
    const most = Math.min(rights, Math.max(amount, Math.ceil(rights * SHARE)))
    if (paid + most > wanted) this.count(account, WANTED, paid + most - wanted)
  }

  /** Who has nothing needs no more witnesses. */
  #needsAccount(): boolean {
    const { account } = this
    if (!this.#has(account, SIZE) || this.isGone(account)) return true
    if ((this.balances.get(account)?.rights ?? 0) <= 0) return false
    const witnesses = this.#witnessesOf(account)
    const live = witnesses.filter((witness) => !this.isGone(witness)).length
    return live <= enoughOf(witnesses) && live < this.#candidates().length
  }

  #begin(): void {
    const { account } = this
    const isFirst = !this.#has(account, SIZE)
    const next = isFirst ? account : this.#nth(this.#latest + 1)
    const candidates = this.#candidates()
    const delta = new Tally()
    delta.raise(next, SIZE, candidates.length + 1)
    for (const witness of candidates) delta.raise(next, WITNESS + witness, 1)
    if (!isFirst) delta.raise(account, RETIRED, 1)
    this.cell.apply(delta)
  }

  /** The next on the ring of names: so each is a witness of as many. One alone would take everything with it. */
  #candidates(): string[] {
    const names = [...this.cell.state.replicas()]
      .filter((name) => this.#has(name, SIZE) && !this.#has(name, RETIRED) && !this.isGone(name) && !this.isOwn(name))
      .sort(ringFrom(this.cell.replica))
      .slice(0, MAX_WITNESSES)
    return names.length < 2 ? [] : names
  }

  #bury(accounts: readonly string[]): void {
    const delta = new Tally()
    for (const account of accounts) delta.raise(account, GONE, 1)
    this.cell.apply(delta)
  }

  #accounts(): string[] {
    const { account } = this // the latest is found by this
    return this.#has(account, SIZE) ? Array.from({ length: this.#latest + 1 }, (_, n) => this.#nth(n)) : []
  }

  #nth(n: number): string {
    return n === 0 ? this.cell.replica : `${this.cell.replica}+${n}`
  }

  #has(row: string, name: string): boolean {
    return this.cell.state.get(row, name) > 0
  }
}

/** How many grants count: half of all will do, since more than half must close an account. */
function enoughOf({ length }: readonly string[]): number {
  return (length + 1) >> 1
}

/** Names after this one first, then those before it. */
function ringFrom(start: string): (a: string, b: string) => number {
  return (a, b) => Number(a < start) - Number(b < start) || (a < b ? -1 : 1)
}
