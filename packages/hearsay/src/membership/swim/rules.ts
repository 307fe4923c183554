import { BoundedMap, sameBytes } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import { invariant } from '../../core/invariant.ts'
import type { Message } from '../../core/message.ts'
import type { Lane } from '../../core/ports.ts'
import { adjustHealth, aliveSelf, type SwimContext, TIMER, emit } from './context.ts'
import type { SuspicionEvent } from './detection-events.ts'
import { expectedConfirmations, suspicionTimeoutMs } from './formulas.ts'
import { MAX_INCARNATION_STEP } from './limits.ts'
import { NO_ROW, type Row } from './members.ts'
import { type Alive, type Dead, type MemberRecord, type Suspect, SWIM_TAGS } from './messages.ts'
import type { SuspectNotifier } from './suspect-notifier.ts'
import { Suspicion } from './suspicion.ts'
import { areInvalidVersions } from './versions.ts'

/** The destination for broadcast messages. It keeps only the newest queued message for each name. */
export interface BroadcastSink {
  broadcast(message: Message, lane: Lane, name?: string, onSent?: () => void): void
  cancel(name: string): void
}

/**
 * Applies SWIM's state changes to the member table (section 4.2, as in memberlist). An `alive` message takes effect
 * only if its incarnation is higher than the one in the table. For a `suspect` or `dead` message, an equal incarnation
 * is enough. Only a member itself may raise its incarnation.
 */
export class StateRules {
  readonly #context: SwimContext
  readonly #gossip: BroadcastSink
  readonly #notifier: SuspectNotifier
  readonly #onSuspicion: (row: Row) => void
  readonly #onWitness: (row: Row) => void
  readonly #onClaim: (row: Row) => void
  /** For each member name, the last address that tried and failed to claim that name. */
  #claimants: BoundedMap<string, { readonly peer: PeerId; readonly notifiedAt: number }> | undefined

  /**
   * @param onSuspicion - Called when a suspicion starts or another member confirms it.
   * @param onWitness - Called when another member reports a refused connection to the suspect.
   * @param onClaim - Called when another address claims the name of a live member.
   */
  constructor(
    context: SwimContext,
    gossip: BroadcastSink,
    notifier: SuspectNotifier,
    onSuspicion: (row: Row) => void,
    onWitness: (row: Row) => void = () => {},
    onClaim: (row: Row) => void = () => {},
  ) {
    this.#context = context
    this.#gossip = gossip
    this.#notifier = notifier
    this.#onSuspicion = onSuspicion
    this.#onWitness = onWitness
    this.#onClaim = onClaim
  }

