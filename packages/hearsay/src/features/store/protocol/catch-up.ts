import type { PeerId } from '../../../core/env.ts'
import type { PeerSearch, StoredCopiesPort } from '../../../core/ports.ts'
import type { StoreReplica } from './replica/store-replica.ts'
import { hasStatus, type StorePeer, type StorePeers } from './store-peers.ts'

/** The store operations that {@link CatchUp} and `Handover` use. */
export interface SyncHost {
  readonly replica: StoreReplica
  readonly peers: StorePeers
  readonly isCatchingUp: boolean
  /** The members that are unreachable. The replica's first sync waits for them to return. */
  readonly missing: readonly string[]
  /**
   * Advances the search for peers that have the store open. Returns the finished search, or undefined if it is still
   * running.
   */
  finishSearch(): PeerSearch | undefined
  /** The copies on the members' disks. Undefined if the replica syncs only with open ones. */
  readonly storedCopies: StoredCopiesPort | undefined
}

/** An incomplete replica that has synced with all its peers waits this many ticks (30 seconds) for a complete one. */
const MAX_WAITING_TICKS = 120
/**
 * While this replica waits for unreachable members, it syncs with its reachable peers at this interval (10 seconds).
 */
const RESYNC_TICKS = 40

/**
 * Syncs a replica with its peers, in both directions. One peer is enough if that peer has already caught up. If no peer
 * has caught up, each might lack some records, so the replica syncs with all of them. In both cases, it then waits for
 * the members' stored copies.
 */
export class CatchUp {
  readonly #host: SyncHost
  readonly #onDone: () => void
  readonly #synced = new Set<PeerId>()
  /** The peers whose last sync failed, in the order of their failures. */
  readonly #failed = new Set<PeerId>()
  /** The peers that have failed to fetch this replica's records. */
  readonly #refused = new Set<PeerId>()
  /** In the state `'synced'`, the replica has the records of a peer that has caught up. */
  #state: 'idle' | 'syncing' | 'failed' | 'synced' | 'done' = 'idle'
  /** The ticks since the last sync ended. */
  #ticks = 0

  /** @param onDone - Called when the catch-up ends. The replica is incomplete then if no complete one was found. */
  constructor(host: SyncHost, onDone: () => void) {
    this.#host = host
    this.#onDone = onDone
  }

  /** Retries after a failure. Call it regularly. */
  onTick(): void {
    if (++this.#ticks % RESYNC_TICKS === 0 && this.#host.missing.length > 0) this.#synced.clear()
    if (this.#state === 'failed') this.#state = 'idle'
    this.advance()
  }

  /** Advances the catch-up. Call it whenever a peer appears, changes its status or disappears. */
  advance(): void {
    const { replica, peers } = this.#host
    if (this.#state === 'synced' && this.#hasStoredCopies(true)) return this.#finish()
    if (this.#state !== 'idle' || !replica.isLoaded) return
    const remaining = peers.live.filter(({ id }) => !this.#synced.has(id))
    const sources = remaining.filter((peer) => hasStatus(peer, 'catchingUp') === false)
    const [nearest] = sources
    if (nearest !== undefined) {
      // Of a region that starts up, one node fetches from another region, and the rest from that node.
      const waitsForNeighbor = !peers.isNearby(nearest) && !peers.isFirstInRegion(remaining)
      if (!waitsForNeighbor) this.#sync(this.#pick(sources), true)
      return
    }
    const search = this.#host.finishSearch()
    if (search === undefined) return
    if (remaining.length > 0) return this.#sync(this.#pick(remaining), false)
    const failed = peers.failed.find(({ id }) => !this.#synced.has(id))
    if (failed !== undefined && this.#host.isCatchingUp) return this.#sync(failed.id, false)
    // there may be more holders than the replica keeps peers
    const holder = search.holders.find((id) => !this.#synced.has(id) && !this.#failed.has(id) && !peers.get(id))
    if (holder !== undefined && peers.add(holder, true) !== undefined) return this.#sync(holder, false)
    if (!this.#hasStoredCopies(!this.#host.isCatchingUp) || this.#host.missing.length > 0) return
    if (replica.isComplete || this.#ticks >= MAX_WAITING_TICKS) this.#finish()
  }

  /**
   * Returns the nearest peer whose sync has not failed. If all have failed, returns the peer with the oldest failure.
   */
  #pick(candidates: readonly StorePeer[]): PeerId {
    const ids = candidates.map(({ id }) => id)
    return ids.find((id) => !this.#failed.has(id)) ?? ([...this.#failed].find((id) => ids.includes(id)) as PeerId)
  }

  /**
   * Fetches a peer's records, and then asks the peer to fetch this replica's records. If the peer refuses twice, the
   * sync counts as done, so that the peer cannot block the catch-up forever.
   */
  #sync(peer: PeerId, isEnough: boolean): void {
    const { replica, peers } = this.#host
    const onSynced = (): void => {
      this.#synced.add(peer)
      this.#state = isEnough && replica.isComplete ? 'synced' : 'idle'
      this.#ticks = 0
      this.advance()
    }
    this.#state = 'syncing'
    replica.compareWith(peer, (difference) => {
      if (difference === undefined) return this.#onFailed(peer)
      if (difference.missingRemotely === 0 || peers.failed.some(({ id }) => id === peer)) return onSynced()
      replica.requestPull(peer, (isStored) => {
        const known = peers.get(peer)
        const isStaying = known !== undefined && hasStatus(known, 'leaving') === false
        if (isStored || (isStaying && this.#refused.has(peer))) return onSynced()
        this.#refused.add(peer)
        this.#onFailed(peer)
      })
    })
  }

  #hasStoredCopies(hasSyncedState: boolean): boolean {
    return this.#host.storedCopies?.isCollected(hasSyncedState) ?? true
  }

  #onFailed(peer: PeerId): void {
    this.#failed.delete(peer)
    this.#failed.add(peer)
    this.#state = 'failed'
    this.#ticks = 0
  }

  #finish(): void {
    this.#state = 'done'
    this.#onDone()
  }
}
