import { Fifo } from 'hearsay-common'
import type { PeerId } from '../../../core/env.ts'
import { BATCH_KINDS, type BatchHeader } from './protocol.ts'
import { type LinkRecord, type Offer, type Phase, type Proposal, writeRecord } from './records.ts'
import { capacityAfter, type Pieces, Rope } from './rope.ts'
import { TUNING } from './work.ts'

const NO_RECORDS = new Uint8Array(0)
const MAX_GROWING_BYTES = 32 * 1024
/**
 * A write is relayed only this soon after the member's last message. If the member then pauses, only the keys that were
 * written in this time are in doubt. On a quiet link, the late acknowledgment would also be an extra message.
 */
const RELAY_WITHIN_MS = 20
/**
 * The ticks between two probes of a stalled link. A member that has never answered usually has not opened its end yet,
 * and sends a probe of its own when it does.
 */
const PROBE_TICKS = { stalled: 3, unanswered: 12 } as const

/** Another member's part in one view change. */
export interface Participant extends Proposal {
  readonly link: Link
  /** The member's offers: its copies of the shards that this node owns. */
  readonly offers: Map<number, Offer>
  /** The last phase that the member has finished. */
  done: Phase
  /** See `ViewChange.hasSearched`. */
  hasSearched: boolean
}

/**
 * How a write is sent to the backups.
 *
 * - `normal`: the backups get the write at once. They are later told that it has committed, because they need to know
 *   that to serve `get`.
 * - `quiet`: the backups get the write at once, but hear of the commit only with the next message. This is for keys
 *   that are read with `peek`, which does not wait for commits.
 * - `lazy`: the client gets its response before the commit, and the write is sent to the backups at the next tick.
 * - `relayed`: the only backup gets the write at once, and answers the client. The owner hears of that with the
 *   backup's next message.
 */
export type WriteMode = 'normal' | 'quiet' | 'lazy' | 'relayed'

/** A write, as a link sees it. */
export interface SentWrite {
  state: 'pending' | 'committed' | 'aborted'
  readonly mode: WriteMode
  /** Called each time that another member has stored the write. */
  onStored(): void
}

/** The services that a {@link Link} needs from its map. */
export interface LinkOwner {
  elapsed(): number
  /** Returns whether so many writes are under way that fewer messages matter more than the delay of one. */
  isBusy(): boolean
  /** Asks for a call of {@link Link.flush}. */
  wake(): void
  /**
   * Asks for a call of {@link Link.onTick}. Returns false during a view change, when messages must be sent at once
   * instead of at the next tick.
   */
  wakeLater(): boolean
  send(to: PeerId, header: BatchHeader, records: Pieces): void
  /** Returns whether a write has ended, so that the backups can be told to stop holding back reads because of it. */
  isFinal(write: SentWrite): boolean
}

interface Batch {
  readonly sequence: number
  readonly records: Rope
  readonly writes: SentWrite[]
  /** The writes that wait only until the member has received them. */
  receipts?: SentWrite[]
  copyBytes: number
  /**
   * One of `BATCH_KINDS`. A batch is `lazy` if it has only lazy writes, and then waits for the next tick or message. It is
   * `relayed` if its other writes are, and otherwise `plain`.
   */
  kind: number
}

/**
 * An ordered stream of records in each direction between two members. It survives the loss of a connection by resending
 * unacknowledged batches (go-back-N).
 *
 * Each end of a link has an id. When a member declares the other member failed, it gives its own end a higher id. It
 * then rejects the messages that were sent to its old id.
 */
export class Link {
  readonly peer: PeerId
  readonly name: string
  readonly instance: number
  readonly id: number
  /** The shards whose copies the other member has asked for, and that this node has not sent yet. */
  readonly wanted: Set<number> = new Set()
  /** The id of the other end, or 0 until it has sent one. */
  remoteId = 0
  participant: Participant | undefined
  /**
   * Three batch numbers: `sequence` is the last batch that this node has started, `acknowledged` the last that the
   * other member has acknowledged, and `received` the last that this node has received.
   */
  sequence = 0
  acknowledged = 0
  received = 0
  /**
   * The number of a batch from the other member. The writes in all batches up to that number are on all of their
   * holders.
   */
  committed = 0
  /** The size of the unacknowledged records, in bytes. */
  backlog = 0
  /** See `ReplicationBatch.isFull`. */
  isFull = false
  hasDiskFailed = false
  /** Whether this node has dropped the member's next batch for a lack of memory. All later records wait behind it. */
  isBlocked = false
  isClosed = false
  readonly #owner: LinkOwner
  #unacknowledged: Batch[] = []
  /** The number and the size of the unacknowledged batches that have been sent. */
  #sent = { batches: 0, bytes: 0 }
  /** The batch to which new records are added. It has not been sent yet. */
  #open: Batch | undefined
  /**
   * `#unstored` has the batches whose writes the other member has not stored yet. `#uncommitted` has the batches whose
   * writes have not committed yet.
   */
  readonly #unstored = new Fifo<Pick<Batch, 'sequence' | 'writes'>>()
  readonly #uncommitted = new Fifo<Pick<Batch, 'sequence' | 'writes'>>()
  /** The last of the member's batches whose writes this node has stored. */
  #stored = 0
  /** The bytes of the backlog that are copies of whole shards. */
  #copyBytes = 0
  /** The encoded size of the last batch that has been sent. */
  #lastLength = 0
  #finalUpTo = 0
  /** The kind of message to send at the next flush, even without records. */
  #due: number | undefined = BATCH_KINDS.probe
  #isAckOwed = false
  #stalledTicks = 0
  #heardAt = Number.NEGATIVE_INFINITY

