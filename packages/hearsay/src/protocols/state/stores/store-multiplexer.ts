import { toHex } from '../../../base/hex.ts'
import type { Env, PeerId } from '../../../core/env.ts'
import type { LayerEvent } from '../../../core/event.ts'
import type { Layer } from '../../../core/layer.ts'
import type { Message } from '../../../core/message.ts'
import type { PeerDiscovery, PeersFoundEvent, PeerSampler } from '../../../core/ports.ts'
import { STORE_TAGS } from '../store/messages.ts'
import type { StoreOptions } from '../store/options.ts'
import { StoreReplica, type StoreReplicaSetup } from '../store/store-replica.ts'
import { MAX_FRAGMENTED_BYTES, FRAGMENT_TIMERS, Fragmenter } from '../values/fragmenter.ts'
import { CatchUpTracker } from './catch-up-tracker.ts'
import type { StoreMultiplexerEvent } from './events.ts'
import { type Addressed, type StoreHeader, type StoreMultiplexerMessage, STORES_TAGS } from './messages.ts'
import { rendezvousKey, storeWireId, type MultiplexedStore } from './multiplexed-store.ts'
import { decodeMessage, encodeMessage } from './protocol.ts'
import { StorePeers } from './store-peers.ts'
import { STORE_TIMERS, StoreEnv, TIMER_KEYS } from './store-env.ts'

const TIMER = { ...FRAGMENT_TIMERS, discovery: 4 } as const

/** How long to look for peers before assuming that no other node has the store open. The same as for CRDTs. */
const DISCOVERY_TIMEOUT_MS = 2000
/** Larger messages are fragmented. A connection's packet limit is twice the size of a record batch. */
const MAX_UNFRAGMENTED_BYTES = 98_304

/** The tags of the messages that are addressed to one store. */
const PER_STORE_TAGS: ReadonlySet<number> = new Set([...Object.values(STORE_TAGS), STORES_TAGS.closed])

/** The dependencies of a {@link StoreMultiplexer}. */
export interface StoreMultiplexerPorts {
  /** Finds the peers that have the same store open. */
  readonly rendezvous: PeerDiscovery
  /** The members that support stores. */
  readonly members: PeerSampler
}

/**
 * The protocol layer that runs all named stores of a node. Each store syncs only with the peers that have it open.
 *
 * @example
 * const createStores = (ports: StoreMultiplexerPorts) => new StoreMultiplexer(env, ports)
 */
export class StoreMultiplexer implements Layer<StoreMultiplexerMessage> {
  readonly eventTypes: readonly string[] = ['peers-found']
  readonly #env: Env<StoreMultiplexerMessage>
  readonly #ports: StoreMultiplexerPorts
  readonly #fragmenter: Fragmenter<typeof STORES_TAGS>
  /** Open stores by wire id. */
  readonly #open = new Map<number, MultiplexedStore>()
  #lastId = 0

  constructor(env: Env<StoreMultiplexerMessage>, ports: StoreMultiplexerPorts) {
    this.#env = env
    this.#ports = ports
    this.#fragmenter = new Fragmenter(env, STORES_TAGS)
  }

