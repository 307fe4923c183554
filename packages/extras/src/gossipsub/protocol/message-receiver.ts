import type { PeerId } from 'hearsay/core'
import { queueCorrection } from './control.ts'
import { deliverMessage } from './deliver-message.ts'
import type { LazyMesh } from './lazy-mesh.ts'
import type { MessagePolicy } from './message-policies.ts'
import { type MessageId, PUBSUB_TAGS, type PubSubMessage, type Rpc, sizeOfMessage } from './messages.ts'
import type { Mesh, GossipSubRouter } from './router.ts'
import { MAX_SENDERS, type Seen } from './seen-messages.ts'

/**
 * The result of validating a message. `accept` delivers and forwards the message. `reject` drops it and penalizes its
 * senders. `ignore` drops it without a penalty.
 */
export type Verdict = 'accept' | 'reject' | 'ignore'

/** Validates a received message. If it returns `'defer'`, the application must call {@link GossipSub.report} later. */
export type Validate = (message: PubSubMessage, id: MessageId, via: PeerId) => Verdict | 'defer'

/** A message awaiting asynchronous validation. */
interface PendingValidation {
  readonly message: PubSubMessage
  readonly via: PeerId
}

/** Validates received messages, delivers each once, and forwards it. */
export class MessageReceiver {
  readonly #router: GossipSubRouter
  readonly #lazy: LazyMesh
  readonly #policy: MessagePolicy
  readonly #validate: Validate | undefined
  readonly #pending = new Map<MessageId, PendingValidation>()
  #pendingBytes = 0

  constructor(router: GossipSubRouter, lazy: LazyMesh, policy: MessagePolicy, validate: Validate | undefined) {
    this.#router = router
    this.#lazy = lazy
    this.#policy = policy
    this.#validate = validate
  }

  /** The number of messages awaiting validation. */
  get pendingValidation(): number {
    return this.#pending.size
  }

  /** Completes the validation of a deferred message. */
  report(id: MessageId, verdict: Verdict): void {
    const pendingValidation = this.#pending.get(id)
    const seen = this.#router.seen.get(id)
    this.#release(id)
    if (pendingValidation === undefined || seen === undefined) return
    this.#decide(id, pendingValidation.message, pendingValidation.via, seen, verdict)
  }

  /** Handles a message received from a peer. */
  receive(from: PeerId, message: PubSubMessage): void {
    const { counters, meshes, options } = this.#router
    const { topic = '', data, signature, key } = message
    counters.messagesReceived++
    const mesh = meshes.get(topic)
    if (mesh === undefined) return this.#onUnsubscribedTopic(from, topic)
    const proofBytes = (signature?.length ?? 0) + (key?.length ?? 0)
    if ((data?.length ?? 0) > options.maxMessageBytes || proofBytes > MAX_PROOF_BYTES) {
      counters.tooLarge++
      return this.#onInvalid(from, topic)
    }
    if (this.#policy.validate(message) !== undefined) return this.#onInvalid(from, topic)
    const id = this.#policy.messageId(message)
    const seen = this.#router.seen.get(id)
    if (seen === undefined) this.#onNew(from, mesh, id, message)
    else this.#onDuplicate(from, mesh, id, message, seen)
  }

  #onUnsubscribedTopic(from: PeerId, topic: string): void {
    const peer = this.#router.peers.get(from)
    this.#router.counters.unwanted++
    if (peer !== undefined) queueCorrection(peer, topic, this.#router.options.maxTopicLength)
  }

  #onInvalid(from: PeerId, topic: string): void {
    this.#router.counters.invalid++
    this.#router.scores.deliverInvalid(from, topic)
  }

