import type { ByteReader, ByteWriter } from 'hearsay-common'

/**
 * The published state of one replica of an escrow counter. Only that replica writes the account, and each write
 * replaces all of it.
 */
export interface EscrowAccount {
  /**
   * The account's version, which increases with every write. A new transfer, request or reserve uses this number as its
   * id.
   */
  readonly version: number
  /** A counter that the replica increments to prove that it is still running, when a peer reports it as stopped. */
  readonly incarnation: number
  /**
   * Whether the replica is leaving. The flag is never reset. A leaving replica accepts no transfers and casts no new
   * votes.
   */
  readonly isLeaving: boolean
  /** The units that the replica may spend now. */
  readonly balance: number
  /**
   * The number of units that the replica needs but does not have. A rejected `take` raises this number to the requested
   * amount. Spending lowers it.
   */
  readonly demand: number
  /** The outgoing transfers that may still be incomplete, keyed by recipient. */
  readonly sent: ReadonlyMap<string, EscrowTransfer>
  /**
   * Receipts for incoming transfers, by sender. A receipt is kept as long as the transfer is in the sender's account.
   */
  readonly received: ReadonlyMap<string, EscrowTransfer>
  /** The units that this replica has requested from other replicas, by replica id. */
  readonly requests: ReadonlyMap<string, EscrowTransfer>
  /** The ids of the leaving replicas whose units this replica offers to take over. */
  readonly volunteersFor: readonly string[]
  readonly reserve: EscrowReserve | undefined
  /** This replica's votes on the reserves of other replicas. The key is the id of the reserve's owner. */
  readonly votes: ReadonlyMap<string, EscrowVote>
}

/** A transfer of units between two replicas. The sender may later increase the amount, but never reduces it. */
export interface EscrowTransfer {
  readonly id: number
  readonly amount: number
}

/**
 * The units that a `Stock` replica can spend only with the approval of other replicas. Those replicas are called
 * witnesses. The counts in a reserve are cumulative and never decrease.
 */
export interface EscrowReserve {
  readonly id: number
  readonly witnesses: readonly string[]
  readonly deposited: number
  /**
   * The total number of units that the owner has asked to withdraw. The value {@link UNLIMITED} is a request to
   * dissolve the reserve.
   */
  readonly requested: number
  readonly withdrawn: number
}

/**
 * A witness's vote on one reserve. The vote says how much the owner is allowed to withdraw, and who should inherit the
 * reserve.
 */
export interface EscrowVote {
  readonly reserve: number
  /**
   * The total number of units that the reserve's owner is allowed to withdraw. It cannot change while `successor` is
   * set.
   */
  readonly granted: number
  /**
   * The witness that should inherit the reserve, according to this vote. A witness becomes a candidate by voting for
   * itself.
   */
  readonly successor: string | undefined
  /** The units that this witness has inherited. */
  readonly inherited: number | undefined
}

/**
 * A withdrawal limit that lets an owner withdraw its whole reserve. Once the witnesses have granted this limit, no
 * other replica can inherit the reserve.
 */
export const UNLIMITED: number = Number.MAX_SAFE_INTEGER

/** The maximum number of witnesses. A group of five tolerates two failures. */
export const MAX_WITNESSES = 5

/** The account of a replica that has not written yet. */
export const NEW_ACCOUNT: EscrowAccount = {
  version: 0,
  incarnation: 0,
  isLeaving: false,
  balance: 0,
  demand: 0,
  sent: new Map(),
  received: new Map(),
  requests: new Map(),
  volunteersFor: [],
  reserve: undefined,
  votes: new Map(),
}

/**
 * Adds two counts, and caps the sum at the largest safe integer. Without the cap, a forged count could cause an
 * exception.
 */
export function plus(a: number, b: number): number {
  return Math.min(a + b, Number.MAX_SAFE_INTEGER)
}

/** Returns the version of the account's next write. */
export function nextVersion({ version }: EscrowAccount): number {
  return plus(version, 1)
}

/** Returns a copy of `map` with `key` set to `value`. An undefined value deletes the key. */
export function withEntry<V>(map: ReadonlyMap<string, V>, key: string, value: V | undefined): ReadonlyMap<string, V> {
  const copy = new Map(map)
  if (value === undefined) copy.delete(key)
  else copy.set(key, value)
  return copy
}

