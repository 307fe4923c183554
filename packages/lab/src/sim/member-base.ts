import type { Message, PeerId } from 'hearsay/core'
import type { MemberView } from 'hearsay/unstable'
import { type MemberState, NO_ROW, type Row } from 'hearsay/unstable'

/**
 * The initial member list, shared by all nodes of a simulated cluster. Every member in it is alive.
 *
 * Each member has a row in this list. Each node stores its changes to rows in its own typed arrays. A row's index in
 * those arrays is called its slot, and is the same on all nodes. The slot is assigned the first time that any node
 * changes the row.
 */
export class MemberBase {
  readonly views: readonly MemberView[]
  /** The number of initial members. Their rows come first. */
  readonly size: number
  readonly #names: string[] = []
  readonly #rows = new Map<string, Row>()
  /** The numeric fields of all rows, in one array for cache locality. */
  #cells: Int32Array
  readonly #slotRows: Row[] = []
  /** Caches member views by slot and state, so that nodes can share them. */
  readonly #lastViews: (MemberView | undefined)[] = []
  /**
   * The number assigned to each membership update. The map is keyed by message object, because all simulated receivers
   * get the same object.
   */
  readonly #updateNumbers = new WeakMap<Message, number>()
  #updateCount = 0

  /** @throws {RangeError} If a name is duplicated or a member is not alive. */
  constructor(views: readonly MemberView[]) {
    this.views = views.map(frozen)
    this.size = views.length
    this.#cells = new Int32Array(CELLS * (views.length + 1))
    for (const { node, state, peer, incarnation, versions } of views) {
      if (this.#rows.has(node)) throw new RangeError(`duplicate member name ${node}`)
      if (state !== 'alive') throw new RangeError(`${node} is ${state}, but all initial members must be alive`)
      const first = CELLS * this.#addRow(node)
      this.#cells[first + PEER] = peer
      this.#cells[first + INCARNATION] = incarnation
      this.#cells[first + MAX_VERSION] = versions[1] ?? 0
    }
  }

  /** The total number of rows, including members that only some nodes know. */
  get rowCount(): number {
    return this.#names.length
  }

  /** Returns a member's row, or `NO_ROW` if no node knows the member. */
  find(node: string): Row {
    return this.#rows.get(node) ?? NO_ROW
  }

  /** Returns a member's row, creating it if needed. */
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

  /** Returns a row's slot, or {@link NO_SLOT} if no node has changed the row. */
  slotOf(row: Row): number {
    return row < 0 ? NO_SLOT : (this.#cells[CELLS * row + SLOT] as number)
  }

  /** Returns a row's slot. Creates the slot if needed. */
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

  /**
   * Returns the view of an initial member, with its incarnation and state replaced by the given ones.
   * @param cacheIndex - Where to cache the view. Each combination of slot and state has its own index.
   */
  viewWith(row: Row, incarnation: number, state: MemberState, cacheIndex: number): MemberView {
    const last = this.#lastViews[cacheIndex]
    if (last?.incarnation === incarnation) return last
    const view = { ...(this.views[row] as MemberView), incarnation, state }
    this.#lastViews[cacheIndex] = view
    return view
  }

  /** Returns the number that identifies a membership update. Updates are numbered in order of first appearance. */
  updateNumber(update: Message): number {
    let number = this.#updateNumbers.get(update)
    if (number === undefined) this.#updateNumbers.set(update, (number = this.#updateCount++))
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

/**
 * Returns a frozen copy of a view. Do not use object spread here: V8 would give every frozen copy its own hidden class.
 */
function frozen({ node, peer, meta, incarnation, state, versions }: MemberView): MemberView {
  return Object.freeze({ node, peer, meta, incarnation, state, versions })
}

const SLOT = 0
const PEER = 1
const INCARNATION = 2
const MAX_VERSION = 3
const CELLS = 4

/** The slot value of a row that no node has changed yet. */
const NO_SLOT = -1
