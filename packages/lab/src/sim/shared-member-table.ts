import type { PeerId } from 'hearsay/core'
import type { MemberView } from 'hearsay/unstable'
import {
  Bitset,
  Permutation,
  randomInt,
  changedViews,
  type Dead,
  type Members,
  type MemberState,
  NO_ROW,
  type Row,
  type Suspect,
  type Suspicion,
  type Versions,
} from 'hearsay/unstable'
import type { MemberBase } from './member-base.ts'
import { RowChanges } from './row-changes.ts'

/** The number of recent updates that `SeenUpdates` tracks. */
const CAPACITY = 1 << 13

/**
 * Tracks which recent updates a simulated node has seen, so that it can skip duplicates cheaply. Each update arrives
 * about twenty times.
 */
export class SeenUpdates {
  readonly #bits = new Bitset(256)
  /** The sequence number of the oldest tracked update. */
  #first = 0

  has(number: number): boolean {
    return number >= this.#first && this.#bits.has(number - this.#first)
  }

  add(number: number): void {
    if (number >= this.#first + CAPACITY) this.clear(number)
    if (number >= this.#first) this.#bits.add(number - this.#first)
  }

  /** Clears the set and starts tracking at update number `first`. */
  clear(first: number = this.#first): void {
    this.#bits.clear()
    this.#first = first
  }
}

/** The member fields that rarely change. They are stored only if they differ from those in the shared member list. */
interface Identity {
  peer: PeerId
  meta: Uint8Array
  versions: Versions
}

/**
 * A simulated node's member table. All nodes share one member list, and each table stores only its differences from
 * that list. As a result, 100,000 nodes need megabytes instead of a hundred gigabytes.
 *
 * Unlike {@link MemberTable}, it computes a random probe order instead of storing one. New members come last in that
 * order.
 */
export class SharedMemberTable implements Members {
  readonly #base: MemberBase
  readonly #rowOrder: readonly Row[]
  // Allocated lazily.
  #changes: RowChanges | undefined
  #identities: Map<Row, Identity> | undefined
  /**
   * The updates that this node has seen. The set is cleared when a member becomes alive or is removed, because a
   * repeated update can then have an effect again.
   */
  #seen: SeenUpdates | undefined
  #order: Permutation | undefined
  #cursor = 0
  #size: number
  #live: number
  #alive: number
  /** The number of members that are not in the shared `MemberBase`. */
  #added = 0

  /** @param rowOrder - The order in which `rows()` yields the initial members. Default: by row. */
  constructor(base: MemberBase, rowOrder: readonly Row[] = NO_ROWS) {
    this.#base = base
    this.#rowOrder = rowOrder
    this.#size = base.size
    this.#live = base.size
    this.#alive = base.size
  }

  get size(): number {
    return this.#size
  }

  /** Always false, because the production limit on members does not apply to simulations. */
  get isFull(): boolean {
    return false
  }

  get live(): number {
    return this.#live
  }

  get alive(): number {
    return this.#alive
  }

  find(node: string): Row {
    const row = this.#base.find(node)
    return this.#isKnown(row) ? row : NO_ROW
  }

  findPeer(peer: PeerId): Row {
    for (const row of this.rows()) if (this.peer(row) === peer) return row
    return NO_ROW
  }

  *rows(): Iterable<Row> {
    for (let i = 0; i < this.#base.rowCount; i++) {
      const row = this.#rowOrder[i] ?? i
      if (this.#isKnown(row)) yield row
    }
  }

  views(): readonly MemberView[] {
    if (this.#changes === undefined) return this.#base.views
    const isInBase = this.#added === 0 && this.#size === this.#base.size // no members added or removed
    if (!isInBase) return [...this.rows()].sort((a, b) => a - b).map((row) => this.view(row))
    return changedViews(this.#base.views, this.#changedRows(), (row) => this.view(row))
  }

  add(node: string, peer: PeerId): Row {
    const row = this.#base.rowFor(node)
    this.#ownChanges().set(this.#base.slotFor(row), DEAD, 0, 0)
    this.#ownIdentities().set(row, { peer, meta: EMPTY_META, versions: NO_VERSIONS })
    this.#size++
    if (row >= this.#base.size) this.#added++
    return row
  }

  removeWhere(shouldRemove: (row: Row) => boolean): void {
    for (const row of this.#changedRows()) {
      if (this.isLive(row) || !shouldRemove(row)) continue
      const isInBase = row < this.#base.size
      this.#ownChanges().set(this.#base.slotOf(row), isInBase ? REMOVED : UNCHANGED, 0, 0)
      this.#identities?.delete(row)
      this.setSuspicion(row, undefined)
      this.#seen?.clear()
      this.#size--
      if (!isInBase) this.#added--
    }
  }

  next(): Row {
    while (this.#cursor < this.#base.rowCount) {
      const position = this.#cursor++
      const row = this.#order !== undefined && position < this.#order.size ? this.#order.at(position) : position
      if (this.#isKnown(row)) return row
    }
    return NO_ROW
  }

  shuffle(random: () => number): void {
    this.#order = new Permutation(this.#base.rowCount, random)
    this.#cursor = 0
  }

  sample(count: number, random: () => number, predicate: (row: Row) => boolean): Row[] {
    const rows: Row[] = []
    for (let tries = 3 * this.#base.rowCount; tries > 0 && rows.length < count; tries--) {
      const row = randomInt(random, this.#base.rowCount)
      if (this.#isKnown(row) && predicate(row) && !rows.includes(row)) rows.push(row)
    }
    return rows
  }

  node(row: Row): string {
    return this.#isKnown(row) ? this.#base.name(row) : ''
  }

  peer(row: Row): PeerId {
    return this.#identities?.get(row)?.peer ?? this.#base.peer(row)
  }

  setPeer(row: Row, peer: PeerId): void {
    if (peer !== this.peer(row)) this.#changeIdentity(row).peer = peer
  }

  meta(row: Row): Uint8Array {
    return this.#identityOf(row).meta
  }

  setMeta(row: Row, meta: Uint8Array): void {
    if (meta !== this.meta(row)) this.#changeIdentity(row).meta = meta
  }

  versions(row: Row): Versions {
    return this.#identityOf(row).versions
  }

  setVersions(row: Row, versions: Versions): void {
    if (versions !== this.versions(row)) this.#changeIdentity(row).versions = versions
  }

  maxVersion(row: Row): number {
    const own = this.#identities?.get(row)
    return own === undefined ? this.#base.maxVersion(row) : (own.versions[1] ?? 0)
  }

  incarnation(row: Row): number {
    const slot = this.#base.slotOf(row)
    return this.#codeAt(slot) === UNCHANGED ? this.#base.incarnation(row) : this.#ownChanges().incarnation(slot)
  }

  setIncarnation(row: Row, incarnation: number): void {
    if (incarnation === this.incarnation(row)) return
    const slot = this.#base.slotFor(row)
    this.#ownChanges().set(slot, this.#codeAt(slot) || ALIVE, incarnation, this.changedAt(row))
  }

  state(row: Row): MemberState {
    return this.isAlive(row) ? 'alive' : (STATES[this.#codeOf(row)] ?? 'dead')
  }

  setState(row: Row, state: MemberState, now: number): void {
    this.#count(row, -1)
    const incarnation = this.incarnation(row)
    this.#ownChanges().set(this.#base.slotFor(row), codeOfState(state), incarnation, now)
    if (state === 'alive') this.#seen?.clear()
    this.#count(row, 1)
  }

  isLive(row: Row): boolean {
    const code = this.#codeOf(row)
    return code === UNCHANGED ? this.#isInBase(row) : code < DEAD
  }

  isLiveUpTo(row: Row, incarnation: number): boolean {
    const slot = this.#base.slotOf(row)
    const code = this.#codeAt(slot)
    if (code === UNCHANGED) return this.#isInBase(row) && this.#base.incarnation(row) <= incarnation
    return code < DEAD && this.#ownChanges().incarnation(slot) <= incarnation
  }

  isAlive(row: Row): boolean {
    const code = this.#codeOf(row)
    return code === UNCHANGED ? this.#isInBase(row) : code === ALIVE
  }

  /** Returns the time of a member's last change, or 0 if it has never changed. */
  changedAt(row: Row): number {
    return this.#changes?.changedAt(this.#base.slotOf(row)) ?? 0
  }

  suspicion(row: Row): Suspicion | undefined {
    return this.#changes?.suspicion(this.#base.slotOf(row))
  }

  isSettled(row: Row): boolean {
    return this.#codeOf(row) === SETTLED
  }

  settle(row: Row): void {
    this.#ownChanges().setCode(this.#base.slotOf(row), SETTLED) // a suspect always has a slot
  }

  setSuspicion(row: Row, suspicion: Suspicion | undefined): void {
    this.#ownChanges().setSuspicion(this.#base.slotFor(row), suspicion)
  }

  view(row: Row): MemberView {
    const slot = this.#base.slotOf(row)
    const code = this.#codeAt(slot)
    const own = this.#identities?.get(row)
    if (code === UNCHANGED && own === undefined) return this.#base.views[row] as MemberView
    const incarnation = this.incarnation(row)
    const state = this.state(row)
    if (own === undefined) return this.#base.viewWith(row, incarnation, state, slot * CODES + code)
    return { node: this.node(row), ...own, incarnation, state }
  }

  hasSeen(update: Suspect | Dead): boolean {
    return this.#seen?.has(this.#base.updateNumber(update)) ?? false
  }

  markSeen(update: Suspect | Dead): void {
    this.#seen ??= new SeenUpdates()
    this.#seen.add(this.#base.updateNumber(update))
  }

  #codeAt(slot: number): number {
    return this.#changes?.code(slot) ?? UNCHANGED
  }

  #codeOf(row: Row): number {
    return this.#changes === undefined ? UNCHANGED : this.#changes.code(this.#base.slotOf(row))
  }

  #isInBase(row: Row): boolean {
    return row >= 0 && row < this.#base.size
  }

  #isKnown(row: Row): boolean {
    const code = this.#codeOf(row)
    return code === UNCHANGED ? this.#isInBase(row) : code !== REMOVED
  }

  *#changedRows(): Iterable<Row> {
    const changes = this.#changes
    if (changes === undefined) return
    for (let slot = 0; slot < changes.length; slot++) {
      const code = changes.code(slot)
      if (code !== UNCHANGED && code !== REMOVED) yield this.#base.rowAt(slot)
    }
  }

  #ownChanges(): RowChanges {
    this.#changes ??= new RowChanges()
    return this.#changes
  }

  #ownIdentities(): Map<Row, Identity> {
    this.#identities ??= new Map()
    return this.#identities
  }

  #identityOf(row: Row): Identity | MemberView {
    return this.#identities?.get(row) ?? (this.#base.views[row] as MemberView)
  }

  /** Returns a mutable identity for the row. */
  #changeIdentity(row: Row): Identity {
    const { peer, meta, versions } = this.#identityOf(row)
    const own = { peer, meta, versions }
    this.#ownIdentities().set(row, own)
    const slot = this.#base.slotFor(row)
    if (this.#codeAt(slot) === UNCHANGED) this.#ownChanges().set(slot, ALIVE, this.#base.incarnation(row), 0)
    return own
  }

  #count(row: Row, by: 1 | -1): void {
    if (this.isLive(row)) this.#live += by
    if (this.isAlive(row)) this.#alive += by
  }
}

/**
 * The member state for each state code. Code 0 means unchanged. The state `suspect` has two codes. The second one
 * (`SETTLED`) means that further suspect messages have no effect.
 */
const STATES: readonly (MemberState | undefined)[] = [undefined, 'alive', 'suspect', 'suspect', 'dead', 'left']
const UNCHANGED = 0
const ALIVE = codeOfState('alive')
const SETTLED = codeOfState('suspect') + 1
const DEAD = codeOfState('dead')
const REMOVED = STATES.length
const CODES = REMOVED + 1

function codeOfState(state: MemberState): number {
  return STATES.indexOf(state)
}

const NO_ROWS: readonly Row[] = []
const EMPTY_META = new Uint8Array(0)
const NO_VERSIONS: Versions = []