/** Encodes an account. Equal accounts produce equal bytes. */
export function writeAccount(into: ByteWriter, account: EscrowAccount): void {
  const { version, incarnation, isLeaving, balance, demand, reserve } = account
  for (const count of [version, incarnation, Number(isLeaving), balance, demand]) into.integer(count)
  for (const transfers of [account.sent, account.received, account.requests]) {
    writeMap(into, transfers, ({ id, amount }) => {
      into.integer(id)
      into.integer(amount)
    })
  }
  writeNames(into, account.volunteersFor)
  writeNames(into, reserve?.witnesses ?? [])
  if (reserve !== undefined)
    for (const count of [reserve.id, reserve.deposited, reserve.requested, reserve.withdrawn]) into.integer(count)
  writeMap(into, account.votes, (vote) => {
    into.integer(vote.reserve)
    into.integer(vote.granted)
    into.text(vote.successor ?? '')
    into.integer(Number(vote.inherited !== undefined))
    if (vote.inherited !== undefined) into.integer(vote.inherited)
  })
}

/**
 * Reads a version or an incarnation, and rejects an implausibly high number. The limit rises over time, so even a
 * forged number at the limit can be superseded later (see docs/internals/design.md#counters-have-a-step-and-a-rising-ceiling).
 */
export function readCounter(from: ByteReader, label: string, min = 0): number {
  return from.integer(label, min, Math.min(32 * from.maxTimestampMs, Number.MAX_SAFE_INTEGER))
}

/** @throws {DecodeError} */
export function readAccount(from: ByteReader): EscrowAccount {
  const readTransfer = (): EscrowTransfer => ({ id: from.integer('an id'), amount: from.integer('an amount') })
  return {
    version: readCounter(from, 'a version', 1),
    incarnation: readCounter(from, 'an incarnation'),
    isLeaving: from.integer('a flag', 0, 1) === 1,
    balance: from.integer('a balance'),
    demand: from.integer('a demand'),
    sent: readMap(from, readTransfer),
    received: readMap(from, readTransfer),
    requests: readMap(from, readTransfer),
    volunteersFor: readNames(from),
    reserve: readReserve(from),
    votes: readMap(from, () => ({
      reserve: from.integer('an id'),
      granted: from.integer('a limit'),
      successor: from.text('a successor') || undefined,
      inherited: from.integer('a flag', 0, 1) === 1 ? from.integer('an inheritance') : undefined,
    })),
  }
}

/** Encodes a map that is keyed by replica id. Entries are written in ascending key order. */
export function writeMap<V>(into: ByteWriter, map: ReadonlyMap<string, V>, writeValue: (value: V) => void): void {
  into.integer(map.size)
  for (const replica of [...map.keys()].sort()) {
    into.text(replica)
    writeValue(map.get(replica) as V)
  }
}

/** Decodes the output of {@link writeMap}. @throws {DecodeError} */
export function readMap<V>(from: ByteReader, readValue: () => V): Map<string, V> {
  const map = new Map<string, V>()
  let replica: string | undefined
  for (let left = from.count('replicas'); left > 0; left--) {
    replica = from.nextText('a replica', replica)
    map.set(replica, readValue())
  }
  return map
}

function writeNames(into: ByteWriter, names: readonly string[]): void {
  into.integer(names.length)
  for (const name of names) into.text(name)
}

function readNames(from: ByteReader): string[] {
  return Array.from({ length: from.count('replicas') }, () => from.text('a replica'))
}

function readReserve(from: ByteReader): EscrowReserve | undefined {
  const witnesses = readNames(from)
  if (witnesses.length === 0) return undefined
  if (witnesses.length > MAX_WITNESSES) from.fail(`a reserve has more than ${MAX_WITNESSES} witnesses`)
  const id = from.integer('an id')
  const deposited = from.integer('a deposit')
  const requested = from.integer('a limit')
  return { id, witnesses, deposited, requested, withdrawn: from.integer('a withdrawal', 0, deposited) }
}
