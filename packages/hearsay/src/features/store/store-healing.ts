import type { PeerId } from '../../core/env.ts'
import type { Context } from '../../plugin-api/context.ts'
import type { DataRepair, RepairProgress } from '../partition/index.ts'
import type { MultiplexedStore } from './protocol/multiplexed-store.ts'
import type { ReplicaDifference } from './protocol/replica/comparison.ts'

/**
 * The maximum number of syncs with one peer during verification. After that, any remaining differences are accepted,
 * because replicas under constant writes might never match.
 */
const MAX_ROUNDS = 3

/** The progress of healing one store with one peer. */
interface PeerProgress {
  isBusy: boolean
  /** Whether this node has received all the data that the peer had when healing started. */
  isRepaired: boolean
  /** How many times the peer has confirmed that it has all of this node's records. */
  rounds: number
  isVerified: boolean
}

/**
 * Syncs the stores after a partition, in two phases. In the repair phase, this node fetches its missing records from
 * every peer. In the verification phase, each peer fetches from this node until the replicas match.
 */
export class StoreHealing implements DataRepair {
  readonly #context: Context
  readonly #stores: () => readonly MultiplexedStore[]
  #progress = new WeakMap<MultiplexedStore, Map<PeerId, PeerProgress>>()

  /** @param stores - Returns the open stores. Healing skips a store if its storage has failed. */
  constructor(context: Context, stores: () => readonly MultiplexedStore[]) {
    this.#context = context
    this.#stores = () => stores().filter(({ hasFailed }) => !hasFailed)
  }

  get progress(): RepairProgress {
    const stores = this.#stores()
    const all = stores.flatMap((store) => store.peers.live.map(({ id }) => this.#progressOf(store, id)))
    return {
      replicas: stores.length,
      unrepaired: all.filter(({ isRepaired }) => !isRepaired).length,
      unverified: all.filter(({ isVerified }) => !isVerified).length,
    }
  }

  /**
   * Restarts healing. Also searches for each store's peers again, because a member might have opened a store while that
   * member was unreachable.
   */
  restart(): void {
    this.#progress = new WeakMap()
    for (const store of this.#stores()) this.#context.run(() => store.findPeers())
  }

  resume(): void {
    for (const store of this.#stores()) this.#context.run(() => this.#advance(store))
  }

  /**
   * Starts a store's next repair or verification. Repairs run one peer at a time, because parallel repairs would fetch
   * the same records.
   */
  #advance(store: MultiplexedStore): void {
    const peers = store.peers.live.map(({ id }) => ({ id, progress: this.#progressOf(store, id) }))
    const unrepaired = peers.filter(({ progress }) => !progress.isRepaired)
    if (unrepaired.some(({ progress }) => progress.isBusy)) return
    const due = unrepaired.length > 0 ? unrepaired.slice(0, 1) : peers
    for (const { id, progress } of due) {
      if (progress.isBusy || progress.isVerified) continue
      progress.isBusy = true
      if (progress.isRepaired) this.#verify(store, id, progress)
      else store.replica.compareWith(id, (difference) => this.#onRepaired(store, progress, difference))
    }
  }

  #onRepaired(store: MultiplexedStore, progress: PeerProgress, difference: ReplicaDifference | undefined): void {
    progress.isBusy = false
    progress.isRepaired = difference?.isComplete === true
    if (progress.isRepaired) this.#advance(store)
  }

  #verify({ replica }: MultiplexedStore, peer: PeerId, progress: PeerProgress): void {
    const onCompared = (difference: ReplicaDifference | undefined): void => {
      progress.isBusy = false
      if (difference?.isComplete !== true) return
      progress.isVerified =
        difference.missingLocally + difference.missingRemotely === 0 || progress.rounds >= MAX_ROUNDS
    }
    replica.requestPull(peer, (isStored) => {
      if (isStored) progress.rounds++
      replica.compareWith(peer, onCompared)
    })
  }

  #progressOf(store: MultiplexedStore, peer: PeerId): PeerProgress {
    const byPeer = this.#progress.get(store) ?? new Map<PeerId, PeerProgress>()
    const progress = byPeer.get(peer) ?? { isBusy: false, isRepaired: false, rounds: 0, isVerified: false }
    this.#progress.set(store, byPeer.set(peer, progress))
    return progress
  }
}
