import { encodeUtf8, hashText, sampleItems, SipHash } from 'hearsay-common'
import type { Env, PeerId } from '../../../core/env.ts'
import { invariant } from '../../../core/invariant.ts'
import type { PeerDiscovery, PeerSearch, StoredCopiesPort } from '../../../core/ports.ts'
import { sha256 } from '../../../core/sha256.ts'
import { CatchUp } from './catch-up.ts'
import type { StoreSettingsEvent } from './events.ts'
import { Handover, type HandoverResult } from './handover.ts'
import { type Addressed, MAX_LISTED_PEERS, REPLICA_STATUS, type StoreHello, STORES_TAGS } from './messages.ts'
import { STORE_TAGS } from './replica/messages.ts'
import type { StoreOptions } from './replica/options.ts'
import { StoreReplica, type StoreReplicaSetup } from './replica/store-replica.ts'
import { recordsIn, StoreEnv } from './store-env.ts'
import { hasStatus, type StoreMembers, type StorePeer, StorePeers } from './store-peers.ts'

const HASH = new SipHash(new Uint8Array(16))

/** Returns the 48-bit id that identifies a store in messages. */
export function storeWireId(name: string): number {
  return HASH.hash48(encodeUtf8(name))
}

/** The dependencies of a `StoreMultiplexer`. */
export interface StoreMultiplexerPorts {
  /** Finds the peers that have the same store open. */
  readonly rendezvous: PeerDiscovery
  readonly members: StoreMembers
  /** Returns the names of the live members whose version of the store or rendezvous protocol is incompatible. */
  readonly incompatible: () => readonly string[]
  /** This node's instance id. */
  readonly instance: number
  /** Returns whether this node has joined its cluster, or knows that it is the first member. */
  readonly hasJoined: () => boolean
  /** Whether this node is a visitor. No member then waits for its copy, or compares its settings. */
  readonly isVisitor?: boolean
}

/** The configuration of a {@link MultiplexedStore}. */
export interface MultiplexedStoreSetup extends Omit<StoreReplicaSetup, 'regions'> {
  /** The name of the store's value codec. Peers compare it with their own to detect a mismatch. */
  readonly codec?: string | undefined
  /** Default: the store syncs only with open replicas. */
  readonly storedCopies?: StoredCopiesPort | undefined
}

/** The timer kind for ticks. Lower numbers are reserved for the replica's timers. */
const TICK_TIMER = 16
/** The interval at which a catch-up or handover is retried. */
const TICK_MS = 250
/** The interval at which a hello is resent until the peer responds. */
const HELLO_RETRY_MS = 3000
/** How many bytes of received writes a replica keeps in memory while its storage is failing. */
const MAX_UNSAVED_BYTES = 33_554_432
const MESSAGE_BYTES = 1024
/** A setting's value is replaced by its hash if it exceeds this length. */
const MAX_SETTING_LENGTH = 200

/**
 * One open store on a node. It owns the replica and finds peers. It also runs the initial catch-up and the final
 * handover.
 */
export class MultiplexedStore {
  readonly name: string
  readonly wireId: number
  /** The rendezvous key. Nodes that have opened the store use it to find each other. */
  readonly interest: Uint8Array
  readonly replica: StoreReplica
  readonly peers: StorePeers
  readonly storedCopies: StoredCopiesPort | undefined
  recordsReceived = 0
  /** The number of records received from other regions. */
  crossRegionRecords = 0
  readonly #env: StoreEnv
  readonly #ports: StoreMultiplexerPorts
  readonly #settings: readonly string[]
  #status: number
  /** The peer search. Undefined until the node has joined its cluster. */
  #search: PeerSearch | undefined
  #catchUp: { readonly task: CatchUp; readonly callbacks: (() => void)[] } | undefined
  #handover: Handover | undefined
  #isTicking = false
  #unsavedBytes = 0