  #onNew(from: PeerId, mesh: Mesh, id: MessageId, message: PubSubMessage): void {
    const { env, promises, options } = this.#router
    const seen = this.#router.seen.add(id, from, env.now())
    promises.fulfill(id)
    this.#lazy.onFirstArrival(mesh, id, message, from)
    if ((message.data?.length ?? 0) >= options.dontWantBytes) this.#sendDontWant(mesh, id, message, from)
    const verdict = this.#validate?.(message, id, from) ?? 'accept'
    if (verdict === 'defer') this.#defer(id, message, from, seen)
    else this.#decide(id, message, from, seen, verdict)
  }

  /** Sends IDONTWANT for a large message, so that mesh peers do not send duplicates. */
  #sendDontWant(mesh: Mesh, id: MessageId, message: PubSubMessage, from: PeerId): void {
    const rpc: Rpc = { tag: PUBSUB_TAGS.rpc, control: { dontWant: [{ ids: [id] }] } }
    const tree = mesh.links.treeFor(message.from)
    for (const peer of mesh.peers) {
      if (peer === from || (this.#router.modes.lazyMesh && mesh.links.isLazy(peer, tree))) continue
      this.#router.counters.dontWants++
      this.#router.send(peer, rpc)
    }
  }

  #defer(id: MessageId, message: PubSubMessage, via: PeerId, seen: Seen): void {
    const { maxPendingValidations } = this.#router.options
    this.#release(id)
    if (this.#pending.size < maxPendingValidations && this.#pendingBytes < MAX_PENDING_BYTES) {
      this.#pendingBytes += sizeOfMessage(message)
      this.#pending.set(id, { message, via })
      return
    }
    this.#router.counters.throttled++
    seen.state = 'ignored'
  }

  #release(id: MessageId): void {
    const pending = this.#pending.get(id)
    if (pending !== undefined) this.#pendingBytes -= sizeOfMessage(pending.message)
    this.#pending.delete(id)
  }

  #onDuplicate(from: PeerId, mesh: Mesh, id: MessageId, message: PubSubMessage, seen: Seen): void {
    const { counters, cache, env, scores } = this.#router
    counters.duplicates++
    const cached = cache.get(id)
    if (cached !== undefined && !looksEqual(cached.data, message.data)) counters.conflicts++ // cannot determine which peer is at fault
    if (seen.via[0] !== from) this.#lazy.onDuplicate(mesh, message, from)
    if (seen.state === 'rejected') return this.#onInvalid(from, mesh.topic)
    if (seen.via.includes(from) || seen.via.length >= MAX_SENDERS) return
    seen.via.push(from)
    if (seen.state === 'accepted') scores.deliverDuplicate(from, mesh.topic, env.now() - seen.acceptedAt)
  }

  #decide(id: MessageId, message: PubSubMessage, via: PeerId, seen: Seen, verdict: Verdict): void {
    const { env, scores } = this.#router
    const topic = message.topic ?? ''
    if (verdict === 'ignore') seen.state = 'ignored'
    else if (verdict === 'reject') {
      seen.state = 'rejected'
      for (const peer of seen.via) this.#onInvalid(peer, topic)
    } else {
      seen.state = 'accepted'
      seen.acceptedAt = env.now()
      scores.deliverFirst(via, topic)
      for (const peer of seen.via) if (peer !== via) scores.deliverDuplicate(peer, topic, 0)
      this.#accept(id, message, via, seen.via)
    }
  }

  #accept(id: MessageId, message: PubSubMessage, via: PeerId, exclude: readonly PeerId[]): void {
    const { cache, meshes, modes } = this.#router
    const next = modes.countHops ? { ...message, hops: (message.hops ?? 0) + 1 } : message
    cache.put(id, next)
    const mesh = meshes.get(message.topic ?? '')
    if (mesh === undefined) return
    this.#lazy.send(mesh, id, next, exclude)
    deliverMessage(this.#router, id, message, via)
  }
}

/** Cheaply compares two bodies by their length and first bytes. */
function looksEqual(a: Uint8Array = EMPTY, b: Uint8Array = EMPTY): boolean {
  if (a === b) return true
  return a.length === b.length && a.subarray(0, COMPARED_BYTES).every((byte, i) => byte === b[i])
}

const EMPTY = new Uint8Array(0)
const COMPARED_BYTES = 256
/** The maximum combined size of a signature and its public key. With 8192-bit RSA, they take about 2100 bytes. */
const MAX_PROOF_BYTES = 4096
/** The maximum total size of the messages that wait for validation. */
const MAX_PENDING_BYTES = 64 * 1024 * 1024
