import { below, uint48, unit } from '../../../base/rng.ts'
import { toHex } from '../../../base/hex.ts'
import type { Env, PeerId } from '../../../core/env.ts'
import type { Event } from '../../../core/event.ts'
import type { Layer } from '../../../core/layer.ts'
import type {
  DeliveredEvent,
  Dissemination,
  Meetings,
  MemberGoneEvent,
  MemberJoinedEvent,
  MetEvent,
  PeerSampler,
} from '../../../core/ports.ts'
import { VALUES_TAGS } from '../../../core/tags.ts'
import type { HybridClock } from '../clocks/hybrid-clock.ts'
import type { Crdt, State } from '../crdt/crdt.ts'
import { Replica } from '../crdt/replica.ts'
import { ByteReader } from '../encoding/byte-reader.ts'
import { DecodeError } from '../encoding/decode-error.ts'
import { type Change, decodeChanges, encodeChanges } from './changes.ts'
import type { ValuesEvent } from './events.ts'
import { encodeLetter, type Letter, readLetter } from './letter.ts'
import { NOT_OPEN, type ValueDigest, type ValuesMessage } from './messages.ts'
import { OpenValue } from './open-value.ts'
import { Outbox } from './outbox.ts'
import { MAX_LETTER_BYTES, PARCEL_TIMERS, Parcels } from './parcels.ts'

const TIMER = { send: 0, reconcile: 1, ...PARCEL_TIMERS } as const

/** Changes of so long are sent as one, ms. Our choice: nobody sees it, and a burst becomes one message. */
const GATHER_MS = 5
/** Whoever has heard of nobody for so long is the only one who has a value open, ms: three round trips of a wide area. Our choice. */
const PATIENCE_MS = 2000

/** What the layer stands on. */
export interface ValuesPorts {
  /** Brings changes to everybody, as a rule. */
  readonly broadcasts: Dissemination
  /** Brings together those who have the same value open. */
  readonly meetings: Meetings
  /** Members that may have any value open: asked if nobody is known who has this one. */
  readonly members: PeerSampler
}

/**
 * Replicated values by name. What changes is broadcast; what was missed is found by anti-entropy between those who have
 * the value open: a hash, then, if it differs, an outline for what it lacks, both ways. The less happens, the longer the
 * pauses (Levis, Clausen, Hui, Gnawali, Ko, "The Trickle Algorithm", RFC 6206, section 4.2).
 */
export class Values implements Layer<ValuesMessage> {
  readonly hears: readonly string[] = ['delivered', 'met', 'member-joined', 'member-gone']
  readonly #env: Env<ValuesMessage>
  readonly #node: string
  readonly #ports: ValuesPorts
  readonly #clock: HybridClock
  readonly #parcels: Parcels<typeof VALUES_TAGS>
  readonly #open = new Map<string, OpenValue>()
  readonly #random: () => number
  #lastId = 0
  #isGathering = false

  /** @param node this node's name */
  constructor(env: Env<ValuesMessage>, node: string, clock: HybridClock, ports: ValuesPorts) {
    this.#env = env
    this.#node = node
    this.#clock = clock
    this.#ports = ports
    this.#parcels = new Parcels(env, VALUES_TAGS)
    this.#random = () => env.random()
  }

