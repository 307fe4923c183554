import type { PeerId } from '../../../core/env.ts'
import type { SyncHost } from './catch-up.ts'
import { hasStatus, type StorePeer } from './store-peers.ts'

/** If no peer has confirmed after this many ticks, the handover asks one more peer. */
const TICKS_PER_PEER = 4
/** The maximum number of peers that can fetch from a leaving replica at the same time. */
const MAX_ASKED = 3

/**
 * The result of a handover. `'in-memory'` means that this replica is on disk, but the only confirmed copy is in a
 * peer's memory.
 */
export type HandoverResult = 'confirmed' | 'in-memory' | 'no-peer'

/**
 * The phase of a handover. In `'copying'`, no peer has confirmed a copy yet. In `'seeking-disk'`, a peer has a copy in
 * memory, but no peer has one on disk.
 */
type State = 'copying' | 'seeking-disk' | 'done'

/**
 * Hands over the records of a closing replica to a peer that is staying in the cluster. The peer fetches all records
 * and confirms receipt.
 */
export class Handover {
  readonly #host: SyncHost
  readonly #isDurable: boolean
  readonly #onDone: (result: HandoverResult) => void
  readonly #asked = new Set<PeerId>()
  /** The peers that have refused or failed since the last tick. */
  readonly #failed = new Set<PeerId>()
  /** The number of failures of each peer. */
  readonly #failures = new Map<PeerId, number>()
  #ticks = 0
  #state: State = 'copying'

  /**
   * @param isDurable - Whether the replica is on disk. If so, only a durable peer can take its place.
   * @param onDone - Called once a peer has confirmed the handover, or once no peer can confirm it. There is no timeout
   *   for a slow peer.
   */
  constructor(host: SyncHost, isDurable: boolean, onDone: (result: HandoverResult) => void) {
    this.#host = host
    this.#isDurable = isDurable
    this.#onDone = onDone
  }

  /**
   * Retries the peers whose handover failed. Also asks one more peer if the current peers are slow. Call this method
   * regularly.
   */
  onTick(): void {
    this.#failed.clear()
    this.advance(++this.#ticks % TICKS_PER_PEER === 0 ? MAX_ASKED : 1)
  }

  /** Advances the handover. Call it whenever a peer appears, changes its status or disappears. */
  advance(maxAsked = 1): void {
    const { replica, peers } = this.#host
    if (this.#state === 'done' || this.#asked.size >= maxAsked) return
    const isUseful = (peer: StorePeer): boolean => this.#state === 'copying' || hasStatus(peer, 'durable') !== false
    const staying = peers.live.filter((peer) => hasStatus(peer, 'leaving') !== true && isUseful(peer))
    const candidates = staying.filter(({ id }) => !this.#asked.has(id) && !this.#failed.has(id))
    const [peer] = candidates.sort((a, b) => this.#costOf(a) - this.#costOf(b))
    if (peer !== undefined && replica.isLoaded) this.#ask(peer.id)
    else if (staying.length === 0 && this.#asked.size === 0 && this.#host.finishSearch() !== undefined)
      this.#finish(this.#state === 'seeking-disk' ? 'in-memory' : 'no-peer')
  }

  #costOf(peer: StorePeer): number {
    const isVolatile = this.#isDurable && hasStatus(peer, 'durable') !== true
    const failures = this.#failures.get(peer.id) ?? 0
    return 4 * failures + 2 * Number(isVolatile) + Number(hasStatus(peer, 'catchingUp') !== false)
  }

  #ask(peer: PeerId): void {
    this.#asked.add(peer)
    this.#host.replica.requestPull(peer, (isStored) => {
      this.#asked.delete(peer)
      const known = this.#host.peers.get(peer)
      if (isStored && (!this.#isDurable || (known !== undefined && hasStatus(known, 'durable') === true)))
        return this.#finish('confirmed')
      if (isStored && this.#state === 'copying') this.#state = 'seeking-disk'
      this.#failed.add(peer)
      this.#failures.set(peer, (this.#failures.get(peer) ?? 0) + 1)
      this.advance()
    })
  }

  #finish(result: HandoverResult): void {
    if (this.#state === 'done') return
    this.#state = 'done'
    this.#onDone(result)
  }
}
