import { BoundedMap } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import { type AdmissionRules, emit, type SwimContext } from './context.ts'
import { suspicionTimeoutMs } from './formulas.ts'
import { NO_ROW, type Row } from './members.ts'
import { type Alive, type Ping, type StreamPing, SWIM_TAGS } from './messages.ts'

/**
 * How many members may be added without a ping. Beyond this limit, each new member must first answer a ping. A
 * successful audit frees up room again.
 */
const MAX_NEWCOMERS = 2048
/**
 * The settings of an audit, which pings `sample` unproven members to find out whether they exist. An audit starts once
 * the table has gained `newcomers` members.
 */
const AUDIT = { newcomers: 64, sample: 12, periods: 2, minSilent: 4, pausePeriods: 10 } as const
/**
 * The limit on unproven members that are dead or have left. An audit fails if the limit is exceeded. If the number of
 * live members is higher, that number is the limit instead.
 */
const MAX_GONE = 128
/**
 * The size of each budget for challenge pings, in pings per period. Each proven member has its own budget, which this
 * node spends on the members announced by that member. All unproven senders share one budget. A separate budget covers
 * pings to members that are already in the table.
 */
const CHALLENGES_PER_PERIOD = 256
/** The limit for two tables: unanswered challenges, and unproven senders. */
const MAX_PENDING = 4096
/** An unproven member is evicted after this many unanswered challenge pings. */
const ATTEMPTS = 5
/**
 * Challenge mode ends after this many quiet periods. A period is quiet if it has no unproven members and no flood of
 * alive messages.
 */
const QUIET_PERIODS = 30
/** In challenge mode, one probe in every `PROBE_SHARE` goes to an unproven member. */
const PROBE_SHARE = 3

type Attempts = { attempts: number; dueAt: number; isProbed: boolean }

/** The operations that {@link Admission} needs from the SWIM layer. */
export interface AdmissionOwner {
  nextSequence(): number
  /** Adds the member from an `alive` message. Called once that member has answered a challenge. */
  add(alive: Alive): void
  /** Declares a member dead, without gossiping it. */
  evict(row: Row): void
  stopGossip(node: string): void
}

/**
 * Defends against fake members. A member is "proven" once it has answered a ping at its address. This node audits
 * random samples of the unproven members by pinging them. If most of the sampled members do not answer, the node enters
 * challenge mode. In that mode, it ignores each unproven member until that member answers a ping. See README.md.
 */
export class Admission implements AdmissionRules {
  excluded = 0
  readonly #context: SwimContext
  readonly #owner: AdmissionOwner
  /** For each peer id, the name of the member that has answered a ping at that address. */
  readonly #proven: (string | undefined)[] = []
  #pending: BoundedMap<number, Alive | Pick<Alive, 'node' | 'peer'>> | undefined
  /** The live unproven members, oldest first. Undefined outside of challenge mode. */
  #unproven: Map<string, Attempts> | undefined
  #audit: { readonly nodes: readonly string[]; readonly endsAt: number; readonly newcomers: number } | undefined
  /**
   * Counts each sender's `alive` messages that needed a challenge ping in this protocol period. The count is used to
   * limit the pings that one sender can trigger.
   */
  #spent: Map<PeerId | undefined, number> | undefined
  /** The current time, counted in protocol periods. */
  #period = 0
  #nextAuditAt = 0
  #challengeModeUntil = 0
  #newcomers = 0
  #probes = 0
  #isAuditWanted = false
  /** The number of members that were announced in this period and have not answered a challenge. */
  #unanswered = 0

  constructor(context: SwimContext, owner: AdmissionOwner) {
    this.#context = context
    this.#owner = owner
  }

  isProven(row: Row): boolean {
    const { table, selfRow } = this.#context
    return row === selfRow || this.#proven[table.peer(row)] === table.node(row)
  }

  isExcluded(row: Row): boolean {
    return this.#unproven !== undefined && !this.isProven(row)
  }

