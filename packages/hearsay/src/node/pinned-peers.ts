import type { AddressBook } from '../core/address-book.ts'
import type { PeerId } from '../core/env.ts'

/** Pins the addresses of members so that the address book does not evict them. */
export class PinnedPeers {
  readonly #book: AddressBook
  readonly #byName = new Map<string, PeerId>()

  constructor(book: AddressBook) {
    this.#book = book
  }

  /** Returns the member names by peer id. */
  names(): Map<PeerId, string> {
    return new Map([...this.#byName].map(([name, peer]) => [peer, name]))
  }

  /** Records a member's address, or removes the member if `peer` is undefined. */
  set(name: string, peer: PeerId | undefined): void {
    const before = this.#byName.get(name)
    if (before === peer) return
    if (before !== undefined) this.#book.unpin(before)
    if (peer === undefined) this.#byName.delete(name)
    else {
      this.#book.pin(peer)
      this.#byName.set(name, peer)
    }
  }
}
