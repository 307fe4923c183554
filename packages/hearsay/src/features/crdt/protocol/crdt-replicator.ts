import { type Steps, toHex } from 'hearsay-common'
import type { Env, PeerId } from '../../../core/env.ts'
import type { ConnectionLostEvent, LayerEvent, UndeliverableEvent } from '../../../core/event.ts'
import type { Layer } from '../../../core/layer.ts'
import type {
  DeliveredEvent,
  MemberGoneEvent,
  MemberJoinedEvent,
  PeersFoundEvent,
  StoredCopiesPort,
} from '../../../core/ports.ts'
import type { HybridClock } from '../../../replication/clocks/hybrid-clock.ts'
import { type Change, decodeChanges, encodeChanges } from './changes.ts'
import type { CrdtReplicatorEvent, ValueProblem } from './events.ts'
import { type CrdtReplicatorMessage, CRDT_TAGS } from './messages.ts'
import { type DurableValue, OpenValue, type UntypedValue, VALUE_TIMERS, type ValueHost } from './open-value.ts'
import type { CrdtReplicatorPorts } from './ports.ts'
import { SignedReplica } from './signed-replica.ts'
import type { Crdt, CrdtState } from './types/crdt.ts'
import type { CrdtReplica } from './types/replica.ts'
import type { ValueSync } from './value-sync.ts'

/**
 * Local deltas are batched for this long, so that a burst of updates becomes one message. The delay is too short to
 * notice.
 */
const BATCH_DELAY_MS = 5

type StackEvent =
  | DeliveredEvent
  | PeersFoundEvent
  | MemberJoinedEvent
  | MemberGoneEvent
  | ConnectionLostEvent
  | UndeliverableEvent

/**
 * The protocol layer that replicates named CRDTs. It broadcasts deltas, and uses anti-entropy to recover lost ones. Two
 * peers compare hashes. If the hashes differ, the peers exchange summaries and deltas. Comparisons become less frequent
 * while a value is idle (Levis, Clausen, Hui, Gnawali, Ko, "The Trickle Algorithm", RFC 6206, section 4.2).
 */
export class CrdtReplicator implements Layer<CrdtReplicatorMessage> {
  readonly eventTypes: readonly string[] = [
    'delivered',
    'peers-found',
    'member-joined',
    'member-gone',
    'connection-lost',
    'undeliverable',
  ]
  readonly #host: ValueHost
  readonly #open = new Map<string, UntypedValue>()
  #lastId = 0
  #isFlushScheduled = false

