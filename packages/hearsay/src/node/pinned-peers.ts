import type { AddressBook } from '../core/address-book.ts'
import type { PeerId } from '../core/env.ts'

/** Keeps the addresses of members in the book, whatever else is heard. */
export class PinnedPeers {
  readonly #book: AddressBook
  readonly #byName = new Map<string, PeerId>()

  constructor(book: AddressBook) {
    this.#book = book
  }

  /** Names of members, by where they are. */
  names(): Map<PeerId, string> {
    return new Map([...this.#byName].map(([name, peer]) => [peer, name]))
  }

  /** A member is here now, or, if undefined, nowhere any more. */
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
