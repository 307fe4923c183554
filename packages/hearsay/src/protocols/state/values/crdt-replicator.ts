import { randomInt, randomUint48, randomFloat } from '../../../base/rng.ts'
import { toHex } from '../../../base/hex.ts'
import type { Env, PeerId } from '../../../core/env.ts'
import type { LayerEvent } from '../../../core/event.ts'
import type { Layer } from '../../../core/layer.ts'
import type {
  DeliveredEvent,
  Dissemination,
  PeerDiscovery,
  MemberGoneEvent,
  MemberJoinedEvent,
  PeersFoundEvent,
  PeerSampler,
} from '../../../core/ports.ts'
import type { HybridClock } from '../clocks/hybrid-clock.ts'
import type { Crdt, CrdtState } from '../crdt/crdt.ts'
import { CrdtReplica } from '../crdt/replica.ts'
import { ByteReader } from '../encoding/byte-reader.ts'
import { DecodeError } from '../encoding/decode-error.ts'
import { type Change, decodeChanges, encodeChanges } from './changes.ts'
import type { CrdtReplicatorEvent } from './events.ts'
import { encodeSyncMessage, type SyncMessage, readSyncMessage } from './sync-message.ts'
import { type CrdtReplicatorMessage, NOT_OPEN, type ValueDigest, VALUES_TAGS } from './messages.ts'
import { ValueSyncState } from './value-sync-state.ts'
import { DeltaBuffer } from './delta-buffer.ts'
import { MAX_FRAGMENTED_BYTES, FRAGMENT_TIMERS, Fragmenter } from './fragmenter.ts'

const TIMER = { send: 0, reconcile: 1, ...FRAGMENT_TIMERS } as const

/** Local deltas are batched for this long. The delay is imperceptible, and it turns a burst into one message. */
const BATCH_DELAY_MS = 5
/** How long to look for peers before assuming that no other node has a value open: three wide-area round trips. */
const DISCOVERY_TIMEOUT_MS = 2000

/** The dependencies of a {@link CrdtReplicator}. */
export interface CrdtReplicatorPorts {
  /** Best-effort broadcast for deltas. */
  readonly broadcasts: Dissemination
  /** Finds the peers that have the same value open. */
  readonly rendezvous: PeerDiscovery
  /** The members that support CRDTs. One is sampled if no peer is known to have a value open. */
  readonly members: PeerSampler
}

/**
 * The protocol layer that replicates named CRDTs. Deltas are broadcast, and missed ones are repaired by anti-entropy:
 * peers compare hashes and, if those differ, exchange summaries and deltas in both directions. The interval backs off
 * while a value is idle (Levis, Clausen, Hui, Gnawali, Ko, "The Trickle Algorithm", RFC 6206, section 4.2).
 *
 * @example
 * const createReplicator = (clock: HybridClock, ports: CrdtReplicatorPorts) =>
 *   new CrdtReplicator(env, 'web-1', clock, ports)
 */
export class CrdtReplicator implements Layer<CrdtReplicatorMessage> {
  readonly eventTypes: readonly string[] = ['delivered', 'peers-found', 'member-joined', 'member-gone']
  readonly #env: Env<CrdtReplicatorMessage>
  readonly #node: string
  readonly #ports: CrdtReplicatorPorts
  readonly #clock: HybridClock
  readonly #fragmenter: Fragmenter<typeof VALUES_TAGS>
  readonly #open = new Map<string, ValueSyncState>()
  readonly #random: () => number
  #lastId = 0
  #isFlushScheduled = false

  /** @param node - This node's name. */
  constructor(env: Env<CrdtReplicatorMessage>, node: string, clock: HybridClock, ports: CrdtReplicatorPorts) {
    this.#env = env
    this.#node = node
    this.#clock = clock
    this.#ports = ports
    this.#fragmenter = new Fragmenter(env, VALUES_TAGS)
    this.#random = () => env.random()
  }