  /** @param node - This node's name. */
  constructor(
    env: Env<CrdtReplicatorMessage, CrdtReplicatorEvent>,
    node: string,
    clock: HybridClock,
    ports: CrdtReplicatorPorts,
  ) {
    this.#host = {
      env,
      node,
      clock,
      ports,
      onLocalChange: () => this.#scheduleFlush(),
      flush: () => this.flush(),
      onClosed: (name) => this.#onClosed(name),
    }
  }

  /**
   * The progress of partition healing. `replicas` is the number of open values. `unrepaired` is the number of peer
   * states still to be fetched. `unverified` is the number of peers that have not confirmed the merged state.
   */
  get healingProgress(): { readonly replicas: number; readonly unrepaired: number; readonly unverified: number } {
    const progress = { replicas: this.#open.size, unrepaired: 0, unverified: 0 }
    for (const { verification } of this.#open.values()) {
      progress.unrepaired += verification?.unrepaired ?? 0
      progress.unverified += verification?.unverified ?? 0
    }
    return progress
  }

  /**
   * Opens a value, and emits `value-ready` once it has synced. If the value is still closing on this node, the old
   * replica hands its state to the new replica.
   * @throws {Error} If the value is already open.
   */
  open<S extends CrdtState<S>, Api>(
    name: string,
    type: Crdt<S, Api>,
    durable?: DurableValue<S>,
    storedCopies?: StoredCopiesPort,
  ): CrdtReplica<S, Api> {
    const previous = this.#open.get(name)
    if (previous?.sync.isClosing === false) throw new Error(`value "${name}" is already open`)
    const isSuccessor = previous?.sync.replica.kind === type.kind
    if (isSuccessor) previous.close(undefined)
    else previous?.abort()
    const value = new OpenValue(this.#host, ++this.#lastId, name, type, durable, storedCopies)
    this.#open.set(name, value)
    this.#host.ports.rendezvous.register(value.sync.interest, () => value.hasState)
    if (isSuccessor) value.succeed(previous)
    value.catchUp()
    return value.replica
  }

  /** See {@link OpenValue.onRestored}. */
  onRestored(name: string): void {
    this.#open.get(name)?.onRestored()
  }

  /** Call it when the result of a value's `storedCopies.isCollected()` may have changed. */
  onStoredCopies(name: string): void {
    this.#open.get(name)?.step()
  }

  /** Call it when a value has merged the closed copy of a member, whose replicas of the value have therefore stopped. */
  onClosedCopy(name: string, member: PeerId): void {
    const value = this.#open.get(name)
    const node = this.#host.ports.members.nameOf(member)
    if (node !== undefined && value?.sync.peers.live.some(({ id }) => id === member) === false) value.onNodeGone(node)
  }

  /** Returns whether a value is open and has finished its first sync. */
  isSynced(name: string): boolean {
    return this.#open.get(name)?.sync.isSynced ?? false
  }

  syncOf(name: string): ValueSync | undefined {
    return this.#open.get(name)?.sync
  }

  /** Returns the unreachable members that are holding up a value's first sync. */
  missing(name: string): readonly string[] {
    return this.#open.get(name)?.missing ?? []
  }

  /** Syncs an open value again. Emits `value-ready` on success, and `value-unavailable` on failure. */
  catchUp(name: string): void {
    this.#open.get(name)?.catchUp()
  }

  /**
   * Hands a value over to a peer. Then closes the value and emits `value-closed`. Call {@link abort} to stop waiting
   * for the handover.
   * @param waitsForSuccessor - Whether to keep waiting if no member has opened the value yet.
   */
  close(name: string, waitsForSuccessor = false): void {
    this.#open.get(name)?.handOver(waitsForSuccessor)
    this.flush()
  }

  /** Closes a value at once, and emits `value-closed` with a failure. */
  abort(name: string): void {
    this.#open.get(name)?.abort()
  }

  /** Starts a round of partition healing for all open values. See {@link healingProgress}. */
  verify(): void {
    for (const value of this.#open.values()) value.verify()
  }

  /** Call when `ports.hasJoined()` has become true. */
  onJoined(): void {
    for (const value of [...this.#open.values()]) value.step()
  }

  /** Returns the live peers whose states cannot be merged. */
  problems(): (ValueProblem & { readonly name: string })[] {
    return [...this.#open].flatMap(([name, { sync }]) =>
      sync.peers.live.flatMap(({ problem }) => (problem === undefined ? [] : { name, ...problem })),
    )
  }

  /** Broadcasts the batched local deltas, and appends them to their journals. */
  flush(): void {
    const changes: Change[] = []
    for (const [name, value] of this.#open)
      for (const delta of value.takeDeltas()) changes.push({ name, kind: value.sync.replica.kind, delta })
    for (const payload of encodeChanges(changes)) this.#host.ports.broadcasts.broadcast(payload)
  }

  start(): void {}

  onTimer(kind: number, key: number): void {
    if (kind !== VALUE_TIMERS.flush) return [...this.#open.values()].find(({ id }) => id === key)?.onTimer(kind)
    this.#isFlushScheduled = false
    this.flush()
  }

  prepare(_from: PeerId, message: CrdtReplicatorMessage): Steps | undefined {
    const replica = this.#open.get(message.name)?.sync.replica
    return replica instanceof SignedReplica && message.tag === CRDT_TAGS.delta
      ? replica.prepare(message.bytes)
      : undefined
  }

  onMessage(from: PeerId, message: CrdtReplicatorMessage): void {
    if (!this.#host.ports.rendezvous.includes(from)) return
    const { tag, name, request } = message
    const value = this.#open.get(name)
    if (value !== undefined) {
      value.sync.onMessage(from, message)
      value.step()
    } else if (tag !== CRDT_TAGS.notOpen && tag !== CRDT_TAGS.status)
      this.#host.env.send(from, { tag: CRDT_TAGS.notOpen, name, request }, 'connection')
  }

  onEvent(event: LayerEvent): void {
    const stackEvent = event as StackEvent
    if (stackEvent.type === 'delivered') this.#onBroadcast(stackEvent)
    else if (stackEvent.type === 'peers-found') this.#onPeersFound(stackEvent)
    else if (stackEvent.type === 'member-joined') for (const value of this.#open.values()) value.resetInterval()
    else if (stackEvent.type === 'member-gone') this.#onMemberGone(stackEvent)
    else if (stackEvent.type === 'connection-lost') this.#onConnectionLost(stackEvent.peer)
    else if (stackEvent.type === 'undeliverable') this.#onConnectionLost(stackEvent.to)
  }

  #scheduleFlush(): void {
    if (this.#isFlushScheduled) return
    this.#isFlushScheduled = true
    this.#host.env.setTimer(BATCH_DELAY_MS, VALUE_TIMERS.flush, 0)
  }

  #onClosed(name: string): void {
    const value = this.#open.get(name)
    this.#open.delete(name)
    if (value !== undefined) this.#host.ports.rendezvous.leave(value.sync.interest)
  }

  #onBroadcast({ from, payload }: DeliveredEvent): void {
    if (from === this.#host.env.self) return
    for (const { name, kind, delta } of decodeChanges(payload) ?? []) {
      const value = this.#open.get(name)
      if (value?.sync.replica.kind !== kind) continue
      value.sync.tryMerge(delta, from)
      if (value.sync.isClosing) value.step()
    }
  }

  #onPeersFound({ interest, peers }: PeersFoundEvent): void {
    const key = toHex(interest)
    const value = [...this.#open.values()].find(({ sync }) => toHex(sync.interest) === key)
    for (const peer of peers) value?.sync.peers.add(peer)
    value?.step()
  }

  #onConnectionLost(peer: PeerId): void {
    for (const { sync } of this.#open.values()) sync.peers.onConnectionLost(peer)
  }

  #onMemberGone({ member }: MemberGoneEvent): void {
    for (const value of this.#open.values()) {
      value.sync.peers.onMemberGone(member.peer)
      value.onNodeGone(member.node)
    }
  }
}
