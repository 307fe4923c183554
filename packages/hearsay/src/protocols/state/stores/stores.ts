import { toHex } from '../../../base/hex.ts'
import type { Env, PeerId } from '../../../core/env.ts'
import type { Event } from '../../../core/event.ts'
import type { Layer } from '../../../core/layer.ts'
import type { Message } from '../../../core/message.ts'
import type { Meetings, MetEvent, PeerSampler } from '../../../core/ports.ts'
import { STORE_TAGS, STORES_TAGS } from '../../../core/tags.ts'
import type { StoreOptions } from '../store/options.ts'
import { Store, type StoreSetup } from '../store/store.ts'
import { MAX_LETTER_BYTES, PARCEL_TIMERS, Parcels } from '../values/parcels.ts'
import { Arrival } from './arrival.ts'
import type { StoresEvent } from './events.ts'
import type { Addressed, MessageBytes, StoreSender, StoresMessage } from './messages.ts'
import { interestIn, numberOf, type OpenStore } from './open-store.ts'
import { Partners } from './partners.ts'
import { STORE_TIMERS, StoreEnv, TIMER_KEYS } from './store-env.ts'

const TIMER = { ...PARCEL_TIMERS, patience: 4 } as const

/** Whoever has heard of nobody for so long is the only one who has a store open, ms: as for replicated values. */
const PATIENCE_MS = 2000
/** A packet of a link takes twice as much as a portion of records; what is larger goes in parts. */
const WHOLE_BYTES = 98_304

/** The messages that belong to one store. */
const OF_A_STORE: ReadonlySet<number> = new Set([...Object.values(STORE_TAGS), STORES_TAGS.closed])

/** What the layer stands on. */
export interface StoresPorts {
  /** Brings together those who have the same store open. */
  readonly meetings: Meetings
  /** Members that may have any store open. */
  readonly members: PeerSampler
  /** For what is too large for a packet. */
  readonly bytes: MessageBytes
}

/** The stores of a node, by name. Each is compared only with those who have it open too. */
export class Stores implements Layer<StoresMessage> {
  readonly hears: readonly string[] = ['met']
  readonly #env: Env<StoresMessage>
  readonly #ports: StoresPorts
  readonly #parcels: Parcels<typeof STORES_TAGS>
  /** By what messages call them. */
  readonly #open = new Map<number, OpenStore>()
  #lastId = 0

  constructor(env: Env<StoresMessage>, ports: StoresPorts) {
    this.#env = env
    this.#ports = ports
    this.#parcels = new Parcels(env, STORES_TAGS)
  }