  /**
   * Opens a value, which is empty until others are heard; `value-ready` tells when.
   * @throws Error if it is open
   */
  open<S extends State<S>, Api>(name: string, type: Crdt<S, Api>): Replica<S, Api> {
    if (this.#open.has(name)) throw new Error(`value "${name}" is open`)
    const outbox = new Outbox<S>(type)
    const replica = new Replica(type, {
      replica: `${this.#node}/${uint48(this.#random).toString(36)}`, // its state is not kept: it is another one each time
      clock: this.#clock,
      onDelta: (delta) => {
        outbox.add(delta)
        this.#onOwnChange(value)
      },
    })
    const value = new OpenValue(++this.#lastId, name, type.kind, replica, outbox)
    this.#open.set(name, value)
    this.#fallBehind(value)
    this.#ports.meetings.attend(value.interest)
    return replica
  }

  /** Hears from another what it has of an open value; `value-ready` tells when, or that there is no other. */
  catchUp(name: string): void {
    const value = this.#open.get(name)
    if (value === undefined) return
    this.#fallBehind(value)
    this.#ports.meetings.look(value.interest)
  }

  /** Sends what waits, and lets go of the value: it lives on with those who have it open. */
  close(name: string): void {
    const value = this.#open.get(name)
    if (value === undefined) return
    value.copy.attentive.onEnd?.()
    this.#send()
    this.#open.delete(name)
    this.#env.clearTimer(value.timer)
    this.#ports.meetings.leave(value.interest)
  }

  start(): void {}

  onTimer(kind: number, key: number): void {
    if (kind === TIMER.send) this.#send()
    else if (kind === TIMER.reconcile) this.#reconcile(key)
    else this.#parcels.onTimer(kind, key)
  }

  onMessage(from: PeerId, message: ValuesMessage): void {
    if (!this.#ports.meetings.includes(from)) return
    if (message.tag === VALUES_TAGS.digest) return this.#onDigest(from, message)
    if (message.tag === VALUES_TAGS.more) return this.#parcels.onMore(from, message)
    const letter = this.#parcels.take(from, message)
    if (letter !== undefined) this.#guarded(from, '', () => this.#onLetter(from, readLetter(new ByteReader(letter))))
  }

  onEvent(event: Event): void {
    const fact = event as DeliveredEvent | MetEvent | MemberJoinedEvent | MemberGoneEvent
    if (fact.type === 'delivered' && fact.from !== this.#env.self) this.#onBroadcast(fact.payload)
    else if (fact.type === 'met') this.#onMet(fact)
    else if (fact.type === 'member-joined') for (const value of this.#open.values()) this.#hurry(value)
    else if (fact.type === 'member-gone') for (const value of this.#open.values()) onNodeGone(value, fact.member.node)
  }

  /** Whoever is met in the meantime is asked. */
  #fallBehind(value: OpenValue): void {
    value.isBehind = true
    value.askedAt = Number.NEGATIVE_INFINITY
    value.hurry()
    this.#pause(value)
  }

  #onOwnChange(value: OpenValue): void {
    this.#onNews(value)
    if (this.#isGathering) return
    this.#isGathering = true
    this.#env.setTimer(GATHER_MS, TIMER.send, 0)
  }

  #onNews(value: OpenValue): void {
    value.onChange()
    this.#hurry(value)
    this.#emit({ type: 'value-changed', name: value.name })
  }

  #send(): void {
    this.#isGathering = false
    const changes: Change[] = []
    for (const { name, kind, outbox } of this.#open.values()) {
      const delta = outbox.take()
      if (delta !== undefined) changes.push({ name, kind, delta })
    }
    for (const payload of encodeChanges(changes)) this.#ports.broadcasts.broadcast(payload)
  }

  /** What cannot be taken in is passed over: reconciliation finds who has it, and tells. */
  #onBroadcast(payload: Uint8Array): void {
    for (const { name, kind, delta } of decodeChanges(payload) ?? []) {
      const value = this.#open.get(name)
      if (value?.kind === kind) unlessUnreadable(() => this.#merge(value, delta))
    }
  }

  #merge(value: OpenValue, delta: Uint8Array): void {
    if (delta.length > 0 && value.copy.receive(delta)) this.#onNews(value)
  }

  #onMet({ interest, peers }: MetEvent): void {
    const key = toHex(interest)
    const value = [...this.#open.values()].find((one) => toHex(one.interest) === key)
    if (value === undefined) return
    for (const peer of peers) value.partners.set(peer, true)
    if (value.isBehind) this.#askSomebody(value)
  }

  #hurry(value: OpenValue): void {
    if (value.hurry()) this.#pause(value)
  }

  /** Half of the pause is left to chance, so that not all speak at once. */
  #pause(value: OpenValue): void {
    this.#env.clearTimer(value.timer)
    const delayMs = value.isBehind ? this.#patienceMs : value.pauseMs * (0.5 + unit(this.#random) / 2)
    value.timer = this.#env.setTimer(delayMs, TIMER.reconcile, value.id)
  }