  /** Broadcasts an `alive` message for this node. Called at startup and when the node's metadata changes. */
  announceSelf(meta: Uint8Array): void {
    const { table, env, node, versions, random, selfRow, leaving } = this.#context
    if (leaving) return // it would cancel the leave
    const row = selfRow === NO_ROW ? table.add(node, env.self, random) : selfRow
    const isUpdate = selfRow !== NO_ROW && !sameBytes(table.meta(row), meta)
    this.#context.selfRow = row
    table.setIncarnation(row, table.incarnation(row) + 1)
    table.setMeta(row, meta)
    table.setVersions(row, versions)
    if (!table.isAlive(row)) table.setState(row, 'alive', env.now())
    this.#broadcastSelf()
    if (isUpdate) emit(this.#context, { type: 'member-updated', member: table.view(row) })
  }

  /**
   * Returns `true` if applying the record is certain to change nothing. In a stable cluster, most records are
   * redundant.
   */
  isRedundant({ node, peer, incarnation, state }: MemberRecord): boolean {
    const { table, selfRow } = this.#context
    const row = table.find(node)
    if (state !== 'alive' || row === NO_ROW || row === selfRow) return false
    return incarnation <= table.incarnation(row) && table.peer(row) === peer && table.state(row) !== 'dead'
  }

  /**
   * Applies an alive message to the member table.
   * @param from - The sender of the message. Omit it to skip admission control.
   */
  onAlive(alive: Alive, from?: PeerId): void {
    const { table, node } = this.#context
    const isSelf = alive.node === node
    if (isSelf && this.#context.leaving) return
    if (alive.node === '' || areInvalidVersions(alive.versions)) return // any node would ack a ping for an empty name
    const known = table.find(alive.node)
    if (known === NO_ROW) {
      const former = this.#context.formerIncarnation?.(alive) ?? 0
      const isOutdated = former > alive.incarnation && former - alive.incarnation <= MAX_INCARNATION_STEP
      if (isOutdated) this.#notifier.notifyRemoved(alive, former)
      else if (table.isFull) emit(this.#context, { type: 'input-rejected', code: 'ERR_TABLE_FULL' })
      else if (alive.incarnation > 0 && this.#admits(alive, from))
        this.#accept(table.add(alive.node, alive.peer, this.#context.random), alive)
      return
    }
    const moved = table.peer(known) !== alive.peer
    if (moved && !this.#canReclaimName(known)) {
      if (!isSelf) this.#onRejectedClaim(known, alive)
      emit(this.#context, { type: 'name-conflict', member: table.view(known), claimant: alive.peer })
      return
    }
    // gossip about the previous holder's departure would otherwise remove the new one too
    if (moved && !isSelf && alive.incarnation <= table.incarnation(known))
      this.#notifier.notifyClaimant(known, alive.peer)
    if (isSelf) this.#onAliveSelf(alive)
    else if (alive.incarnation > table.incarnation(known) || moved) {
      if (table.isLive(known) || this.#admits(alive, from)) this.#accept(known, alive)
    } else if (table.state(known) === 'dead')
      this.#notifier.onActive(known) // it may be back, and unaware of its death
    // its successor has joined through members that no longer have the row, so they did not make it refute
    else if (table.state(known) === 'left' && !sameBytes(table.meta(known), alive.meta))
      this.#notifier.notifyClaimant(known, alive.peer)
  }

  /** Adds an unknown member without gossiping it. */
  introduce(alive: Alive): void {
    const { table, random, admission } = this.#context
    admission?.prove(alive.node, alive.peer)
    if (table.find(alive.node) === NO_ROW) this.#accept(table.add(alive.node, alive.peer, random), alive, false)
  }

  /**
   * Starts suspecting a member, and notifies that member.
   * @param silentSince - When the unanswered indirect probes began. The pause tolerance counts from that time.
   */
  accuse(suspect: Suspect, silentSince?: number): void {
    const { table, toleranceMs } = this.#context
    const row = table.find(suspect.node)
    if (table.isLiveUpTo(row, suspect.incarnation)) this.#notifier.notify(row, suspect)
    this.onSuspect(suspect, row)
    const suspicion = table.isLiveUpTo(row, suspect.incarnation) ? table.suspicion(row) : undefined
    if (silentSince === undefined || suspicion === undefined || !Number.isFinite(suspicion.pollAt)) return
    // the first accuser polls first, and in gossip the next confirmation can replace this one
    const accuser = table.find(suspicion.accuser)
    if (table.isLive(accuser)) this.#notifier.notify(accuser, suspect)
    suspicion.pollAt = Math.min(suspicion.pollAt, silentSince + toleranceMs)
    this.#arm(row, suspicion)
  }

  onSuspect(suspect: Suspect, row: Row = this.#context.table.find(suspect.node)): void {
    const { table, env, selfRow } = this.#context
    if (!table.isLiveUpTo(row, suspect.incarnation)) return
    const isKnown = !table.isAlive(row) && suspect.incarnation === table.incarnation(row)
    if (isKnown) return this.#onRepeatedSuspicion(row, suspect)
    if (row === selfRow) return this.#refute(suspect.incarnation, suspect.from)
    this.#endSuspicion(row) // any existing suspicion has a lower incarnation and was refuted
    this.#gossip.broadcast(suspect, 0, suspect.node)
    table.setIncarnation(row, suspect.incarnation)
    table.setState(row, 'suspect', env.now())
    this.#context.counters.suspicions++
    this.#context.onDetection?.(suspicionEvent('suspected', suspect))
    this.#startSuspicion(row, suspect)
    emit(this.#context, { type: 'member-suspected', member: table.view(row), from: suspect.from })
  }

  /**
   * Handles a `dead` message from the network. It may come from the other side of a partition that has just healed. So
   * in a cluster of hearsay nodes, it takes effect only once this node's own suspicion has lasted long enough for the
   * member to refute it. A leave, and this node's own verdict on a revoked member, take effect at once.
   * @param checkExit - Called if this node has no evidence of its own. It should try to connect to the member.
   */
  onVerdict(dead: Dead, row: Row, checkExit: () => void): void {
    const { table, env, options, node, selfRow, toleranceMs } = this.#context
    const mustWait = toleranceMs > 0 && dead.from !== dead.node && dead.from !== node && row !== selfRow
    if (!mustWait || !table.isLiveUpTo(row, dead.incarnation)) return this.onDead(dead, row)
    const suspect: Suspect = { tag: SWIM_TAGS.suspect, incarnation: dead.incarnation, node: dead.node, from: dead.from }
    if (table.isAlive(row) || table.incarnation(row) < dead.incarnation) this.onSuspect(suspect, row)
    const suspicion = table.suspicion(row)
    if (suspicion === undefined) return this.onDead(dead, row)
    if (suspicion.verdict !== undefined) return
    const elapsedMs = suspicion.elapsedMs(env.now())
    const isUnexpected = !suspicion.hasWitness && elapsedMs < toleranceMs / 2
    // An expected verdict ends a suspicion that began with a failed probe, which took at least one probe timeout.
    const silenceMs = isUnexpected ? toleranceMs : toleranceMs - options.probeTimeoutMs
    const waitMs = Math.max(options.probeTimeoutMs, suspicion.hasWitness ? 0 : silenceMs)
    if (elapsedMs >= waitMs) return this.onDead(dead, row)
    suspicion.verdict = dead
    suspicion.capTimeout(waitMs)
    this.#arm(row, suspicion)
    this.#notifier.notify(row, suspect)
    if (isUnexpected && options.refusalEvidence) checkExit()
  }

  onDead(dead: Dead, row: Row = this.#context.table.find(dead.node), isGossiped = true): void {
    const { table, env, selfRow, leaving } = this.#context
    if (!table.isLiveUpTo(row, dead.incarnation)) return
    this.#endSuspicion(row)
    if (row === selfRow && !leaving) return this.#refute(dead.incarnation, dead.from)
    if (dead.from !== dead.node) this.#context.onDetection?.({ type: 'verdict', node: dead.node, from: dead.from })
    if (isGossiped) this.#gossip.broadcast(dead, 0, dead.node)
    else this.#gossip.cancel(dead.node)
    table.setIncarnation(row, dead.incarnation)
    table.setState(row, dead.from === dead.node ? 'left' : 'dead', env.now())
    if (this.#claimants?.has(dead.node)) env.setTimer(this.#context.options.deadNodeReclaimMs + 1, TIMER.reclaim, row)
    emit(this.#context, { type: 'member-gone', member: table.view(row) })
  }

  /**
   * Notifies a node whose claim to a member name was rejected. The name is now free, so the node can claim it again.
   */
  onReclaimTimer(row: Row): void {
    const { table } = this.#context
    const claimant = this.#claimants?.get(table.node(row))?.peer
    this.#claimants?.delete(table.node(row))
    if (claimant === undefined) return
    if (this.#canReclaimName(row)) this.#notifier.notifyClaimant(row, claimant)
    emit(this.#context, { type: 'address-released', peer: claimant })
  }

  /**
   * Broadcasts this node's graceful leave.
   * @param onSent - Called when the broadcast has reached its transmit limit, or no member is left to receive it.
   */
  leave(onSent: () => void): void {
    const { table, env, node, selfRow } = this.#context
    this.#context.leaving = true
    if (!table.isLive(selfRow)) return
    const incarnation = table.incarnation(selfRow)
    this.#gossip.broadcast({ tag: SWIM_TAGS.dead, incarnation, node, from: node } as Dead, 0, node, onSent)
    table.setState(selfRow, 'left', env.now())
  }

  /**
   * Sends a suspect its last warning, or declares the suspect dead once its time is up. In a cluster of hearsay nodes,
   * this node may delay the declaration to ask observers whether the suspect has refuted the suspicion. This node stops
   * asking once the suspicion has reached its maximum timeout.
   * @param poll - Asks the observers, and returns whether there are any.
   */
  onSuspicionTimer(row: Row, poll: (suspicion: Suspicion) => boolean): void {
    const { table, env, options, hasObservers, awareness, lastAckAt, areRecordsSigned } = this.#context
    const suspicion = table.suspicion(row)
    invariant(suspicion !== undefined && table.state(row) === 'suspect', 'a suspicion and its timer end together')
    if (!this.#notifier.sendFinalNotice(row, suspicion)) {
      if (suspicion.verdict !== undefined) return this.onDead(suspicion.verdict, row)
      if (this.#context.isolation?.delaysVerdict(row) === true) {
        suspicion.extend(env.now(), options.probeTimeoutMs)
        this.#notifier.onActive(row) // so that it can refute as soon as the network is back
        return this.#arm(row, suspicion)
      }
      // A node whose probes fail although acks still arrive is behind with its messages, unless members lie to it.
      const isBehind =
        awareness.score > 0 && env.now() - lastAckAt < suspicion.elapsedMs(env.now()) && !areRecordsSigned
      const graceMs = suspicion.graceMs(env.now(), isBehind ? BACKLOG_TIMEOUTS : 1)
      if (!hasObservers || graceMs <= 0 || !poll(suspicion)) return void this.declareDead(row)
      suspicion.extend(env.now(), Math.min(graceMs, awareness.scale(POLL_RETRY_PERIODS * options.probeIntervalMs)))
    }
    this.#arm(row, suspicion)
  }

  /** Declares a suspect dead, gossips the dead message, and returns that message. */
  declareDead(row: Row): Dead {
    const { table, node } = this.#context
    invariant(table.state(row) === 'suspect', 'a member is suspected before a vote or a timeout declares it dead')
    const verdict: Dead = {
      tag: SWIM_TAGS.dead,
      incarnation: table.incarnation(row),
      node: table.node(row),
      from: node,
    }
    this.onDead(verdict)
    return verdict
  }

  #admits(alive: Alive, from: PeerId | undefined): boolean {
    return from === undefined || (this.#context.admission?.admits(from, alive) ?? true)
  }

  /**
   * Returns whether accusations made by this member count as evidence. Admission control ignores accusations from
   * unknown or excluded members.
   */
  #isVoter(node: string): boolean {
    const { table, admission } = this.#context
    if (admission === undefined) return true
    const row = table.find(node)
    return row !== NO_ROW && !admission.isExcluded(row)
  }

  /** Handles a rejected claim to a member name. Remembers the claimant, and notifies the name's current holder. */
  #onRejectedClaim(row: Row, claim: Alive): void {
    this.#claimants ??= new BoundedMap(MAX_CLAIMANTS)
    const { env, options, table } = this.#context
    const { peer, notifiedAt = Number.NEGATIVE_INFINITY } = this.#claimants.get(claim.node) ?? {}
    if (peer === claim.peer) return
    // two nodes that each take the other for the holder would otherwise pass two claims back and forth for ever
    const mustNotify = table.isLive(row) && env.now() - notifiedAt >= options.probeIntervalMs
    const evicted = this.#claimants.set(claim.node, {
      peer: claim.peer,
      notifiedAt: mustNotify ? env.now() : notifiedAt,
    })
    const released = peer ?? evicted?.peer
    emit(this.#context, { type: 'address-retained', peer: claim.peer })
    if (released !== undefined) emit(this.#context, { type: 'address-released', peer: released })
    if (!mustNotify) return
    this.#notifier.notify(row, claim)
    this.#onClaim(row)
  }

  /**
   * Returns whether a node at another address can take over a member's name. The member must have left, or have been
   * dead long enough.
   */
  #canReclaimName(row: Row): boolean {
    const { table, env, options } = this.#context
    if (table.state(row) === 'left') return true
    const reclaim = options.deadNodeReclaimMs
    return table.state(row) === 'dead' && reclaim > 0 && env.now() - table.changedAt(row) > reclaim
  }

  #accept(row: Row, alive: Alive, isGossiped = true): void {
    const { table, env } = this.#context
    const before = table.state(row)
    const isNewer = alive.incarnation > table.incarnation(row) && alive.peer === table.peer(row)
    invariant(isNewer || !table.isLive(row), 'a live member keeps its address, and its incarnation only rises')
    invariant(row !== this.#context.selfRow, 'no message replaces the record of this node')
    this.#context.transports.clearStreamFailure(alive.peer)
    const sameMeta = sameBytes(table.meta(row), alive.meta)
    this.#endSuspicion(row)
    table.setIncarnation(row, alive.incarnation)
    table.setMeta(row, alive.meta)
    table.setPeer(row, alive.peer)
    if (alive.versions.length >= 6) table.setVersions(row, alive.versions)
    if (before !== 'alive') table.setState(row, 'alive', env.now())
    if (isGossiped) this.#gossip.broadcast(alive, 0, alive.node)
    if (before === 'dead' || before === 'left') emit(this.#context, { type: 'member-joined', member: table.view(row) })
    else {
      if (before === 'suspect') emit(this.#context, { type: 'member-refuted', member: table.view(row) })
      if (!sameMeta) emit(this.#context, { type: 'member-updated', member: table.view(row) })
    }
  }

  #onAliveSelf(alive: Alive): void {
    const { table, selfRow } = this.#context
    const own = table.incarnation(selfRow)
    if (alive.incarnation < own) return
    const same = sameBytes(alive.meta, table.meta(selfRow)) && sameNumbers(alive.versions, table.versions(selfRow))
    if (alive.incarnation === own && same) return
    this.#refute(alive.incarnation)
  }

  /**
   * Refutes an accusation by raising this node's incarnation above `accused` and broadcasting an alive message.
   * @param from - The accuser, or `undefined` for a stale alive message from a previous instance.
   */
  #refute(accused: number, from?: string): void {
    const { table, selfRow, counters } = this.#context
    if (from !== undefined) this.#context.onDetection?.({ type: 'accused', from })
    table.setIncarnation(selfRow, Math.max(table.incarnation(selfRow), accused) + 1)
    counters.refutations++
    adjustHealth(this.#context, 1)
    this.#broadcastSelf()
    emit(this.#context, { type: 'self-refuted', incarnation: table.incarnation(selfRow) })
  }

  #broadcastSelf(): void {
    this.#gossip.broadcast(aliveSelf(this.#context), 0, this.#context.node)
  }

  #startSuspicion(row: Row, suspect: Suspect): void {
    const { table, env, options, size, toleranceMs, hasObservers, areRecordsSigned } = this.#context
    invariant(table.suspicion(row) === undefined, 'a member has one suspicion at a time')
    const timeoutMs = suspicionTimeoutMs(options.suspicionMult, size, options.probeIntervalMs)
    // the timeout only backs up the observers, so it must not expire before they have answered
    const minMs = hasObservers
      ? Math.max(timeoutMs, toleranceMs + 2 * options.probeTimeoutMs)
      : toleranceMs || timeoutMs
    const maxMs = Math.max(minMs, timeoutMs * options.suspicionMaxTimeoutMult)
    const k = options.dynamicSuspicion ? expectedConfirmations(options.suspicionMult, size) : 0
    const suspicion = new Suspicion(suspect.from, env.now(), k, minMs, maxMs)
    // the accusers poll sooner, and their verdict spares the others the poll, except in strict mode
    if (hasObservers) suspicion.pollAt = env.now() + toleranceMs + (areRecordsSigned ? 0 : options.probeTimeoutMs)
    this.#arm(row, suspicion)
    table.setSuspicion(row, suspicion)
    if (this.#isVoter(suspect.from)) this.#addWitness(row, suspicion, suspect)
    this.#onSuspicion(row)
  }

  /** Records a report of a refused connection. Returns whether the reporter is new. */
  #addWitness(row: Row, suspicion: Suspicion, { from, refused = false }: Suspect): boolean {
    const { live, env, options, node } = this.#context
    if (!refused || !options.refusalEvidence || !suspicion.addWitness(from)) return false
    if (from !== node) this.#onWitness(row)
    if (suspicion.isWitnessed(node, live - 2)) {
      const dueMs = options.probeTimeoutMs * FINAL_CHECK_FRACTION - suspicion.elapsedMs(env.now())
      env.clearTimer(suspicion.checkTimer)
      suspicion.checkTimer = env.setTimer(Math.max(0, dueMs), TIMER.finalCheck, row)
    }
    return true
  }

  /**
   * Handles proof that the suspect's process has exited. Caps the total duration of the suspicion at one probe timeout.
   */
  confirmExit(row: Row): void {
    const { table, options } = this.#context
    const suspicion = table.suspicion(row)
    if (suspicion === undefined) return
    suspicion.capTimeout(options.probeTimeoutMs)
    this.#arm(row, suspicion)
  }

  /** Handles a suspect message about a member that is already suspected. */
  #onRepeatedSuspicion(row: Row, suspect: Suspect): void {
    const { table } = this.#context
    this.#context.onDetection?.(suspicionEvent('seconded', suspect))
    const running = table.isSettled(row) ? undefined : table.suspicion(row)
    if (running === undefined || !this.#isVoter(suspect.from)) return
    const isWitness = this.#addWitness(row, running, suspect)
    if (running.confirm(suspect.from)) this.#onConfirmed(row, running, suspect)
    else if (isWitness) this.#gossip.broadcast(suspect, 0, suspect.node)
    if (running.isSettled) table.settle(row)
  }

  #onConfirmed(row: Row, suspicion: Suspicion, suspect: Suspect): void {
    this.#gossip.broadcast(suspect, 0, suspect.node)
    this.#arm(row, suspicion)
    this.#onSuspicion(row)
  }

  /** Sets the timers for a suspicion's next steps. */
  #arm(row: Row, suspicion: Suspicion): void {
    const { env } = this.#context
    env.clearTimer(suspicion.timer)
    suspicion.timer = env.setTimer(this.#notifier.nextStepMs(suspicion), TIMER.suspicion, row)
    if (suspicion.missing > 0 || !Number.isFinite(suspicion.pollAt)) return
    env.clearTimer(suspicion.pollTimer)
    suspicion.pollTimer = env.setTimer(Math.max(0, suspicion.pollAt - env.now()), TIMER.poll, row)
  }

  #endSuspicion(row: Row): void {
    const { table, env } = this.#context
    const suspicion = table.suspicion(row)
    if (suspicion === undefined) return
    env.clearTimer(suspicion.timer)
    env.clearTimer(suspicion.pollTimer)
    env.clearTimer(suspicion.checkTimer) // a later suspicion must gather its own evidence
    table.setSuspicion(row, undefined)
  }
}

/** The maximum number of rejected name claims that are remembered. */
const MAX_CLAIMANTS = 1024

/** The number of probe intervals between polls of the observers, once a suspicion has timed out. */
const POLL_RETRY_PERIODS = 4
/**
 * An overloaded node waits longer for the observers' votes on a suspect: up to this multiple of the maximum suspicion
 * timeout.
 */
const BACKLOG_TIMEOUTS = 3

/**
 * If a suspect refuses connections, this node makes one last attempt to connect. The attempt comes this fraction of the
 * probe timeout after the suspicion started.
 */
const FINAL_CHECK_FRACTION = 0.8

function suspicionEvent(type: SuspicionEvent['type'], { node, from, refused = false }: Suspect): SuspicionEvent {
  return { type, node, from, refused }
}

function sameNumbers(a: readonly number[], b: readonly number[]): boolean {
  return a.length === b.length && a.every((value, i) => value === b[i])
}
