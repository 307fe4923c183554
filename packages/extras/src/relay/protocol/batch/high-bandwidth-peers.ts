import type { PeerId } from 'hearsay/core'

/** The neighbors that most recently delivered a batch first, which are asked to send unsolicited compact batches. */
export class HighBandwidthPeers {
  readonly #limit: number
  #peers: PeerId[] = []

  constructor(limit: number) {
    this.#limit = limit
  }

  /** Most recent first. */
  get peers(): readonly PeerId[] {
    return this.#peers
  }

  /** Records that a peer delivered a batch first. Returns whether it is new, and the peer that it evicted. */
  promote(peer: PeerId): { readonly isNew: boolean; readonly evicted: PeerId | undefined } {
    const isNew = !this.#peers.includes(peer)
    this.#peers = [peer, ...this.#peers.filter((other) => other !== peer)]
    return { isNew, evicted: this.#peers.length > this.#limit ? this.#peers.pop() : undefined }
  }

  forget(peer: PeerId): void {
    this.#peers = this.#peers.filter((other) => other !== peer)
  }
}