  /**
   * Opens a value. It starts empty, and `value-ready` is emitted once it has synced.
   * @throws {Error} If the value is already open.
   */
  open<S extends CrdtState<S>, Api>(name: string, type: Crdt<S, Api>): CrdtReplica<S, Api> {
    if (this.#open.has(name)) throw new Error(`value "${name}" is already open`)
    const deltaBuffer = new DeltaBuffer<S>(type)
    const replica = new CrdtReplica(type, {
      replica: `${this.#node}/${randomUint48(this.#random).toString(36)}`, // the state is not persisted, so each opening is a new replica
      clock: this.#clock,
      onDelta: (delta) => {
        deltaBuffer.add(delta)
        this.#onOwnChange(value)
      },
    })
    const value = new ValueSyncState(++this.#lastId, name, type.kind, replica, deltaBuffer)
    this.#open.set(name, value)
    this.#startCatchUp(value)
    this.#ports.rendezvous.register(value.interest)
    return replica
  }

  /** Syncs an open value with a peer. Emits `value-ready` when done, or when no peer has the value open. */
  catchUp(name: string): void {
    const value = this.#open.get(name)
    if (value === undefined) return
    this.#startCatchUp(value)
    this.#ports.rendezvous.lookup(value.interest)
  }

  /** Broadcasts pending deltas and closes the value. Its state survives on the peers that have it open. */
  close(name: string): void {
    const value = this.#open.get(name)
    if (value === undefined) return
    value.replica.hooks.onClose?.()
    this.#send()
    this.#open.delete(name)
    this.#env.clearTimer(value.timer)
    this.#ports.rendezvous.leave(value.interest)
  }

  start(): void {}

  onTimer(kind: number, key: number): void {
    if (kind === TIMER.send) this.#send()
    else if (kind === TIMER.reconcile) this.#reconcile(key)
    else this.#fragmenter.onTimer(kind, key)
  }

  onMessage(from: PeerId, message: CrdtReplicatorMessage): void {
    if (!this.#ports.rendezvous.includes(from)) return
    if (message.tag === VALUES_TAGS.digest) return this.#onDigest(from, message)
    if (message.tag === VALUES_TAGS.more) return this.#fragmenter.onFragmentRequest(from, message)
    const syncMessage = this.#fragmenter.onFragment(from, message)
    if (syncMessage !== undefined)
      this.#guarded(from, '', () => this.#onSyncMessage(from, readSyncMessage(new ByteReader(syncMessage))))
  }

  onEvent(event: LayerEvent): void {
    const stackEvent = event as DeliveredEvent | PeersFoundEvent | MemberJoinedEvent | MemberGoneEvent
    if (stackEvent.type === 'delivered' && stackEvent.from !== this.#env.self) this.#onBroadcast(stackEvent.payload)
    else if (stackEvent.type === 'peers-found') this.#onPeersFound(stackEvent)
    else if (stackEvent.type === 'member-joined') for (const value of this.#open.values()) this.#resetInterval(value)
    else if (stackEvent.type === 'member-gone')
      for (const value of this.#open.values()) onNodeGone(value, stackEvent.member.node)
  }

  /** Enters the catch-up phase, in which a newly discovered peer is queried immediately. */
  #startCatchUp(value: ValueSyncState): void {
    value.isCatchingUp = true
    value.requestedAt = Number.NEGATIVE_INFINITY
    value.resetInterval()
    this.#scheduleSync(value)
  }

  #onOwnChange(value: ValueSyncState): void {
    this.#onChange(value)
    if (this.#isFlushScheduled) return
    this.#isFlushScheduled = true
    this.#env.setTimer(BATCH_DELAY_MS, TIMER.send, 0)
  }

  #onChange(value: ValueSyncState): void {
    value.onChange()
    this.#resetInterval(value)
    this.#emit({ type: 'value-changed', name: value.name })
  }

  #send(): void {
    this.#isFlushScheduled = false
    const changes: Change[] = []
    for (const { name, kind, deltaBuffer } of this.#open.values()) {
      const delta = deltaBuffer.take()
      if (delta !== undefined) changes.push({ name, kind, delta })
    }
    for (const payload of encodeChanges(changes)) this.#ports.broadcasts.broadcast(payload)
  }

  /** Skips deltas that cannot be merged. Anti-entropy later identifies the peer and reports the problem. */
  #onBroadcast(payload: Uint8Array): void {
    for (const { name, kind, delta } of decodeChanges(payload) ?? []) {
      const value = this.#open.get(name)
      if (value?.kind === kind) catchDecodeError(() => this.#merge(value, delta))
    }
  }

  #merge(value: ValueSyncState, delta: Uint8Array): void {
    if (delta.length > 0 && value.replica.receive(delta)) this.#onChange(value)
  }

  #onPeersFound({ interest, peers }: PeersFoundEvent): void {
    const key = toHex(interest)
    const value = [...this.#open.values()].find((one) => toHex(one.interest) === key)
    if (value === undefined) return
    for (const peer of peers) value.peers.set(peer, true)
    if (value.isCatchingUp) this.#requestCatchUp(value)
  }

  #resetInterval(value: ValueSyncState): void {
    if (value.resetInterval()) this.#scheduleSync(value)
  }

  /** Schedules the next round. Half of the interval is random, to desynchronize the nodes. */
  #scheduleSync(value: ValueSyncState): void {
    this.#env.clearTimer(value.timer)
    const delayMs = value.isCatchingUp
      ? this.#discoveryTimeoutMs
      : value.intervalMs * (0.5 + randomFloat(this.#random) / 2)
    value.timer = this.#env.setTimer(delayMs, TIMER.reconcile, value.id)
  }

  /** A node without peers does not wait. */
  get #discoveryTimeoutMs(): number {
    return this.#ports.members.neighbors.length === 0 ? 0 : DISCOVERY_TIMEOUT_MS
  }

  #reconcile(id: number): void {
    const value = [...this.#open.values()].find((one) => one.id === id)
    if (value === undefined) return
    if (value.isCatchingUp && this.#samplePeer(value) === undefined) this.#onReady(value) // no peer has the value open
    if (value.isCatchingUp) this.#requestCatchUp(value)
    else {
      const peer = this.#samplePeer(value) ?? this.#ports.members.sample(1)[0]
      if (peer !== undefined) this.#sendDigest(peer, value.name, value.hash, false)
      value.backOff()
    }
    this.#scheduleSync(value)
  }

  #samplePeer({ peers }: ValueSyncState): PeerId | undefined {
    const live = [...peers.keys()].filter((peer) => this.#ports.rendezvous.includes(peer))
    return live[randomInt(this.#random, live.length)]
  }

  /** Queries one peer. Rate-limited, because several discovery results may arrive at once. */
  #requestCatchUp(value: ValueSyncState): void {
    const peer = this.#samplePeer(value)
    if (peer === undefined || this.#env.now() - value.requestedAt < DISCOVERY_TIMEOUT_MS / 2) return
    value.requestedAt = this.#env.now()
    this.#sendSummary(peer, value, false)
  }

  #onDigest(from: PeerId, { name, hash, isReply }: ValueDigest): void {
    const value = this.#open.get(name)
    if (value === undefined) {
      if (hash !== NOT_OPEN) this.#sendDigest(from, name, NOT_OPEN, true)
    } else if (hash === NOT_OPEN) value.peers.delete(from)
    else {
      value.peers.set(from, true)
      if (hash !== value.hash) this.#sendSummary(from, value, isReply)
    }
  }

  #onSyncMessage(from: PeerId, syncMessage: SyncMessage): void {
    const value = this.#open.get(syncMessage.name)
    if (value === undefined) return this.#sendDigest(from, syncMessage.name, NOT_OPEN, true)
    value.peers.set(from, true)
    this.#guarded(from, value.name, () => {
      if (syncMessage.content === 'summary') this.#onSummary(from, value, syncMessage)
      else this.#onDelta(from, value, syncMessage)
    })
  }

