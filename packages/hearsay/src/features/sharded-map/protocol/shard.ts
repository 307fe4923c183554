import { invariant } from '../../../core/invariant.ts'
import type { Change, Stamp } from './change.ts'
import { type Entry, sizeOf, withIndex } from './entry.ts'
import type { Link, SentWrite, WriteMode } from './link.ts'
import { BATCH_KINDS } from './protocol.ts'
import { ShardCopy } from './shard-copy.ts'

const NO_LINKS: readonly Link[] = []

/**
 * The states of a shard on one member, each with the states that can follow it.
 *
 * - `backup`: another member writes to this copy.
 * - `fetching`: this node is taking the shard over, and needs the newer copies first.
 * - `unavailable`: all holders of some view are missing, and one of them may return.
 * - `serving`
 */
export const SHARD_TRANSITIONS: Readonly<Record<Shard['state'], readonly Shard['state'][]>> = {
  backup: ['fetching', 'serving'],
  fetching: ['serving', 'unavailable', 'backup'],
  unavailable: ['fetching', 'backup'],
  serving: ['fetching', 'backup'],
}

/** Called with true when a write is on all holders of its shard, or with false if this node has stopped waiting. */
export type OnCommit = (isCommitted: boolean) => unknown

/** A change that an owner has sent to the backups. */
export class Write implements SentWrite {
  readonly shard: Shard
  readonly change: Change
  readonly mode: WriteMode
  state: SentWrite['state'] = 'pending'
  /** The memory of the shard's entries after this write, and how much the write adds to the member's memory. */
  readonly bytes: number
  readonly growth: number
  /** The callbacks, in order. Most writes have only one. */
  onCommit: OnCommit | undefined
  laterCallbacks: OnCommit[] | undefined
  /** The number of holders that have yet to store the write. */
  #awaited: number
  readonly #onAllStored: (write: Write) => void

  /** Construct it before it is among the shard's pending writes. */
  constructor(shard: Shard, change: Change, mode: WriteMode, awaited: number, onAllStored: (write: Write) => void) {
    const before = shard.bytes
    let bytes = before
    for (const { key, entry } of change.entries) bytes += sizeOf(key, entry) - sizeOf(key, shard.get(key))
    this.shard = shard
    this.change = change
    this.mode = mode
    this.bytes = bytes
    this.growth = withIndex(before, bytes - before)
    this.#awaited = awaited
    this.#onAllStored = onAllStored
  }

  onStored(): void {
    if (--this.#awaited === 0) this.#onAllStored(this)
  }

  /** Calls the callbacks, once the write has ended. */
  notify(): void {
    const isCommitted = this.state === 'committed'
    this.onCommit?.(isCommitted)
    if (this.laterCallbacks !== undefined) for (const callback of this.laterCallbacks) callback(isCommitted)
  }
}

/** A member's copy of a shard, and what its owner knows of the other copies. */
export class Shard {
  readonly id: number
  state: 'backup' | 'fetching' | 'unavailable' | 'serving' = 'backup'
  /** The shard's entries. On the owner, they include only the committed writes. */
  copy: ShardCopy = new ShardCopy()
  /**
   * The number of the view (the numbered member list) that was current when this member created or received the copy.
   */
  receivedIn: number
  /** On a backup: the sequence number of the last batch from the owner that changed this copy. */
  changedIn = 0
  /** On the owner: the number of the view that {@link backups} is based on. */
  preparedIn = 0
  /** On the owner: the other members that have a copy. Each gets every change, so no copy in a view is outdated. */
  backups: readonly Link[] = NO_LINKS
  pending: Write[] | undefined
  /** The number of pending writes that are relayed. The backup may already have answered those. */
  relayed = 0
  /**
   * On the owner: whether all holders have stored the copy. It is false at the start of a takeover, when the copy may
   * contain writes that a crash can still undo.
   */
  isCommitted = true
  /** This member's writer id in the copy's lineage. It is reset whenever the copy may lose this member's writes. */
  writer: number | undefined
  /** The last pending write of each key, and of each client's slot. A single write of one key needs no index. */
  #lastWrites: Map<string | number, Write> | undefined

  constructor(id: number, view: number) {
    this.id = id
    this.receivedIn = view
  }

