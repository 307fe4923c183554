import { BoundedMap, isVisitor, randomFloat } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import type { UndeliverableEvent } from '../../core/event.ts'
import { invariant } from '../../core/invariant.ts'
import { PACKET, packet } from '../../core/message.ts'
import type { TransportKind } from '../../core/ports.ts'
import { adjustHealth, type SwimContext, TIMER, emit } from './context.ts'
import type { ProbeFailedEvent } from './detection-events.ts'
import type { Gossiper } from './gossiper.ts'
import { IndirectProber } from './indirect-prober.ts'
import { NO_ROW, type Row } from './members.ts'
import {
  type Ack,
  type IndirectPing,
  type Nack,
  type Ping,
  type StreamAck,
  type StreamPing,
  type Suspect,
  SWIM_TAGS,
} from './messages.ts'
import { ProbeTimeouts } from './probe-timeouts.ts'
import { type PingTarget, Probe } from './probe.ts'
import { CHECKSUM_VERSION, NACK_VERSION, STREAM_PING_VERSION } from './versions.ts'

/**
 * SWIM's failure detector, including Lifeguard's extensions. In each period, it pings one member and falls back to
 * indirect probes. If no ack arrives, it suspects the member. See sections 3.1 and 4.3 (round-robin order) of the SWIM
 * paper.
 */
export class Prober {
  /** The number of probes that have failed since the last successful one. `Swim` can also reset this counter. */
  failuresInARow = 0
  /**
   * Generates unpredictable sequence numbers. Without this function, the numbers come from a counter, and any member
   * could guess one to forge an ack.
   */
  randomSequence: (() => number) | undefined
  readonly #context: SwimContext
  readonly #gossip: Gossiper
  readonly #suspect: (suspect: Suspect, silentSince?: number) => void
  readonly #removeDead: () => void
  readonly #relays: IndirectProber
  /** The per-member probe timeouts. Undefined unless `adaptiveTimeouts` is set. */
  readonly #timeouts: ProbeTimeouts | undefined
  /** The suspects to probe ahead of the normal probe order, so that the suspicions are confirmed sooner. */
  #preferred: Set<string> | undefined
  #sequence = 0
  /** Set when a probe starts, and cleared when the target directly acks the datagram ping. */
  #isPingMissed = false
  readonly #latest = new Probe()
  /** The target of the latest probe. Set only if the target answered over a connection but not by datagram. */
  #unanswered: PingTarget | undefined
  /** The unanswered pings that test one transport to a member, by sequence number. */
  #rechecks: Map<number, PingTarget & { readonly transport: TransportKind }> | undefined
  /** The ack callbacks of recent {@link ping} calls, by sequence number. */
  #extraPings: BoundedMap<number, () => void> | undefined
  #exitPings: BoundedMap<number, () => void> | undefined
  #ackPayload: (() => Uint8Array) | undefined

  constructor(
    context: SwimContext,
    gossip: Gossiper,
    suspect: (suspect: Suspect, silentSince?: number) => void,
    removeDead: () => void,
  ) {
    this.#context = context
    this.#gossip = gossip
    this.#suspect = suspect
    this.#removeDead = removeDead
    this.#timeouts = context.options.adaptiveTimeouts ? new ProbeTimeouts(context.options) : undefined
    this.#relays = new IndirectProber(context, gossip, this.#timeouts)
  }

  /** Starts probing at a random phase, so that members do not probe in lockstep. */
  start(): void {
    const { env, options, random } = this.#context
    env.setTimer(randomFloat(random) * options.probeIntervalMs, TIMER.probeTick, 0)
  }

  onTimer(kind: number, key: number): void {
    if (kind === TIMER.probeTick) this.#onTick()
    else if (kind === TIMER.probeTimeout) this.#probeIndirectly(key)
    else if (kind === TIMER.probeEnd) this.#end(key)
    else if (kind === TIMER.probeLate) this.#onLate(key)
    else if (kind === TIMER.recheck) this.#endRecheck(key)
    else if (kind === TIMER.relayNack) this.#relays.sendNack(key)
    else if (kind === TIMER.relayTimeout) this.#relays.end(key)
  }

  provideAckPayload(provider: () => Uint8Array): void {
    this.#ackPayload = provider
  }