  /** Responds even if the kinds differ, so that both nodes report the mismatch. */
  #onSummary(from: PeerId, value: ValueSyncState, { kind, hash, isReply, bytes }: SyncMessage): void {
    const isSame = kind === value.kind
    const delta = isSame && hash !== value.hash ? value.replica.since(bytes) : undefined
    this.#sendSyncMessage(from, value, { content: 'delta', isReply, bytes: delta ?? new Uint8Array(0) })
    if (!isSame) this.#rejectKind(from, value, kind)
  }

  #onDelta(from: PeerId, value: ValueSyncState, { kind, hash, isReply, bytes }: SyncMessage): void {
    if (kind !== value.kind) return this.#rejectKind(from, value, kind)
    this.#merge(value, bytes)
    if (value.isCatchingUp) this.#onReady(value)
    if (!isReply && hash !== value.hash) this.#sendDigest(from, value.name, value.hash, true)
  }

  #onReady(value: ValueSyncState): void {
    value.isCatchingUp = false
    onNodeGone(value, this.#node) // marks this node's earlier replicas as stopped
    this.#emit({ type: 'value-ready', name: value.name })
  }

  #sendSummary(to: PeerId, value: ValueSyncState, isReply: boolean): void {
    this.#sendSyncMessage(to, value, { content: 'summary', isReply, bytes: value.replica.summary() })
  }

  #sendSyncMessage(
    to: PeerId,
    { name, kind, hash }: ValueSyncState,
    fields: Pick<SyncMessage, 'content' | 'isReply' | 'bytes'>,
  ): void {
    const syncMessage = encodeSyncMessage({ name, kind, hash, ...fields })
    if (syncMessage.length <= MAX_FRAGMENTED_BYTES) this.#fragmenter.send(to, syncMessage)
    else this.#reject(to, name, `the message has ${syncMessage.length} bytes, but the limit is ${MAX_FRAGMENTED_BYTES}`)
  }

  #sendDigest(to: PeerId, name: string, hash: number, isReply: boolean): void {
    this.#env.send(to, { tag: VALUES_TAGS.digest, name, hash, isReply }, 'connection')
  }

  #rejectKind(peer: PeerId, value: ValueSyncState, kind: string): void {
    this.#reject(peer, value.name, `the peer has it open as ${kind}, but this node as ${value.kind}`)
  }

  /** Reports the problem and forgets the peer, so that catch-up does not wait for it. */
  #reject(peer: PeerId, name: string, reason: string): void {
    this.#open.get(name)?.peers.delete(peer)
    this.#emit({ type: 'value-rejected', name, peer, reason })
  }

  #guarded(peer: PeerId, name: string, read: () => void): void {
    const problem = catchDecodeError(read)
    if (problem !== undefined) this.#reject(peer, name, problem)
  }

  #emit(event: CrdtReplicatorEvent): void {
    this.#env.emit(event)
  }
}

/** Calls the CRDT's hook for all replicas of a node, whose ids start with the node's name. */
function onNodeGone({ replica }: ValueSyncState, node: string): void {
  replica.hooks.onReplicaGone?.(`${node}/`)
}

/** Runs `read` and returns the message of its DecodeError, if it throws one. */
function catchDecodeError(read: () => void): string | undefined {
  try {
    read()
    return undefined
  } catch (error) {
    if (error instanceof DecodeError) return error.message
    throw error
  }
}