  /**
   * Opens a store from its storage and starts looking for peers.
   * @throws {Error} If the store is already open.
   * @throws {OptionError} If an option is invalid.
   */
  open(name: string, setup: StoreReplicaSetup, options: Partial<StoreOptions> = {}): MultiplexedStore {
    const number = storeWireId(name)
    if (this.#open.has(number)) throw new Error(`store "${name}" is already open`)
    const id = ++this.#lastId
    const traffic = { recordsSent: 0, recordsReceived: 0 }
    const isCatchingUp = (): boolean => open.catchUp !== undefined
    const peers = new StorePeers(this.#ports.rendezvous, isCatchingUp, () => this.#env.random())
    const sender = (): StoreHeader => ({ store: number, isCatchingUp: isCatchingUp() })
    const env = new StoreEnv(this.#env, { name, id, sender }, (to, message, size) => {
      traffic.recordsSent += recordsIn(message)
      this.#send(to, message as Addressed, size)
    })
    const store = new StoreReplica(env, peers, setup, options)
    const open: MultiplexedStore = { id, name, store, peers, traffic, catchUp: new CatchUpTracker(peers, undefined) }
    this.#open.set(number, open)
    store.start()
    this.#ports.rendezvous.register(rendezvousKey(name))
    this.#env.setTimer(DISCOVERY_TIMEOUT_MS, TIMER.discovery, id)
    return open
  }

  /**
   * Syncs a store with a peer. Emits `store-ready` when done, or when no peer has the store open. Peers that are still
   * catching up count only if there are no others. Call it after the node has joined its cluster.
   */
  catchUp(name: string): void {
    const open = this.#open.get(storeWireId(name))
    if (open === undefined) return
    open.catchUp = new CatchUpTracker(open.peers, open.store.comparison)
    open.store.compare()
    this.findPeers(name)
    const isAlone = this.#ports.members.neighbors.length === 0
    this.#env.setTimer(isAlone ? 0 : DISCOVERY_TIMEOUT_MS, TIMER.discovery, open.id)
  }

  /** Looks for more peers that have a store open. */
  findPeers(name: string): void {
    this.#ports.rendezvous.lookup(rendezvousKey(name))
  }

  /** Closes a store. Writes that become durable afterward are still pushed to peers. */
  close(name: string): void {
    if (this.#open.delete(storeWireId(name))) this.#ports.rendezvous.leave(rendezvousKey(name))
  }

  start(): void {}

  onTimer(kind: number, key: number): void {
    if (kind >= STORE_TIMERS)
      this.#byId(Math.floor(key / TIMER_KEYS))?.store.onTimer(kind - STORE_TIMERS, key % TIMER_KEYS)
    else if (kind === TIMER.discovery) this.#onDiscoveryTimeout(this.#byId(key))
    else this.#fragmenter.onTimer(kind, key)
  }

  onMessage(from: PeerId, message: StoreMultiplexerMessage): void {
    if (!this.#ports.rendezvous.includes(from)) return
    if (message.tag === STORES_TAGS.part || message.tag === STORES_TAGS.more)
      for (const { store } of this.#open.values()) store.onPeerActivity(from)
    switch (message.tag) {
      case STORES_TAGS.part:
        return this.#onReassembled(from, this.#fragmenter.onFragment(from, message))
      case STORES_TAGS.more:
        return this.#fragmenter.onFragmentRequest(from, message)
      case STORES_TAGS.closed:
        return this.#open.get(message.store)?.peers.remove(from)
      default:
        return this.#deliver(from, message)
    }
  }

  onEvent(event: LayerEvent): void {
    const discoveryEvent = event as PeersFoundEvent
    if (discoveryEvent.type === 'peers-found') this.#onPeersFound(discoveryEvent)
  }

  #byId(id: number): MultiplexedStore | undefined {
    for (const open of this.#open.values()) if (open.id === id) return open
    return undefined
  }

  #onPeersFound({ interest, peers }: PeersFoundEvent): void {
    const key = toHex(interest)
    const open = [...this.#open.values()].find(({ name }) => toHex(rendezvousKey(name)) === key)
    if (open === undefined || peers.length === 0) return
    const hadCaughtUpPeer = open.peers.caughtUp.length > 0
    for (const peer of peers) open.peers.add(peer)
    if (open.catchUp !== undefined && !hadCaughtUpPeer) open.store.compare()
  }

  #deliver(from: PeerId, message: Addressed): void {
    const open = this.#open.get(message.store)
    if (open === undefined) {
      this.#env.send(from, { tag: STORES_TAGS.closed, store: message.store }, 'connection')
      return
    }
    open.peers.update(from, message.isCatchingUp)
    open.traffic.recordsReceived += recordsIn(message)
    open.store.onMessage(from, message)
    if (open.catchUp?.onMessage(open.store.comparison, message.isCatchingUp) === true) this.#onReady(open)
  }

  #onDiscoveryTimeout(open: MultiplexedStore | undefined): void {
    if (open?.catchUp === undefined) return
    if (open.catchUp.onTimeout()) this.#onReady(open)
    else this.#env.setTimer(DISCOVERY_TIMEOUT_MS, TIMER.discovery, open.id)
  }

  #onReady(open: MultiplexedStore): void {
    open.catchUp = undefined
    this.#emit({ type: 'store-ready', store: open.name })
  }

  /** Always uses a connection, which is reliable and works where datagrams are blocked. */
  #send(to: PeerId, message: Addressed, size: number): void {
    if (size <= MAX_UNFRAGMENTED_BYTES) return this.#env.send(to, message, 'connection')
    if (size <= MAX_FRAGMENTED_BYTES) return this.#fragmenter.send(to, encodeMessage(message))
    const reason = `dropped a message of ${size} bytes: the limit is ${MAX_FRAGMENTED_BYTES}`
    const store = this.#open.get(message.store)?.name ?? ''
    this.#emit({ type: 'store-rejected', from: this.#env.self, key: undefined, reason, store })
  }

  #onReassembled(from: PeerId, payload: Uint8Array | undefined): void {
    if (payload === undefined) return
    const message = decodeMessage(payload)
    if (message !== undefined && PER_STORE_TAGS.has(message.tag)) return this.onMessage(from, message)
    const reason = 'the reassembled fragments are not a store message'
    this.#emit({ type: 'store-rejected', from, key: undefined, reason, store: '' })
  }

  #emit(event: StoreMultiplexerEvent): void {
    this.#env.emit(event)
  }
}

function recordsIn(message: Message): number {
  return (message as { readonly records?: readonly Uint8Array[] }).records?.length ?? 0
}