  /**
   * Decides at random whether to probe a suspect next. The more confirmations the suspicion still needs, the more
   * likely the probe is.
   */
  onSuspicion(row: Row): void {
    const { table, options, random, live } = this.#context
    const missing = table.suspicion(row)?.missing ?? 0
    if (!options.probeSuspectsFirst || missing <= 0 || this.#probe?.node === table.node(row)) return
    const others = Math.max(1, live - 2) // excluding this node and the suspect
    if (randomFloat(random) >= (2 * missing) / others) return
    this.#preferred ??= new Set()
    this.#preferred.add(table.node(row))
  }

  /**
   * Sends a ping that is not a probe: it carries no gossip, and a missing ack has no effect.
   * @param node - The receiver's name, or an empty string for any node.
   */
  ping(peer: PeerId, node: string, onAck: () => void, paddedBytes?: number): void {
    const { env, node: sourceNode } = this.#context
    const ping: Ping = { tag: SWIM_TAGS.ping, sequence: this.nextSequence(), node, source: env.self, sourceNode }
    this.#extraPings ??= new BoundedMap(MAX_EXTRA_PINGS)
    this.#extraPings.set(ping.sequence, onAck)
    env.send(peer, paddedBytes === undefined ? ping : ({ ...ping, paddedBytes } as Ping), 'datagram')
  }

  /** Like {@link ping}, for a member that seems to have exited. Other pings cannot displace its callback. */
  pingExited(peer: PeerId, onAck: () => void): void {
    const { env, node: sourceNode } = this.#context
    const ping: Ping = { tag: SWIM_TAGS.ping, sequence: this.nextSequence(), node: '', source: env.self, sourceNode }
    ;(this.#exitPings ??= new BoundedMap(MAX_EXIT_PINGS)).set(ping.sequence, onAck)
    env.send(peer, ping, 'datagram')
  }

  onPing(from: PeerId, ping: Ping): void {
    if (!this.#isAddressedToSelf(ping.node)) return
    const ack: Ack = { tag: SWIM_TAGS.ack, sequence: ping.sequence, payload: this.#ackPayload?.() ?? NO_PAYLOAD }
    // A ping without a name may come from another cluster, which must not receive this one's gossip.
    if (ping.node === '') this.#context.env.send(ping.source ?? from, ack, 'datagram')
    else this.#gossip.sendWithPiggyback(ping.source ?? from, ping.sourceNode, ack, 'datagram') // the transport being probed
  }

  onStreamPing(from: PeerId, ping: StreamPing): void {
    if (!this.#isAddressedToSelf(ping.node)) return
    const ack: StreamAck = { tag: SWIM_TAGS.streamAck, sequence: ping.sequence }
    this.#context.env.send(from, ack, 'stream')
  }

  onIndirectPing(from: PeerId, request: IndirectPing): void {
    this.#relays.begin(from, request, this.nextSequence())
  }

  onAck(from: PeerId, ack: Ack): void {
    if (this.#timeouts !== undefined) this.#measure(this.#timeouts, from, ack)
    const probe = this.#probe
    if (probe !== undefined && (ack.sequence === probe.sequence || ack.sequence === probe.connectionSequence)) {
      this.#onProbeAck(from, probe, ack)
      return
    }
    if (this.#unanswered?.sequence === ack.sequence) {
      this.#isPingMissed = false
      this.#observe(this.#targetOf(this.#unanswered), 'datagram', true)
      this.#unanswered = undefined
      return
    }
    this.#relays.onAck(ack)
    const onAck = this.#extraPings?.get(ack.sequence) ?? this.#exitPings?.get(ack.sequence)
    this.#exitPings?.delete(ack.sequence)
    this.#extraPings?.delete(ack.sequence)
    onAck?.()
  }

  /**
   * Records the round-trip time of a direct ack. Late acks count too, so that a timeout that is too short can grow
   * again.
   */
  #measure(timeouts: ProbeTimeouts, from: PeerId, ack: Ack): void {
    const { table, env } = this.#context
    const probe = this.#latest
    if (ack.sequence !== probe.sequence || probe.isMeasured || probe.row === NO_ROW) return
    const target = this.#targetOf(probe)
    if (!table.isLive(target) || table.peer(target) !== from) return
    probe.isMeasured = true
    timeouts.record(probe.node, env.now() - probe.startedAt)
  }

  #onProbeAck(from: PeerId, probe: Probe, ack: Ack): void {
    const { table } = this.#context
    const target = this.#targetOf(probe)
    const isDirect = probe.phase === 'direct' || (table.isLive(target) && table.peer(target) === from)
    if (isDirect || ack.sequence === probe.connectionSequence) this.#prove(target)
    if (ack.sequence === probe.connectionSequence)
      this.#unanswered = { sequence: probe.sequence, row: probe.row, node: probe.node }
    else if (!isDirect) this.#missDatagram(target)
    else {
      this.#observe(target, 'datagram', true)
      this.#isPingMissed = false
      this.#emitProbed(probe, target, ack)
    }
    this.#succeed(probe)
  }

  onNack(nack: Nack): void {
    const probe = this.#probe
    const { env, options } = this.#context
    if (probe?.sequence !== nack.sequence || probe.nacks >= probe.expectedNacks) return // unsolicited
    probe.nacks++
    if (!options.earlyIndirectProbes || probe.nacks < probe.expectedNacks) return
    if (env.now() - probe.startedAt >= probe.minDurationMs) this.#end(probe.sequence) // no ack can arrive from a helper
  }

  onStreamAck(ack: StreamAck): void {
    const recheck = this.#rechecks?.get(ack.sequence)
    if (recheck?.transport === 'stream') {
      this.#rechecks?.delete(ack.sequence)
      this.#observe(this.#targetOf(recheck), 'stream', true)
    }
    if (this.#probe?.sequence !== ack.sequence) return
    this.#probe.stream = 'answered'
    this.#prove(this.#targetOf(this.#probe))
    this.#observe(this.#targetOf(this.#probe), 'stream', true)
  }

  /**
   * Ends the current probe sooner if the target refused the TCP ping. A refusal means that the target's process has
   * probably exited.
   */
  onUndeliverable({ to, message, refused, connectionsUnsupported }: UndeliverableEvent): void {
    const probe = this.#probe
    const { env, options, transports } = this.#context
    if (connectionsUnsupported === true && (message.tag === SWIM_TAGS.ping || message.tag === PACKET))
      transports.onConnectionUnsupported(to)
    const { tag, sequence } = message as StreamPing
    if (!refused || !options.refusalEvidence || tag !== SWIM_TAGS.streamPing || probe?.sequence !== sequence) return
    if (probe.stream !== 'answered') probe.stream = 'refused'
    this.#probeIndirectly(sequence)
    env.clearTimer(probe.timer)
    probe.timer = env.setTimer(options.probeTimeoutMs * REFUSAL_GRACE, TIMER.probeEnd, probe.sequence)
  }

  /** The probe in progress. */
  get #probe(): Probe | undefined {
    return this.#latest.phase === 'ended' ? undefined : this.#latest
  }

  #onTick(): void {
    const { env, options, leaving } = this.#context
    const probe = this.#probe
    const now = env.now()
    if (probe !== undefined && now > probe.startedAt + probe.durationMs - options.probeIntervalMs / 2)
      this.#end(probe.sequence)
    const periodMs = this.#context.schedule?.beginPeriod() ?? options.probeIntervalMs
    if (this.#probe === undefined && !leaving) {
      const row = this.#nextTarget()
      if (row !== undefined) this.#start(row, now)
    }
    env.setTimer(periodMs, TIMER.probeTick, 0)
  }

  #start(row: Row, now: number): void {
    const { env, options, awareness, table, node, transports } = this.#context
    invariant(table.isLive(row) && row !== this.#context.selfRow, 'only other live members are probed')
    if (this.#unanswered !== undefined) this.#missDatagram(this.#targetOf(this.#unanswered))
    this.#unanswered = undefined
    const probe = this.#latest
    const peer = table.peer(row)
    const sequence = this.nextSequence()
    probe.begin(sequence, row, table.node(row), table.incarnation(row), now, awareness.scale(options.probeIntervalMs))
    if (transports.channelTo(peer) === 'connection') probe.connectionSequence = this.nextSequence()
    this.#setDeadlines(probe)
    this.#context.counters.probes++
    if (this.#isPingMissed) this.#context.counters.missedPings++
    this.#isPingMissed = true
    const ping: Ping = { tag: SWIM_TAGS.ping, sequence, node: probe.node, source: env.self, sourceNode: node }
    if (options.buddySystem && table.state(row) === 'suspect') this.#pingSuspect(row, ping)
    else this.#gossip.sendWithPiggyback(peer, ping.node, ping, 'datagram')
    if (probe.connectionSequence !== undefined)
      this.#pingOverConnection({ ...ping, sequence: probe.connectionSequence }, row)
  }

  /** Sets the timer for the direct ack. If no ack arrives in time, the indirect probes and the TCP ping start. */
  #setDeadlines(probe: Probe): void {
    const { env, options } = this.#context
    const timeoutMs = this.#timeouts?.of(probe.node)
    if (timeoutMs === undefined) {
      probe.timer = env.setTimer(options.probeTimeoutMs * LATE_ACK_FRACTION, TIMER.probeLate, probe.sequence)
      if (this.#timeouts !== undefined) probe.minDurationMs = probe.durationMs // the member may be distant
      return
    }
    probe.timer = env.setTimer(timeoutMs, TIMER.probeTimeout, probe.sequence)
    probe.minDurationMs = 2 * timeoutMs
    probe.durationMs = Math.max(probe.durationMs, probe.minDurationMs + options.probeIntervalMs / 2) // round up to a tick
  }

  /** Pings over a connection. Also sends the ping as a datagram, to detect when datagrams work again. */
  #pingOverConnection(ping: Ping, row: Row): void {
    this.#gossip.sendWithPiggyback(this.#context.table.peer(row), ping.node, ping, 'connection')
  }

  /**
   * Pings a suspected member. The ping includes the suspicion, so that the member can refute it immediately
   * (Lifeguard's buddy system).
   */
  #pingSuspect(row: Row, ping: Ping): void {
    const { env, table, node } = this.#context
    const checked = table.maxVersion(row) >= CHECKSUM_VERSION
    env.send(
      table.peer(row),
      packet([ping, suspectMessage(table.node(row), table.incarnation(row), node)], checked),
      'datagram',
    )
  }

  /**
   * Handles an overdue ack. If the options allow it, starts the indirect probes or the TCP ping without waiting for the
   * probe timeout.
   */
  #onLate(sequence: number): void {
    const probe = this.#probe
    const { env, options } = this.#context
    if (probe?.sequence !== sequence) return
    if (options.earlyIndirectProbes) return this.#probeIndirectly(sequence)
    const elapsedMs = env.now() - probe.startedAt
    probe.timer = env.setTimer(options.probeTimeoutMs - elapsedMs, TIMER.probeTimeout, sequence)
    if (options.refusalEvidence) this.#tryStream(sequence)
  }

  #probeIndirectly(sequence: number): void {
    const probe = this.#probe
    const { table } = this.#context
    if (probe?.sequence !== sequence || probe.phase === 'indirect') return
    const target = this.#targetOf(probe)
    if (!table.isLive(target)) return // declared dead in the meantime
    probe.phase = 'indirect'
    probe.indirectAt = this.#context.env.now()
    this.#sendIndirectPings(probe, target)
    this.#tryStream(sequence)
  }

  /** Sends a TCP ping. It can reach a member whose datagrams are blocked, and it detects a refused connection. */
  #tryStream(sequence: number): void {
    const probe = this.#probe
    const { table, options } = this.#context
    if (probe?.sequence !== sequence || probe.stream !== 'untried' || !options.streamPing) return
    const target = this.#targetOf(probe)
    if (!table.isLive(target) || table.maxVersion(target) < STREAM_PING_VERSION) return
    probe.stream = 'silent'
    this.#pingByStream(probe, target)
  }

