import { checkedAmount } from './amount.ts'
import type { Attentive, Cell } from './crdt.ts'
import { checkedReplica, RESERVED } from './names.ts'
import { Tally } from './tally.ts'

/** A replica and how much it may take off the counter. */
export interface Holder {
  readonly replica: string
  readonly rights: number
}

/** What became of a wish to take something off, or to hand over the right to. */
export type Verdict = { readonly granted: true } | Refusal

/** There are too few rights here. Some have been asked for, if others have any. */
export interface Refusal {
  readonly granted: false
  /** How much could be had here. */
  readonly available: number
  /** Who else has rights, as far as is known; the richest first. */
  readonly holders: readonly Holder[]
}

/** What an account paid out to customers. What it was given by `add` stands under its own name, what it gave under another's. */
const TAKEN = ''
/** Before an account's name: how much it was asked for, in all. */
const ASKED = `${RESERVED}?`
/** Whoever has given nothing for so long is not waited for, ms: several round trips of a wide area. Our choice. */
const PATIENCE_MS = 1000

/** Somebody was asked for rights. */
interface Question {
  readonly holder: string
  /** What it had given before. */
  readonly given: number
  readonly atMs: number
}

/** What an account may still pay out, and what it has paid. */
export interface Balance {
  rights: number
  paid: number
}

/**
 * A counter that never falls below 0, though replicas take from it without asking one another: who adds to it gets the
 * right to take as much off again, and takes off no more than it has rights for. Rights go where they are wanted: who
 * runs short asks the richest, which gives half of what it has more, or what is lacking if that is more.
 */