  /**
   * Opens a store with what its storage has. Others are looked for at once.
   * @throws Error if it is open; OptionError
   */
  open(name: string, setup: StoreSetup, options: Partial<StoreOptions> = {}): OpenStore {
    const number = numberOf(name)
    if (this.#open.has(number)) throw new Error(`store "${name}" is open`)
    const id = ++this.#lastId
    const traffic = { recordsSent: 0, recordsReceived: 0 }
    const isBehind = (): boolean => open.arrival !== undefined
    const partners = new Partners(this.#ports.meetings, isBehind, () => this.#env.random())
    const sender = (): StoreSender => ({ store: number, isBehind: isBehind() })
    const env = new StoreEnv(this.#env, { name, id, sender }, (to, message, size) => {
      traffic.recordsSent += recordsIn(message)
      this.#send(to, message as Addressed, size)
    })
    const store = new Store(env, partners, setup, options)
    const open: OpenStore = { id, name, store, partners, traffic, arrival: new Arrival(partners, undefined) }
    this.#open.set(number, open)
    store.start()
    this.#ports.meetings.attend(interestIn(name))
    this.#env.setTimer(PATIENCE_MS, TIMER.patience, id)
    return open
  }

  /**
   * Hears what others have now; `store-ready` tells when, or that no other has the store open. Others that have just opened
   * it do not count, unless there are only such. Needed once this node has joined its cluster.
   */
  catchUp(name: string): void {
    const open = this.#open.get(numberOf(name))
    if (open === undefined) return
    open.arrival = new Arrival(open.partners, open.store.comparison)
    open.store.compare()
    this.#ports.meetings.look(interestIn(name))
    const isAlone = this.#ports.members.neighbours.length === 0
    this.#env.setTimer(isAlone ? 0 : PATIENCE_MS, TIMER.patience, open.id)
  }

  /** Lets go of a store. What becomes durable afterwards is still told to others. */
  close(name: string): void {
    if (this.#open.delete(numberOf(name))) this.#ports.meetings.leave(interestIn(name))
  }

  start(): void {}

  onTimer(kind: number, key: number): void {
    if (kind >= STORE_TIMERS)
      this.#byId(Math.floor(key / TIMER_KEYS))?.store.onTimer(kind - STORE_TIMERS, key % TIMER_KEYS)
    else if (kind === TIMER.patience) this.#onPatienceOver(this.#byId(key))
    else this.#parcels.onTimer(kind, key)
  }

  onMessage(from: PeerId, message: StoresMessage): void {
    if (!this.#ports.meetings.includes(from)) return
    if (message.tag === STORES_TAGS.part || message.tag === STORES_TAGS.more)
      for (const { store } of this.#open.values()) store.onSign(from)
    switch (message.tag) {
      case STORES_TAGS.part:
        return this.#onLetter(from, this.#parcels.take(from, message))
      case STORES_TAGS.more:
        return this.#parcels.onMore(from, message)
      case STORES_TAGS.closed:
        return this.#open.get(message.store)?.partners.remove(from)
      default:
        return this.#deliver(from, message)
    }
  }

  onEvent(event: Event): void {
    const fact = event as MetEvent
    if (fact.type === 'met') this.#onMet(fact)
  }

  #byId(id: number): OpenStore | undefined {
    for (const open of this.#open.values()) if (open.id === id) return open
    return undefined
  }

  #onMet({ interest, peers }: MetEvent): void {
    const key = toHex(interest)
    const open = [...this.#open.values()].find(({ name }) => toHex(interestIn(name)) === key)
    if (open === undefined || peers.length === 0) return
    const hadSteady = open.partners.steady.length > 0
    for (const peer of peers) open.partners.meet(peer)
    if (open.arrival !== undefined && !hadSteady) open.store.compare()
  }

  #deliver(from: PeerId, message: Addressed): void {
    const open = this.#open.get(message.store)
    if (open === undefined) {
      this.#env.send(from, { tag: STORES_TAGS.closed, store: message.store }, 'link')
      return
    }
    open.partners.hear(from, message.isBehind)
    open.traffic.recordsReceived += recordsIn(message)
    open.store.onMessage(from, message)
    if (open.arrival?.onHeard(open.store.comparison, message.isBehind) === true) this.#onReady(open)
  }

  #onPatienceOver(open: OpenStore | undefined): void {
    if (open?.arrival === undefined) return
    if (open.arrival.onPatienceOver()) this.#onReady(open)
    else this.#env.setTimer(PATIENCE_MS, TIMER.patience, open.id)
  }

  #onReady(open: OpenStore): void {
    open.arrival = undefined
    this.#emit({ type: 'store-ready', store: open.name })
  }

  /** Links bring all in order, and pass where datagrams do not. */
  #send(to: PeerId, message: Addressed, size: number): void {
    if (size <= WHOLE_BYTES) return this.#env.send(to, message, 'link')
    if (size <= MAX_LETTER_BYTES) return this.#parcels.send(to, this.#ports.bytes.write(message))
    const reason = `a message of ${size} bytes is not sent: ${MAX_LETTER_BYTES} are the most`
    const store = this.#open.get(message.store)?.name ?? ''
    this.#emit({ type: 'store-refused', from: this.#env.self, key: undefined, reason, store })
  }

  #onLetter(from: PeerId, letter: Uint8Array | undefined): void {
    if (letter === undefined) return
    const message = this.#ports.bytes.read(letter)
    if (message !== undefined && OF_A_STORE.has(message.tag)) return this.onMessage(from, message as StoresMessage)
    const reason = 'what came in parts is no message of a store'
    this.#emit({ type: 'store-refused', from, key: undefined, reason, store: '' })
  }

  #emit(event: StoresEvent): void {
    this.#env.emit(event)
  }
}

function recordsIn(message: Message): number {
  return (message as { readonly records?: readonly Uint8Array[] }).records?.length ?? 0
}