  constructor(owner: LinkOwner, id: number, { peer, name, instance }: Pick<Link, 'peer' | 'name' | 'instance'>) {
    this.#owner = owner
    this.id = id
    this.peer = peer
    this.name = name
    this.instance = instance
  }

  /** Whether more shard copies may be sent. Copies get half of the send window, which leaves the rest for writes. */
  get hasRoom(): boolean {
    return this.isClosed || this.#copyBytes < TUNING.windowBytes / 2
  }

  /** Whether a write should be relayed now: the member has just been heard from, and keeps up with the writes. */
  get suitsRelay(): boolean {
    const keepsUp = this.backlog < TUNING.windowBytes / 4 && !this.isClosed
    return keepsUp && this.#owner.elapsed() - this.#heardAt <= RELAY_WITHIN_MS
  }

  /** Whether the link needs calls of {@link onTick}. */
  get isActive(): boolean {
    return (
      this.remoteId === 0 || this.backlog > 0 || this.#uncommitted.length + this.#unstored.length > 0 || this.#isAckOwed
    )
  }

  send(record: LinkRecord, write?: SentWrite): void {
    if (this.isClosed) return
    if (this.#open === undefined || this.#open.records.length >= TUNING.batchBytes) {
      const kind = this.#open === undefined ? BATCH_KINDS.lazy : BATCH_KINDS.plain
      this.#open = {
        sequence: ++this.sequence,
        records: new Rope(capacityAfter(this.#lastLength)),
        writes: [],
        copyBytes: 0,
        kind,
      }
      this.#unacknowledged.push(this.#open)
    }
    const { sequence, records, writes } = this.#open
    const { length } = records
    writeRecord(records, record, this.#owner.elapsed())
    const added = records.length - length
    this.backlog += added
    if (record.type === 'copy' || record.type === 'fetched') {
      this.#open.copyBytes += added
      this.#copyBytes += added
    }
    if (write !== undefined && writes.push(write) === 1) {
      const sent = { sequence, writes }
      this.#unstored.push(sent)
      this.#uncommitted.push(sent)
    }
    this.#open.kind = this.#kindWith(this.#open.kind, write?.mode)
    if (this.#open.kind !== BATCH_KINDS.lazy) this.#owner.wake()
    if (added >= MAX_GROWING_BYTES) this.#open = undefined // the member can then keep it without a copy
  }

  /** Like {@link send}, but the write counts as stored once the member has it in memory. */
  sendUnstored(record: LinkRecord, write: SentWrite): void {
    this.send(record)
    if (this.#open !== undefined) (this.#open.receipts ??= []).push(write)
  }

  /** Makes the next flush send a message. */
  notify(kind: number = BATCH_KINDS.plain): void {
    this.#due = Math.max(this.#due ?? kind, kind)
    this.#owner.wake()
  }

  /** Returns whether a message carries the batch that this node expects next. */
  isNext({ to, sequence, kind }: BatchHeader): boolean {
    const hasRecords = kind === BATCH_KINDS.plain || mayBeAcknowledgedLate(kind)
    return to === this.id && hasRecords && sequence === this.received + 1
  }

  /**
   * Handles the header of a message. If the message carries the next batch, the caller must then handle its records,
   * and call {@link acknowledge}.
   */
  onHeader(header: BatchHeader): void {
    const { to, kind, sequence } = header
    if (to !== this.id) return this.notify()
    this.#heardAt = this.#owner.elapsed()
    if (this.isNext(header)) this.received++
    else if (kind === BATCH_KINDS.probe && sequence > this.received) this.notify(BATCH_KINDS.resend)
    else if (kind === BATCH_KINDS.probe || sequence > 0) this.notify()
    this.committed = Math.max(this.committed, header.committed)
    while (this.acknowledged < header.received && this.#unacknowledged[0] !== this.#open) {
      const { records, copyBytes, receipts } = this.#unacknowledged.shift() as Batch
      const sent = this.#sent
      if (sent.batches > 0) {
        sent.batches--
        sent.bytes -= records.length
      }
      this.acknowledged++
      this.backlog -= records.length
      this.#copyBytes -= copyBytes
      this.#stalledTicks = 0
      if (receipts !== undefined) for (const write of receipts) write.onStored()
    }
    while ((this.#unstored.first?.sequence ?? Infinity) <= Math.min(header.stored, this.acknowledged)) {
      this.#stalledTicks = 0
      for (const write of this.#unstored.shift()?.writes ?? []) write.onStored()
    }
    // Resend only if this link has stalled. Otherwise a faulty member could request the whole window again and again.
    if (kind !== BATCH_KINDS.resend || this.#stalledTicks === 0) return
    this.#sent = { batches: 0, bytes: 0 }
    this.#stalledTicks = 0
  }

  /** Tells the member that a batch has arrived, and that its writes are stored, if it has any. */
  acknowledge({ kind, sequence }: BatchHeader, hasWrites: boolean): void {
    if (hasWrites) this.#stored = sequence
    if (mayBeAcknowledgedLate(kind) && this.#owner.wakeLater()) this.#isAckOwed = true
    else this.notify()
  }

  /**
   * Schedules what was waiting for a tick, and probes a stalled link. Returns for how many ticks the other member has
   * owed an acknowledgment without sending any.
   */
  onTick(): number {
    const lazyBytes = this.#open?.kind === BATCH_KINDS.lazy ? this.#open.records.length : 0
    if (this.#advanceFinal() || this.#isAckOwed || lazyBytes > 0) this.notify()
    // A member that has given up its keys may never store the writes that have committed without it.
    while (this.#unstored.first?.writes.every(({ state }) => state !== 'pending') === true) this.#unstored.shift()
    const isWaiting = this.backlog > lazyBytes || (this.#unstored.first?.sequence ?? Infinity) <= this.acknowledged
    this.#stalledTicks = this.remoteId === 0 || isWaiting ? this.#stalledTicks + 1 : 0
    const probeTicks = this.remoteId === 0 ? PROBE_TICKS.unanswered : PROBE_TICKS.stalled
    if (this.#stalledTicks % probeTicks === 2) this.notify(BATCH_KINDS.probe)
    return this.#stalledTicks
  }

  flush(): void {
    const sent = this.#sent
    while (this.remoteId !== 0 && sent.batches < this.#unacknowledged.length && sent.bytes < TUNING.windowBytes) {
      const batch = this.#unacknowledged[sent.batches] as Batch
      if (batch === this.#open && this.#due === undefined && (batch.kind === BATCH_KINDS.lazy || this.#mayGrow(batch)))
        break
      sent.batches++
      sent.bytes += batch.records.length
      if (batch === this.#open) this.#open = undefined
      this.#lastLength = batch.records.ownLength
      if (this.#due === BATCH_KINDS.plain) this.#due = undefined
      this.#transmit(batch.kind, batch.sequence, batch.records.toPieces())
    }
    if (this.#due !== undefined)
      this.#transmit(this.#due, this.#due === BATCH_KINDS.probe ? this.acknowledged + sent.batches : 0, NO_RECORDS)
  }

  close(): void {
    this.isClosed = true
    this.backlog = 0
    this.#unacknowledged = []
    this.#open = undefined
    this.#unstored.clear()
    this.#uncommitted.clear()
  }

  /** Returns the kind of a batch after a record has been added. Only a write has a mode. */
  #kindWith(kind: number, mode: WriteMode | undefined): number {
    if (kind === BATCH_KINDS.plain) return kind
    if (mode === 'relayed') return BATCH_KINDS.relayed
    return mode === 'lazy' && this.#owner.wakeLater() ? kind : BATCH_KINDS.plain
  }

  /** Returns whether the open batch should wait for the acknowledgment of the one before it, as in Nagle's algorithm. */
  #mayGrow({ records }: Batch): boolean {
    const before = this.#unacknowledged[this.#sent.batches - 1]
    return before?.kind === BATCH_KINDS.plain && records.length < MAX_GROWING_BYTES && this.#owner.isBusy()
  }

  #transmit(kind: number, sequence: number, records: Pieces): void {
    const { id: from, remoteId: to, received } = this
    this.#advanceFinal()
    this.#isAckOwed = false
    if (kind === this.#due) this.#due = undefined
    const header = { from, to, kind, sequence, received, stored: this.#stored, committed: this.#finalUpTo }
    this.#owner.send(this.peer, header, records)
  }

  /**
   * Advances `#finalUpTo` past the batches whose writes have all committed or been aborted. Returns whether the backup
   * must be told now, so that it can serve reads of those writes.
   */
  #advanceFinal(): boolean {
    let isNews = false
    for (let first; (first = this.#uncommitted.first) !== undefined; this.#uncommitted.shift()) {
      if (first.sequence > this.acknowledged || !first.writes.every((write) => this.#owner.isFinal(write))) break
      this.#finalUpTo = first.sequence
      isNews ||= first.writes.some(({ mode }) => mode === 'normal')
    }
    return isNews
  }
}

function mayBeAcknowledgedLate(kind: number): boolean {
  return kind === BATCH_KINDS.lazy || kind === BATCH_KINDS.relayed
}