  /**
   * @param id - Must differ from the id of every store that the node has opened before. @throws {HearsayError}
   *   `ERR_BAD_OPTION`
   */
  constructor(
    env: Env,
    ports: StoreMultiplexerPorts,
    { name, id }: { readonly name: string; readonly id: number },
    setup: MultiplexedStoreSetup,
    options: Partial<StoreOptions>,
  ) {
    this.name = name
    this.wireId = storeWireId(name)
    this.interest = sha256(encodeUtf8(`store ${name}`))
    this.#ports = ports
    this.storedCopies = setup.storedCopies
    this.#status = REPLICA_STATUS.catchingUp + (setup.storage === undefined ? 0 : REPLICA_STATUS.durable)
    this.#env = new StoreEnv(env, { name, id, header: () => ({ store: this.wireId, status: this.#status }) })
    this.peers = new StorePeers(ports.members, {
      location: ports.members.locationOf(env.self),
      instance: ports.instance,
      random: () => env.random(),
      isCatchingUp: () => this.isCatchingUp,
    })
    const isVisitor = (peer: PeerId): boolean => this.peers.isVisitor(peer)
    this.replica = new StoreReplica(this.#env, this.peers, { ...setup, regions: this.peers, isVisitor }, options)
    this.#settings = ports.isVisitor === true ? [] : sharedSettings(setup, this.replica.options)
  }

  get recordsSent(): number {
    return this.#env.recordsSent
  }

  /** Whether the replica's first sync is still in progress. */
  get isCatchingUp(): boolean {
    return (this.#status & REPLICA_STATUS.catchingUp) !== 0
  }

  /** Whether the replica's storage has failed. */
  get hasFailed(): boolean {
    return (this.#status & REPLICA_STATUS.failed) !== 0
  }

  /** The unreachable members that this replica is waiting for. Empty once the replica has caught up. */
  get missing(): readonly string[] {
    return this.isCatchingUp ? [...(this.#search?.missing ?? []), ...this.#ports.incompatible()] : []
  }

  /**
   * Advances the search for peers that have opened the store. Returns the search if it has finished, and undefined
   * otherwise.
   */
  finishSearch(): PeerSearch | undefined {
    this.#search?.poll()
    return this.#search?.isOver === true ? this.#search : undefined
  }

  start(): void {
    const { replica } = this
    replica.start()
    const hasState = (): boolean => !this.isCatchingUp || !replica.isLoaded || replica.size + replica.tombstones > 0
    this.#ports.rendezvous.register(this.interest, () => this.#ports.isVisitor !== true && hasState())
    this.catchUp(() => this.#setStatus(this.#status & ~REPLICA_STATUS.catchingUp))
  }

  /** Syncs with a peer, and then calls `callback`, even if there is no peer or the replica remains incomplete. */
  catchUp(callback: () => void): void {
    if (this.#catchUp !== undefined) return void this.#catchUp.callbacks.push(callback)
    const callbacks = [callback]
    const task = new CatchUp(this, () => {
      this.#catchUp = undefined
      if (this.replica.isComplete) this.replica.onCaughtUp()
      else this.#env.emit({ type: 'store-incomplete' })
      for (const done of callbacks) done()
    })
    this.#catchUp = { task, callbacks }
    this.findPeers()
  }

  /**
   * Hands all records over to a peer. From now on, this replica no longer confirms its peers' writes.
   * @param callback - Called when a peer has confirmed the handover, or when no peer is able to.
   */
  handOver(callback: (result: HandoverResult) => void): void {
    this.replica.leave()
    this.#setStatus(this.#status | REPLICA_STATUS.leaving)
    this.#handover = new Handover(this, (this.#status & REPLICA_STATUS.durable) !== 0, (result) => {
      this.#handover = undefined
      callback(result)
    })
    this.findPeers()
  }

  /** Tells the peers not to wait for this replica any more. */
  onStorageFailure(): void {
    this.replica.setStorageFailing(true)
    this.#setStatus(this.#status | REPLICA_STATUS.failed)
  }

  /**
   * Resumes syncing after the storage has recovered. Repairs the records that this replica failed to receive or send.
   */
  onStorageRecovery(): void {
    this.#unsavedBytes = 0
    this.replica.setStorageFailing(false)
    this.#setStatus(this.#status & ~REPLICA_STATUS.failed)
    this.catchUp(() => {})
  }

  /** Starts a new search for peers. Call this as soon as the node joins its cluster. */
  findPeers(): void {
    const { rendezvous, hasJoined } = this.#ports
    if (hasJoined()) this.#search = rendezvous.search(this.interest)
    rendezvous.lookup(this.interest)
    this.#advance()
  }

  /** Call it when the result of `storedCopies.isCollected()` may have changed. */
  onStoredCopies(): void {
    this.#advance()
  }

  /** Tells the peers that the store is closed. */
  close(): void {
    this.#ports.rendezvous.leave(this.interest)
    for (const { id } of [...this.peers.live, ...this.peers.visitors]) this.#env.send(id, { tag: STORES_TAGS.closed })
  }

  /** Sends a hello to the members that have reportedly opened the store. */
  onPeersFound(found: readonly PeerId[]): void {
    for (const id of found) {
      if (!this.#ports.members.includes(id) || this.peers.get(id) !== undefined) continue
      const peer = this.peers.add(id, false)
      if (peer !== undefined) this.#greet(peer)
    }
    this.#advance()
  }

  /**
   * Handles a member that has joined. If the member was already a peer, discards its old status, because the member may
   * have restarted.
   */
  onMemberJoined(id: PeerId): void {
    if (this.peers.get(id) === undefined) return
    this.peers.remove(id)
    this.onPeersFound([id])
  }

  onMemberGone(id: PeerId): void {
    const peer = this.peers.get(id)
    if (peer !== undefined && (peer.isVisitor || hasStatus(peer, 'leaving') === true)) this.peers.remove(id)
    this.peers.invalidate()
    this.replica.onPeerLost(id)
    this.#advance()
  }

  /** Sends the peer a new hello, because the last one may have been lost with the connection. */
  onConnectionLost(id: PeerId): void {
    const peer = this.peers.get(id)
    if (peer !== undefined) peer.status = undefined
    this.peers.invalidate()
    this.replica.onPeerLost(id)
    this.#tickLater()
  }

  onClosed(id: PeerId): void {
    this.peers.remove(id)
    this.replica.onPeerLost(id)
    this.#advance()
  }

  onMessage(from: PeerId, message: Addressed | StoreHello): void {
    const peer = this.peers.get(from) ?? this.peers.add(from, true)
    if (peer === undefined) return
    const hasChanged = peer.status !== message.status
    peer.status = message.status
    if (hasChanged) this.peers.invalidate()
    this.recordsReceived += recordsIn(message)
    if (!this.peers.isNearby(peer)) this.crossRegionRecords += recordsIn(message)
    if (message.tag === STORES_TAGS.hello) this.#onHello(peer, message)
    else if (this.#hasRoomFor(message)) this.replica.onMessage(from, message)
    if (hasChanged) this.#advance()
  }

  onTimer(kind: number, key: number): void {
    if (kind !== TICK_TIMER) return this.replica.onTimer(kind, key)
    this.#isTicking = false
    for (const peer of this.peers.live)
      if (peer.status === undefined && this.#env.now() - peer.greetedAt >= HELLO_RETRY_MS) this.#greet(peer)
    this.#catchUp?.task.onTick()
    this.#handover?.onTick()
    this.#tickLater()
  }

  checkInvariants(): void {
    this.replica.checkInvariants()
    invariant(!this.isCatchingUp || this.#catchUp !== undefined, 'a replica that is not ready is syncing')
    invariant(!this.#isBusy || this.#isTicking, 'a catch-up or a handover has a timer')
  }

  get #isBusy(): boolean {
    return this.#catchUp !== undefined || this.#handover !== undefined
  }

  #hasRoomFor(message: Addressed): boolean {
    if (!this.hasFailed || message.tag === STORE_TAGS.summarize || message.tag === STORE_TAGS.fetch) return true
    this.#unsavedBytes +=
      MESSAGE_BYTES + ('records' in message ? message.records.reduce((sum, { length }) => sum + length, 0) : 0)
    return this.#unsavedBytes <= MAX_UNSAVED_BYTES
  }

  #advance(): void {
    this.#catchUp?.task.advance()
    this.#handover?.advance()
    this.#tickLater()
  }

  #tickLater(): void {
    if (this.#isTicking || !(this.#isBusy || this.peers.live.some(({ status }) => status === undefined))) return
    this.#isTicking = true
    this.#env.setTimer(TICK_MS, TICK_TIMER, 0)
  }

  #onHello(peer: StorePeer, { wantsReply, settings, peers }: StoreHello): void {
    const known = this.peers.live.filter(({ id, status }) => id !== peer.id && status !== undefined)
    const listed = sampleItems(known, MAX_LISTED_PEERS, () => this.#env.random()).map(({ id }) => id)
    if (wantsReply) this.#sendHello(peer.id, false, listed)
    peer.mismatch = describeMismatch(this.#settings, settings)
    if (peer.mismatch !== undefined) {
      const event: StoreSettingsEvent = { type: 'store-settings', peer: peer.id, difference: peer.mismatch }
      this.#env.emit(event)
    }
    this.onPeersFound(peers)
  }

  #greet(peer: StorePeer): void {
    peer.greetedAt = this.#env.now()
    this.#sendHello(peer.id, true, [])
  }

  #setStatus(status: number): void {
    if (status === this.#status) return
    this.#status = status
    for (const { id } of [...this.peers.live, ...this.peers.failed, ...this.peers.visitors])
      this.#sendHello(id, false, [])
  }

  #sendHello(to: PeerId, wantsReply: boolean, peers: readonly PeerId[]): void {
    const hello = { tag: STORES_TAGS.hello, wantsReply, settings: this.#settings, peers }
    this.#env.send(to, hello)
  }
}

/** Returns the settings that should be equal on all replicas, each as `name=value`. */
function sharedSettings({ conflicts = {}, codec }: MultiplexedStoreSetup, options: StoreOptions): string[] {
  const policies = Object.entries(conflicts)
    .map(([prefix, policy]) => `${JSON.stringify(prefix)}: ${typeof policy === 'function' ? 'a function' : policy}`)
    .sort()
  const { tombstoneMs, maxValueBytes, maxKeys, causalMs } = options
  return Object.entries({ conflicts: `{${policies.join(', ')}}`, codec, tombstoneMs, maxValueBytes, maxKeys, causalMs })
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => [name, String(value)] as const)
    .map(([name, value]) => `${name}=${value.length > MAX_SETTING_LENGTH ? `#${hashText(value) >>> 0}` : value}`)
}

/** Describes how the peer's settings differ from this node's. Skips any setting that only one side has. */
function describeMismatch(ours: readonly string[], theirs: readonly string[]): string | undefined {
  const differences = ours.flatMap((setting) => {
    const start = setting.indexOf('=') + 1
    const other = theirs.find((candidate) => candidate.startsWith(setting.slice(0, start))) ?? setting
    const there = other.slice(start, start + MAX_SETTING_LENGTH)
    return other === setting ? [] : `${setting.slice(0, start - 1)} is ${setting.slice(start)} here and ${there} there`
  })
  return differences.length === 0 ? undefined : differences.join(', ')
}