  /** The stamp that the copy will have once all pending writes have committed. */
  get latest(): Stamp {
    return this.pending?.at(-1)?.change ?? this.copy
  }

  /** The memory that the entries will use once all pending writes have committed, in bytes. */
  get bytes(): number {
    return (this.pending?.at(-1) ?? this.copy).bytes
  }

  get hasPending(): boolean {
    return this.pending !== undefined
  }

  /** Whether `ShardCopy.hasRemoved` may be true once all pending writes have committed. */
  get hasRemoved(): boolean {
    const removes = ({ change: { kind, entries } }: Write): boolean =>
      kind === 'clear' || entries.some(({ entry }) => entry === undefined)
    return this.copy.hasRemoved || this.pending?.some(removes) === true
  }

  /** Returns a key's entry as it will be once all pending writes have committed. */
  get(key: string): Entry | undefined {
    const write = this.lastWrite(key)
    if (write === undefined) return this.copy.get(key)
    for (const written of write.change.entries) if (written.key === key) return written.entry
    return undefined
  }

  /**
   * Returns a key's entry without the writes that no client has seen yet. That is the committed entry, except after a lazy
   * write, whose client already has its response.
   */
  acknowledged(key: string): Entry | undefined {
    return this.lastWrite(key)?.mode === 'lazy' ? this.get(key) : this.copy.get(key)
  }

  /** Lists each key with its {@link acknowledged} entry. */
  acknowledgedEntries(): Iterable<readonly [string, Entry]> {
    if (this.pending?.some(({ mode }) => mode === 'lazy') !== true) return this.copy.entries
    return this.keys().flatMap((key) => {
      const entry = this.acknowledged(key)
      return entry === undefined ? [] : [[key, entry] as const]
    })
  }

  /** Lists the keys of the copy, and those that pending writes add. */
  *keys(): Generator<string> {
    for (const [key] of this.copy.entries) yield key
    for (const { change } of this.pending ?? [])
      for (const { key, entry } of change.entries) if (!this.copy.get(key) && this.get(key) === entry) yield key
  }

  /** Returns the last pending write of a key, or of a client's slot. */
  lastWrite(of: string | number): Write | undefined {
    if (this.#lastWrites !== undefined) return this.#lastWrites.get(of)
    const write = this.pending?.[0]
    if (write === undefined) return undefined
    return write.change.entries[0]?.key === of || write.change.result?.slot === of ? write : undefined
  }

  push(write: Write): void {
    if (write.mode === 'relayed') this.relayed++
    if (this.pending?.push(write) === undefined) this.pending = [write]
    if (this.pending.length === 1 && write.change.entries.length <= 1) return
    const unindexed = this.#lastWrites === undefined ? this.pending : [write]
    const lastWrites = (this.#lastWrites ??= new Map())
    for (const next of unindexed) {
      const { entries, result } = next.change
      for (const { key } of entries) lastWrites.set(key, next)
      if (result !== undefined) lastWrites.set(result.slot, next)
    }
  }

  /** Removes the first pending write. */
  shift(): Write | undefined {
    const isLast = this.pending?.length === 1
    const write = isLast ? this.pending?.[0] : this.pending?.shift()
    if (write?.mode === 'relayed') this.relayed--
    if (isLast) this.pending = this.#lastWrites = undefined
    else if (write !== undefined)
      for (const of of [write.change.result?.slot ?? 0, ...write.change.entries.map(({ key }) => key)])
        if (this.#lastWrites?.get(of) === write) this.#lastWrites.delete(of)
    return write
  }

  enter(state: Shard['state']): void {
    invariant(state === this.state || SHARD_TRANSITIONS[this.state].includes(state), 'a shard follows its transitions')
    this.state = state
    if (state === 'fetching') this.isCommitted = false
  }

  /** Calls back when the pending writes have ended. It asks for an acknowledgment that would otherwise come late. */
  afterPending(callback: OnCommit): void {
    const last = this.pending?.at(-1)
    if (last?.mode === 'relayed') for (const link of this.backups) link.notify(BATCH_KINDS.probe)
    if (last === undefined) callback(true)
    else if (last.onCommit === undefined) last.onCommit = callback
    else (last.laterCallbacks ??= []).push(callback)
  }
}