export abstract class Escrow implements Attentive<Tally> {
  protected readonly cell: Cell<Tally>
  readonly #owner: string
  /** What each account had asked for when it was answered last. */
  readonly #answered = new Map<string, number>()
  /** Who was asked and gave nothing. */
  readonly #silent = new Set<string>()
  #question: Question | undefined
  #balances: ReadonlyMap<string, Balance> = new Map()
  #holders: { readonly of: ReadonlyMap<string, Balance>; readonly list: readonly Holder[] } = {
    of: this.#balances,
    list: [],
  }
  #version = -1

  constructor(cell: Cell<Tally>, owner: string) {
    this.cell = cell
    this.#owner = owner
  }

  /** What is left, as far as is known here. */
  get value(): number {
    let sum = 0
    for (const { rights } of this.balances.values()) sum += rights
    return Math.max(0, sum) // what was taken may be heard of before what it was taken from
  }

  /** How much may be taken off here, now. */
  get available(): number {
    return this.payable(this.account)
  }

  /** @throws OptionError unless the amount is an integer above 0 */
  add(amount = 1): void {
    this.count(this.account, this.account, checkedAmount(this.#owner, amount))
  }

  /**
   * Takes off the amount, or nothing. If it is refused, others are asked for rights: try again when something has changed.
   * @throws OptionError unless the amount is an integer above 0
   */
  take(amount = 1): Verdict {
    const verdict = this.#spend(TAKEN, checkedAmount(this.#owner, amount))
    if (!verdict.granted) this.#ask(amount - verdict.available, verdict.holders)
    return verdict
  }

  /** Hands over the right to take off so much. @throws OptionError for no name, or an amount that is no integer above 0 */
  transfer(to: string, amount: number): Verdict {
    return this.#spend(checkedReplica(this.#owner, to), checkedAmount(this.#owner, amount))
  }

  /** @internal */
  onNews(delta: Tally): void {
    for (const [asker, name, count] of delta.entries()) {
      if (name.startsWith(ASKED) && this.isOwn(name.slice(ASKED.length))) this.#answer(asker, count)
    }
  }

  /** @internal Leaves to the richest what would be lost. */
  onEnd(): void {
    const { available } = this
    const [heir] = this.#others()
    if (available > 0 && heir !== undefined) this.pay(this.account, heir.replica, available)
  }

  /** The name under which this replica has its rights. */
  protected get account(): string {
    return this.cell.replica
  }

  protected isOwn(account: string): boolean {
    return account === this.account
  }

  /** Whether it is known to have ended. */
  protected isGone(_account: string): boolean {
    return false
  }

  /** How much an account of this replica may pay out now. */
  protected payable(account: string): number {
    return Math.max(0, this.balances.get(account)?.rights ?? 0)
  }

  /** Up to the greatest count that there is: whoever forges counts near it must not make others fail. */
  protected count(row: string, name: string, amount: number): void {
    const most = Math.min(amount, Number.MAX_SAFE_INTEGER - this.cell.state.get(row, name))
    if (most > 0) this.cell.apply(this.cell.state.adding(row, name, most))
  }

  /** Pays out of an account of this replica, without looking whether it can. */
  protected pay(account: string, name: string, amount: number): void {
    const { state } = this.cell
    const before = state.version
    const balance = this.balances.get(account)
    this.count(account, name, amount)
    if (name !== TAKEN || balance === undefined || this.#version !== before) return
    balance.rights -= amount // so that a sale costs the same however many replicas there are
    balance.paid += amount
    this.#version = before + 1
  }

  /** Of every account, as far as is known here. */
  protected get balances(): ReadonlyMap<string, Balance> {
    const { version } = this.cell.state
    if (this.#version !== version) {
      this.#balances = this.reckon()
      this.#version = version
    }
    return this.#balances
  }

  /** What each account may pay out: what was added and given to it, without what it took off and gave away. */
  protected reckon(): Map<string, Balance> {
    const balances = new Map<string, Balance>()
    const of = (account: string): Balance => {
      const balance = balances.get(account) ?? { rights: 0, paid: 0 }
      balances.set(account, balance)
      return balance
    }
    for (const [account, name, count] of this.cell.state.entries()) {
      if (name.startsWith(RESERVED)) continue
      if (name !== account) {
        of(account).rights -= count
        of(account).paid += count
      }
      if (name !== TAKEN) of(name).rights += count
    }
    return balances
  }

  #spend(name: string, amount: number): Verdict {
    const { available, account } = this
    if (amount > available) {
      return { granted: false, available, holders: this.#others().filter(({ rights }) => rights > 0) }
    }
    if (name !== account) this.pay(account, name, amount)
    return { granted: true }
  }

  /** Those who may give or be given rights, the richest first. Sales of this replica change nothing of it. */
  #others(): readonly Holder[] {
    const { balances } = this
    if (this.#holders.of !== balances) this.#holders = { of: balances, list: this.#listOthers(balances) }
    return this.#holders.list
  }

  #listOthers(balances: ReadonlyMap<string, Balance>): Holder[] {
    return [...balances]
      .filter(([account]) => !this.isOwn(account) && !this.isGone(account))
      .map(([replica, { rights }]) => ({ replica, rights }))
      .sort((a, b) => b.rights - a.rights)
  }

  /** One at a time, the richest first; who does not give is passed over until all have been asked. */
  #ask(lacking: number, holders: readonly Holder[]): void {
    const { state, clock } = this.cell
    const last = this.#question
    if (last !== undefined) {
      if (state.get(last.holder, this.account) > last.given) this.#silent.clear()
      else if (Math.abs(clock.wallMs - last.atMs) < PATIENCE_MS) return
      else this.#silent.add(last.holder)
    }
    const holder = holders.find(({ replica }) => !this.#silent.has(replica))?.replica
    this.#question = undefined
    if (holder === undefined) return this.#silent.clear()
    this.#question = { holder, given: state.get(holder, this.account), atMs: clock.wallMs }
    this.count(this.account, ASKED + holder, lacking)
  }

  /** Each question is answered once, with what there is. After a cut it may be old, and who asked may be gone. */
  #answer(asker: string, asked: number): void {
    const lacking = asked - (this.#answered.get(asker) ?? 0)
    if (lacking <= 0 || this.isGone(asker)) return
    this.#answered.set(asker, asked)
    const { available } = this
    const half = Math.floor((available - (this.balances.get(asker)?.rights ?? 0)) / 2)
    const amount = Math.min(available, Math.max(lacking, half))
    if (amount > 0) this.pay(this.account, asker, amount)
  }
}