  prove(node: string, peer: PeerId): boolean {
    const { table } = this.#context
    const holder = table.find(this.#proven[peer] ?? node)
    if (holder !== NO_ROW && table.node(holder) !== node && table.isLive(holder) && table.peer(holder) === peer)
      return false
    while (this.#proven.length < peer) this.#proven.push(undefined) // a gap would turn the array into a hash table
    this.#proven[peer] = node
    return true
  }

  admits(from: PeerId, alive: Alive): boolean {
    if (this.#proven[alive.peer] === alive.node) {
      if (this.#context.table.find(alive.node) !== NO_ROW) return true
      this.#proven[alive.peer] = undefined // the proof has expired with the member's row
    }
    if (this.#unproven === undefined && this.#newcomers++ < MAX_NEWCOMERS) return true
    this.#spent ??= new Map()
    const isMember = this.#proven[from] !== undefined
    const isOwn = !isMember && from === alive.peer && this.#spent.size < MAX_PENDING
    const sender = isMember || isOwn ? from : undefined
    const spent = this.#spent.get(sender) ?? 0
    this.#spent.set(sender, spent + 1)
    this.#unanswered++
    if (spent >= (isOwn ? 1 : CHALLENGES_PER_PERIOD))
      emit(this.#context, { type: 'input-rejected', code: 'ERR_UNPROVEN_MEMBERS' })
    else this.#challenge(alive, false)
    if (spent === 0 && from === alive.peer) this.#challenge(alive, true) // its datagrams may be blocked
    return false
  }

  /** Handles an ack of any kind. */
  onAck(sequence: number): void {
    const member = this.#pending?.get(sequence)
    this.#pending?.delete(sequence)
    if (member === undefined || !this.prove(member.node, member.peer) || !('tag' in member)) return
    this.#unanswered--
    this.#owner.add(member)
  }

  onProbeEnd(row: Row): void {
    this.#isAuditWanted ||= row !== NO_ROW && !this.isProven(row)
  }

  nextTarget(): Row | undefined {
    if (this.#unproven === undefined || this.#probes++ % PROBE_SHARE !== 0) return undefined
    for (const [node, state] of this.#unproven) {
      const row = this.#context.table.find(node)
      if (state.isProbed || row === NO_ROW || !this.#context.table.isAlive(row) || this.isProven(row)) continue
      state.isProbed = true
      return row
    }
    return undefined
  }

  /** Marks all members as unproven. Each member must answer a ping again before this node reports it to others. */
  forgetProofs(): void {
    this.#proven.length = 0
    this.#challengeUnproven(this.#enterChallengeMode())
  }

  /** Runs one protocol period. */
  onPeriod(): void {
    this.#period++
    const isDue = (this.#isAuditWanted && this.#period >= this.#nextAuditAt) || this.#newcomers >= AUDIT.newcomers
    if (this.#unproven === undefined && isDue) this.#advanceAudit()
    if (this.#unproven !== undefined) this.#challengeUnproven(this.#unproven)
    this.#spent = undefined
    this.#unanswered = 0
  }

  #advanceAudit(): void {
    const { table, random } = this.#context
    const isDoubtful = (row: Row): boolean => row !== NO_ROW && table.isLive(row) && !this.isProven(row)
    this.#audit ??= {
      nodes: table.sample(AUDIT.sample, random, isDoubtful).map((row) => table.node(row)),
      endsAt: this.#period + AUDIT.periods,
      newcomers: this.#newcomers,
    }
    const silent = this.#audit.nodes.map((node) => table.find(node)).filter(isDoubtful)
    const isFailing = silent.length >= AUDIT.minSilent && 2 * silent.length > this.#audit.nodes.length
    if (isFailing && this.#period < this.#audit.endsAt) {
      for (const row of silent) this.#challenge(table.view(row), false)
      return
    }
    const gone = [...table.rows()].filter((row) => !table.isLive(row) && !this.isProven(row)).length
    this.#newcomers -= this.#audit.newcomers
    this.#audit = undefined
    this.#isAuditWanted = false
    this.#nextAuditAt = this.#period + AUDIT.pausePeriods
    if (!isFailing && gone <= Math.max(MAX_GONE, table.live)) return
    this.#enterChallengeMode()
    emit(this.#context, { type: 'admission-restricted' })
  }

  #enterChallengeMode(): Map<string, Attempts> {
    const { table } = this.#context
    this.#challengeModeUntil = this.#period + QUIET_PERIODS
    for (const row of table.rows()) if (!this.isProven(row)) this.#owner.stopGossip(table.node(row))
    return (this.#unproven = new Map())
  }

  /**
   * Pings each unproven member whose next ping is due. Removes unproven members that are dead, have left, or have
   * missed every ping.
   */
  #challengeUnproven(before: Map<string, Attempts>): void {
    const { table, options, tolerancePeriods } = this.#context
    const rows = [...table.rows()].filter((row) => table.isLive(row) && !this.isProven(row))
    const timeout = suspicionTimeoutMs(options.suspicionMult, table.live - rows.length, options.suspicionMaxTimeoutMult)
    const unproven: typeof before = new Map()
    let budget = CHALLENGES_PER_PERIOD
    for (const row of rows.sort((a, b) => table.changedAt(a) - table.changedAt(b))) {
      const state = before.get(table.node(row)) ?? { attempts: 0, dueAt: 0, isProbed: false }
      const isDue = state.dueAt <= this.#period
      if (isDue && state.attempts === ATTEMPTS) this.#owner.evict(row)
      else unproven.set(table.node(row), state)
      if (!isDue || state.attempts === ATTEMPTS || budget-- <= 0) continue
      this.#challenge(table.view(row), ++state.attempts === 2 && options.streamPing)
      state.dueAt =
        this.#period +
        (state.attempts === ATTEMPTS ? AUDIT.periods : Math.max(timeout, tolerancePeriods) / (ATTEMPTS - 1))
    }
    table.removeWhere((row) => !this.isProven(row))
    if (rows.length > 0 || this.#unanswered >= AUDIT.newcomers) this.#challengeModeUntil = this.#period + QUIET_PERIODS
    this.excluded = unproven.size
    this.#unproven = this.#period < this.#challengeModeUntil ? unproven : undefined
    if (this.#unproven === undefined) this.#pending = undefined
  }

  /**
   * Pings a member to check that it exists. Only that member sees the sequence number, so others cannot forge the ack.
   */
  #challenge(member: Alive | Pick<Alive, 'node' | 'peer'>, isStream: boolean): void {
    const { env, transports, node: sourceNode } = this.#context
    const fields = { sequence: this.#owner.nextSequence(), node: member.node, source: env.self, sourceNode }
    const ping: Ping | StreamPing = isStream
      ? { ...fields, tag: SWIM_TAGS.streamPing, expectsReply: true }
      : { ...fields, tag: SWIM_TAGS.ping }
    this.#pending ??= new BoundedMap(MAX_PENDING)
    this.#pending.set(fields.sequence, member)
    env.send(member.peer, ping, isStream ? 'stream' : transports.channelTo(member.peer))
  }
}
