import type { PeerId } from '../../../core/env.ts'
import type { Message } from '../../../core/message.ts'
import type { MemberView } from '../../../core/ports.ts'
import { NO_ROW, type Row } from './members.ts'
import type { MemberState } from './messages.ts'

/**
 * What all nodes of a simulated cluster know when it begins: every member, alive. It also numbers what they find out
 * later, so that each node can keep its own knowledge in columns: members that are new have rows behind the base's, and
 * each row that somebody has changed has a slot, the same for all. News reaches everybody, so slots are filled densely.
 */
export class MemberBase {
  readonly views: readonly MemberView[]
  /** Members that everybody knows from the beginning; their rows come first. */
  readonly size: number
  readonly #names: string[] = []
  readonly #rows = new Map<string, Row>()
  /** The numbers of each row side by side, so that one wait for memory brings them all: see {@link SLOT} and below. */
  #cells: Int32Array
  readonly #slotRows: Row[] = []
  /** By slot and state: the last view made of it, as most nodes need the same. */
  readonly #lastViews: (MemberView | undefined)[] = []
  /** A message is one object for all who hear it. */
  readonly #news = new WeakMap<Message, number>()
  #newsCount = 0

  /** @throws RangeError if two members have the same name, or one is not alive */
  constructor(views: readonly MemberView[]) {
    this.views = views.map(frozen)
    this.size = views.length
    this.#cells = new Int32Array(CELLS * (views.length + 1))
    for (const { node, state, peer, incarnation, versions } of views) {
      if (this.#rows.has(node)) throw new RangeError(`two members are called ${node}`)
      if (state !== 'alive') throw new RangeError(`${node} is ${state}, but a cluster begins with live members`)
      const first = CELLS * this.#addRow(node)
      this.#cells[first + PEER] = peer
      this.#cells[first + INCARNATION] = incarnation
      this.#cells[first + MAX_VERSION] = versions[1] ?? 0
    }
  }

  /** Rows in all, with those of members that only some know. */
  get rowCount(): number {
    return this.#names.length
  }

  /** The row of a member that somebody knows. */
  find(node: string): Row {
    return this.#rows.get(node) ?? NO_ROW
  }

  /** The row of a member that perhaps nobody has known so far. */
  rowFor(node: string): Row {
    const known = this.find(node)
    return known === NO_ROW ? this.#addRow(node) : known
  }

  name(row: Row): string {
    return this.#names[row] ?? ''
  }

  peer(row: Row): PeerId {
    return (this.#cells[CELLS * row + PEER] ?? 0) as PeerId
  }

  incarnation(row: Row): number {
    return (this.#cells[CELLS * row + INCARNATION] ?? 0) >>> 0
  }

  maxVersion(row: Row): number {
    return this.#cells[CELLS * row + MAX_VERSION] ?? 0
  }

  /** The slot of a row that somebody has changed, or {@link NO_SLOT}. */
  slotOf(row: Row): number {
    return row < 0 ? NO_SLOT : (this.#cells[CELLS * row + SLOT] as number)
  }

  /** The slot of a row that is going to be changed. */
  slotFor(row: Row): number {
    const known = this.slotOf(row)
    if (known !== NO_SLOT) return known
    const slot = this.#slotRows.push(row) - 1
    this.#cells[CELLS * row + SLOT] = slot
    return slot
  }

  rowAt(slot: number): Row {
    return this.#slotRows[slot] as Row
  }

  /** A member of the base of which only incarnation and state have changed. @param place a number for slot and state */
  viewWith(row: Row, incarnation: number, state: MemberState, place: number): MemberView {
    const last = this.#lastViews[place]
    if (last?.incarnation === incarnation) return last
    const view = { ...(this.views[row] as MemberView), incarnation, state }
    this.#lastViews[place] = view
    return view
  }

  /** The number of a piece of news, counted as they come up. */
  newsNumber(news: Message): number {
    let number = this.#news.get(news)
    if (number === undefined) this.#news.set(news, (number = this.#newsCount++))
    return number
  }

  #addRow(node: string): Row {
    const row = this.#names.push(node) - 1
    this.#rows.set(node, row)
    if (CELLS * row === this.#cells.length) {
      const wider = new Int32Array(2 * this.#cells.length)
      wider.set(this.#cells)
      this.#cells = wider
    }
    this.#cells[CELLS * row + SLOT] = NO_SLOT
    return row
  }
}

/** Field by field: V8 gives each frozen copy that was made by spreading a hidden class of its own. */
function frozen({ node, peer, meta, incarnation, state, versions }: MemberView): MemberView {
  return Object.freeze({ node, peer, meta, incarnation, state, versions })
}

const SLOT = 0
const PEER = 1
const INCARNATION = 2
const MAX_VERSION = 3
const CELLS = 4

/** Nobody has changed the row. */
export const NO_SLOT = -1