  #sendIndirectPings(probe: Probe, target: Row): void {
    const { env, table, options, node } = this.#context
    const isHelper = (row: Row): boolean => row !== target && table.isAlive(row)
    for (const helper of this.#context.sample(options.indirectChecks, isHelper)) {
      const nack = options.nacks && table.maxVersion(helper) >= NACK_VERSION
      probe.helpers++
      if (nack) probe.expectedNacks++
      const request: IndirectPing = {
        tag: SWIM_TAGS.indirectPing,
        sequence: probe.sequence,
        target: table.peer(target),
        node: probe.node,
        nack,
        source: env.self,
        sourceNode: node,
      }
      this.#gossip.sendWithPiggyback(table.peer(helper), table.node(helper), request)
    }
  }

  #pingByStream(probe: PingTarget, target: Row): void {
    const { env, table, node } = this.#context
    const { sequence } = probe
    const ping: StreamPing = {
      tag: SWIM_TAGS.streamPing,
      expectsReply: true,
      sequence,
      node: probe.node,
      source: env.self,
      sourceNode: node,
    }
    env.send(table.peer(target), ping, 'stream')
  }

  #end(sequence: number): void {
    const probe = this.#probe
    if (probe?.sequence !== sequence) return
    if (probe.stream !== 'answered') return this.#fail(probe, probe.stream)
    this.#recheck(probe)
    this.#succeed(probe)
  }

  /**
   * Pings a member that answered only over TCP once more, before its datagrams count as blocked. The first ping may have
   * been lost in a partition that has just healed.
   */
  #recheck(probe: Probe): void {
    const { env, options, table } = this.#context
    const { sequence, node } = probe
    const row = this.#targetOf(probe)
    if (!table.isLive(row)) return
    const target = { sequence, row, node }
    this.#rechecks ??= new Map()
    this.#rechecks.set(sequence, { ...target, transport: 'datagram' })
    this.ping(table.peer(row), node, () => {
      this.#rechecks?.delete(sequence)
      this.#observe(this.#targetOf(target), 'datagram', true)
    })
    env.setTimer(options.probeTimeoutMs, TIMER.recheck, sequence)
  }

  /**
   * Sends a TCP ping to a member that answers datagrams, before its streams count as blocked. The last stream may have
   * failed in a partition that has just healed.
   */
  #recheckStream(row: Row): void {
    const { env, options, table } = this.#context
    if (table.maxVersion(row) < STREAM_PING_VERSION) return this.#observe(row, 'stream', false)
    const target = { sequence: this.nextSequence(), row, node: table.node(row) }
    this.#rechecks ??= new Map()
    this.#rechecks.set(target.sequence, { ...target, transport: 'stream' })
    this.#pingByStream(target, row)
    env.setTimer(STREAM_RECHECK_PERIODS * options.probeIntervalMs, TIMER.recheck, target.sequence)
  }

  #endRecheck(sequence: number): void {
    const target = this.#rechecks?.get(sequence)
    this.#rechecks?.delete(sequence)
    if (target !== undefined) this.#observe(this.#targetOf(target), target.transport, false)
  }

  #succeed(probe: Probe): void {
    this.#finish(probe)
    this.failuresInARow = 0
    adjustHealth(this.#context, -1)
  }

  #fail(probe: Probe, stream: ProbeFailedEvent['stream']): void {
    const { table, node, counters, env, onDetection } = this.#context
    this.#finish(probe)
    counters.failedProbes++
    const target = this.#targetOf(probe)
    // The silence of such a target says nothing about this node.
    const isExcluded = isVisitor(probe.node) || (target !== NO_ROW && this.#context.isExcluded(target))
    if (!isExcluded) this.failuresInARow++
    if (!table.isLive(target)) return // the target is known to be gone, so local health is unaffected
    const { helpers, nacks, startedAt } = probe
    onDetection?.({ type: 'probe-failed', node: probe.node, afterMs: env.now() - startedAt, helpers, nacks, stream })
    if (!isExcluded) adjustHealth(this.#context, healthPenalty(probe))
    const silentSince = nacks > 0 ? probe.indirectAt : undefined // without a nack, this node may have been cut off
    this.#suspect(suspectMessage(probe.node, probe.incarnation, node, stream === 'refused'), silentSince)
  }

  /** Returns the target's current row, or `NO_ROW`. */
  #targetOf({ row, node }: PingTarget): Row {
    const { table } = this.#context
    return table.node(row) === node ? row : table.find(node)
  }

  #observe(row: Row, transport: TransportKind, isUp: boolean): void {
    const { table, transports } = this.#context
    if (!table.isLive(row)) return
    transports.observe(table.peer(row), transport, isUp)
    if (isUp && transports.clearStreamFailure(table.peer(row))) this.#recheckStream(row)
  }

  #prove(row: Row): void {
    const { table, admission } = this.#context
    if (admission !== undefined && table.isLive(row)) admission.prove(table.node(row), table.peer(row))
  }

  #missDatagram(row: Row): void {
    const { table, transports } = this.#context
    if (table.isLive(row)) transports.onDatagramMiss(table.peer(row))
  }

  #finish(probe: Probe): void {
    this.#context.env.clearTimer(probe.timer)
    probe.phase = 'ended'
    this.#context.admission?.onProbeEnd(this.#targetOf(probe))
  }

  #emitProbed(probe: Probe, row: Row, ack: Ack): void {
    const { table, env, options } = this.#context
    if (!table.isLive(row)) return
    const rttMs = env.now() - probe.startedAt
    const maxRttMs = options.adaptiveTimeouts ? options.probeIntervalMs : options.probeTimeoutMs
    if (rttMs > maxRttMs) return // too late to be a valid round-trip sample
    emit(this.#context, { type: 'probed', member: table.view(row), rttMs, payload: ack.payload })
  }

  #nextTarget(): Row | undefined {
    const { admission, schedule } = this.#context
    const urgent = admission?.nextTarget() ?? this.#nextPreferred()
    if (urgent !== undefined) return urgent
    const inOrder = this.#nextInOrder() // the end of each pass removes dead members, so it advances in any case
    return schedule?.target() ?? inOrder
  }

  #nextPreferred(): Row | undefined {
    const preferred = this.#preferred
    if (preferred === undefined) return undefined
    const { table } = this.#context
    for (const node of preferred) {
      preferred.delete(node)
      const row = table.find(node)
      if ((table.suspicion(row)?.missing ?? 0) > 0 && !this.#context.isExcluded(row)) return row
    }
    this.#preferred = undefined
    return undefined
  }

  #nextInOrder(): Row | undefined {
    const { table, random, selfRow } = this.#context
    for (let isNewPass = false; ; ) {
      const row = table.next()
      if (row === NO_ROW) {
        if (isNewPass) return undefined
        isNewPass = true
        this.#removeDead()
        this.#timeouts?.retain((node) => table.find(node) !== NO_ROW)
        table.shuffle(random)
      } else if (row !== selfRow && table.isLive(row) && !this.#context.isExcluded(row)) return row
    }
  }

  #isAddressedToSelf(node: string): boolean {
    if (node === '' || node === this.#context.node) return true
    this.#context.counters.misdirectedPings++
    return false
  }

  /** Returns the next sequence number. All of a node's pings share one counter. */
  nextSequence(): number {
    this.#sequence = this.randomSequence?.() ?? (this.#sequence + 1) >>> 0
    return this.#sequence
  }
}

/**
 * Returns how much a failed probe worsens this node's health score. There is no penalty for a refused connection,
 * because the refusal shows that this node's network works.
 */
function healthPenalty({ stream, expectedNacks, nacks }: Probe): number {
  if (stream === 'refused') return 0
  return expectedNacks > 0 ? expectedNacks - nacks : 1
}

function suspectMessage(node: string, incarnation: number, from: string, refused = false): Suspect {
  return { tag: SWIM_TAGS.suspect, incarnation, node, from, ...(refused ? { refused } : {}) }
}

/** An ack counts as late after this fraction of the probe timeout. */
const LATE_ACK_FRACTION = 0.4
/** How long to wait for indirect acks after a refused connection, as a fraction of the probe timeout. */
const REFUSAL_GRACE = 0.2
/** How many probe intervals to wait for the TCP ping that tests a failed stream. It allows for one lost packet. */
const STREAM_RECHECK_PERIODS = 3
/** The maximum number of {@link Prober.ping} calls that can await an ack at once. */
const MAX_EXTRA_PINGS = 32
/** The same for {@link Prober.pingExited}. A proxy's restart can start a check of every watched member at once. */
const MAX_EXIT_PINGS = 2048
const NO_PAYLOAD = new Uint8Array(0)
