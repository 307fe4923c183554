import { decodeTags } from '../codec/index.ts'
import type { AddressBook } from '../core/address-book.ts'
import type { Membership, TransportStates } from '../core/ports.ts'
import type { PeerId } from '../core/env.ts'
import type { SerfMember } from '../protocols/membership/serf/events.ts'
import type { Serf } from '../protocols/membership/serf/serf.ts'
import type { Member, MemberStatus } from './api.ts'

/** Builds the public `Member` objects. Each is frozen and reused until the member changes. */
export class MemberViews {
  readonly #serf: Serf
  readonly #swim: Membership & TransportStateSource
  readonly #book: AddressBook
  readonly #views = new Map<string, { readonly member: Member; readonly meta: Uint8Array }>()

  constructor(serf: Serf, swim: Membership & TransportStateSource, book: AddressBook) {
    this.#serf = serf
    this.#swim = swim
    this.#book = book
  }

  /** Returns all members, including this node, sorted by name. */
  all(): readonly Member[] {
    const members = [...this.#serf.members()].map((row) => this.toMember(row))
    return members.sort((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : 0))
  }

  find(name: string): Member | undefined {
    const row = this.#serf.member(name)
    return row === undefined ? undefined : this.toMember(row)
  }

  toMember(row: SerfMember): Member {
    const cached = this.#views.get(row.node)
    const address = this.#book.describe(row.peer)
    const live = this.#swim.find(row.node)
    const status: MemberStatus = row.status === 'alive' && live?.state === 'suspect' ? 'suspect' : row.status
    const incarnation = live?.incarnation ?? row.incarnation
    const transports = this.#swim.transportsTo(row.peer)
    const old = cached?.member
    const isSame =
      old !== undefined &&
      cached?.meta === row.meta &&
      old.status === status &&
      old.address === address &&
      old.incarnation === incarnation &&
      old.statusLtime === row.statusLtime &&
      old.versions === row.versions &&
      old.transports.datagram === transports.datagram &&
      old.transports.stream === transports.stream
    if (isSame) return old
    const member: Member = Object.freeze({
      name: row.node,
      address,
      host: this.#book.hostOf(row.peer),
      port: Number(address.slice(address.lastIndexOf(':') + 1)),
      status,
      tags: Object.freeze(readTags(row.meta)),
      incarnation,
      versions: row.versions,
      statusLtime: row.statusLtime,
      transports: Object.freeze(transports),
      self: row.node === this.#swim.node,
    })
    this.#views.set(row.node, { member, meta: row.meta })
    return member
  }

  forget(name: string): void {
    this.#views.delete(name)
  }
}

/** Reports which transports reach a peer. */
export interface TransportStateSource {
  transportsTo(peer: PeerId): TransportStates
}

/** Decodes untrusted member metadata. Malformed metadata yields no tags. */
function readTags(meta: Uint8Array): Record<string, string> {
  try {
    return decodeTags(meta)
  } catch {
    return {}
  }
}