  /** Where nobody is there is nobody to wait for. */
  get #patienceMs(): number {
    return this.#ports.members.neighbours.length === 0 ? 0 : PATIENCE_MS
  }

  #reconcile(id: number): void {
    const value = [...this.#open.values()].find((one) => one.id === id)
    if (value === undefined) return
    if (value.isBehind && this.#partnerOf(value) === undefined) this.#onReady(value) // nobody else has it
    if (value.isBehind) this.#askSomebody(value)
    else {
      const partner = this.#partnerOf(value) ?? this.#ports.members.sample(1)[0]
      if (partner !== undefined) this.#tell(partner, value.name, value.hash, false)
      value.rest()
    }
    this.#pause(value)
  }

  #partnerOf({ partners }: OpenValue): PeerId | undefined {
    const live = [...partners.keys()].filter((peer) => this.#ports.meetings.includes(peer))
    return live[below(this.#random, live.length)]
  }

  /** Several may tell of others at the same moment: one of these is asked. */
  #askSomebody(value: OpenValue): void {
    const partner = this.#partnerOf(value)
    if (partner === undefined || this.#env.now() - value.askedAt < PATIENCE_MS / 2) return
    value.askedAt = this.#env.now()
    this.#ask(partner, value, false)
  }

  #onDigest(from: PeerId, { name, hash, isBack }: ValueDigest): void {
    const value = this.#open.get(name)
    if (value === undefined) {
      if (hash !== NOT_OPEN) this.#tell(from, name, NOT_OPEN, true)
    } else if (hash === NOT_OPEN) value.partners.delete(from)
    else {
      value.partners.set(from, true)
      if (hash !== value.hash) this.#ask(from, value, isBack)
    }
  }

  #onLetter(from: PeerId, letter: Letter): void {
    const value = this.#open.get(letter.name)
    if (value === undefined) return this.#tell(from, letter.name, NOT_OPEN, true)
    value.partners.set(from, true)
    this.#guarded(from, value.name, () => {
      if (letter.content === 'outline') this.#answer(from, value, letter)
      else this.#takeOver(from, value, letter)
    })
  }

  /** Who asks for a value of another kind is answered too: so both hear of it. */
  #answer(from: PeerId, value: OpenValue, { kind, hash, isBack, bytes }: Letter): void {
    const isSame = kind === value.kind
    const delta = isSame && hash !== value.hash ? value.copy.since(bytes) : undefined
    this.#write(from, value, { content: 'delta', isBack, bytes: delta ?? new Uint8Array(0) })
    if (!isSame) this.#refuseKind(from, value, kind)
  }

  #takeOver(from: PeerId, value: OpenValue, { kind, hash, isBack, bytes }: Letter): void {
    if (kind !== value.kind) return this.#refuseKind(from, value, kind)
    this.#merge(value, bytes)
    if (value.isBehind) this.#onReady(value)
    if (!isBack && hash !== value.hash) this.#tell(from, value.name, value.hash, true)
  }

  #onReady(value: OpenValue): void {
    value.isBehind = false
    onNodeGone(value, this.#node) // what this node was before it began anew
    this.#emit({ type: 'value-ready', name: value.name })
  }

  #ask(to: PeerId, value: OpenValue, isBack: boolean): void {
    this.#write(to, value, { content: 'outline', isBack, bytes: value.copy.outline() })
  }

  #write(to: PeerId, { name, kind, hash }: OpenValue, what: Pick<Letter, 'content' | 'isBack' | 'bytes'>): void {
    const letter = encodeLetter({ name, kind, hash, ...what })
    if (letter.length <= MAX_LETTER_BYTES) this.#parcels.send(to, letter)
    else this.#refuse(to, name, `it takes ${letter.length} bytes, and ${MAX_LETTER_BYTES} are the most`)
  }

  #tell(to: PeerId, name: string, hash: number, isBack: boolean): void {
    this.#env.send(to, { tag: VALUES_TAGS.digest, name, hash, isBack }, 'link')
  }

  #refuseKind(peer: PeerId, value: OpenValue, kind: string): void {
    this.#refuse(peer, value.name, `its kind is ${kind} there, and ${value.kind} here`)
  }

  /** The two copies stay apart, so the peer is nobody to wait for. */
  #refuse(peer: PeerId, name: string, reason: string): void {
    this.#open.get(name)?.partners.delete(peer)
    this.#emit({ type: 'value-refused', name, peer, reason })
  }

  #guarded(peer: PeerId, name: string, read: () => void): void {
    const wrong = unlessUnreadable(read)
    if (wrong !== undefined) this.#refuse(peer, name, wrong)
  }

  #emit(event: ValuesEvent): void {
    this.#env.emit(event)
  }
}

/** Replicas of a node are named after it. */
function onNodeGone({ copy }: OpenValue, node: string): void {
  copy.attentive.onGone?.(`${node}/`)
}

/** @returns what is wrong with what was read, if anything */
function unlessUnreadable(read: () => void): string | undefined {
  try {
    read()
    return undefined
  } catch (error) {
    if (error instanceof DecodeError) return error.message
    throw error
  }
}
