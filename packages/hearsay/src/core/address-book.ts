import { formatHostPort, formatIp, normalizeIp, parseIp } from 'hearsay-common'
import { isSameMachine } from './machine.ts'
import type { PeerId } from './env.ts'

/** The IP address and port on which a peer listens. */
export interface Address {
  /** The IP address: 4 or 16 bytes. */
  readonly ip: Uint8Array
  readonly port: number
}

/** The methods that stop a peer id from being reassigned to another address. See {@link AddressBook.pin}. */
export type PeerPins = Pick<AddressBook, 'pin' | 'unpin'>

/**
 * Maps addresses to {@link PeerId}s and back.
 *
 * Peers can send any number of addresses, so the book holds at most `maxTransient` unpinned ids. At that limit, a new
 * address takes over the least recently used id. Pin any id that you store, for example in a member table.
 */
export class AddressBook {
  readonly #v4 = new Map<number, PeerId>()
  readonly #v6 = new Map<string, PeerId>()
  readonly #addresses: (Address | undefined)[] = []
  readonly #hosts: string[] = []
  readonly #pins: number[] = []
  readonly #transient = new Set<PeerId>()
  /** The id that was last added to `#transient`. A burst of packets from one address needs no reordering. */
  #newest: PeerId | undefined
  readonly #maxTransient: number

  constructor(maxTransient = 4096) {
    this.#maxTransient = Math.max(1, maxTransient)
  }

  /**
   * Returns the id for an address, assigning one if necessary. An IPv4-mapped IPv6 address is treated as IPv4.
   * @throws RangeError if `ip` is not 4 or 16 bytes long
   */
  intern(ip: Uint8Array, port: number): PeerId {
    const bytes = normalizeIp(ip)
    if (bytes === undefined) throw new RangeError(`an IP address must be 4 or 16 bytes long, got ${ip.length}`)
    return bytes.length === 4 ? this.#internV4(bytes, port) : this.#internV6(bytes, port)
  }

  /** Returns the id for an IP address given as text, or `undefined` if `host` is not an IP address. */
  internText(host: string, port: number): PeerId | undefined {
    const ip = parseIp(host)
    return ip === undefined ? undefined : this.intern(ip, port)
  }

  /**
   * Returns the address currently assigned to an id. If the id was reassigned, this is the new address.
   * @throws RangeError if the id was never assigned
   */
  addressOf(peer: PeerId): Address {
    const address = this.#addresses[peer]
    if (address === undefined) throw new RangeError(`no address is known for peer ${peer}`)
    return address
  }

  /** Returns the peer's IP address as text, for use with a socket. */
  hostOf(peer: PeerId): string {
    return this.#hosts[peer] ?? ''
  }

  /** Returns whether the addresses of two peers show that they run on one machine. */
  isSameHost(a: PeerId, b: PeerId): boolean {
    return isSameMachine({ host: this.hostOf(a) }, { host: this.hostOf(b) })
  }

  /** Returns the peer's address as `host:port`, for display. */
  describe(peer: PeerId): string {
    const address = this.#addresses[peer]
    return address === undefined ? 'unknown' : formatHostPort(this.hostOf(peer), address.port)
  }

  /** Prevents the id from being recycled until every `pin` has been matched by an `unpin`. */
  pin(peer: PeerId): void {
    this.#pins[peer] = (this.#pins[peer] ?? 0) + 1
    this.#transient.delete(peer)
  }

  /** Undoes one call of `pin`. An id with no pins may be reassigned to another address. */
  unpin(peer: PeerId): void {
    const pins = (this.#pins[peer] ?? 0) - 1
    this.#pins[peer] = Math.max(0, pins)
    if (pins === 0) this.#addTransient(peer)
  }

  /** The number of addresses in the book. */
  get size(): number {
    return this.#v4.size + this.#v6.size
  }

  #internV4(ip: Uint8Array, port: number): PeerId {
    const key = v4Key(ip, port)
    const known = this.#v4.get(key)
    if (known !== undefined) return this.#refresh(known)
    const peer = this.#admit(ip, port)
    this.#v4.set(key, peer)
    return peer
  }

  #internV6(ip: Uint8Array, port: number): PeerId {
    const key = `${ip.join()}/${port}`
    const known = this.#v6.get(key)
    if (known !== undefined) return this.#refresh(known)
    const peer = this.#admit(ip, port)
    this.#v6.set(key, peer)
    return peer
  }

  #admit(ip: Uint8Array, port: number): PeerId {
    const peer = this.#transient.size < this.#maxTransient ? (this.#addresses.length as PeerId) : this.#recycle()
    this.#addresses[peer] = { ip: ip.slice(), port }
    this.#hosts[peer] = formatIp(ip)
    this.#pins[peer] = 0
    this.#addTransient(peer)
    return peer
  }

  /** Marks the id as most recently used. */
  #refresh(peer: PeerId): PeerId {
    if (peer !== this.#newest && this.#transient.delete(peer)) this.#addTransient(peer)
    return peer
  }

  #addTransient(peer: PeerId): void {
    this.#transient.add(peer)
    this.#newest = peer
  }

  #recycle(): PeerId {
    const oldest = this.#transient.values().next().value as PeerId
    const address = this.addressOf(oldest)
    if (address.ip.length === 4) this.#v4.delete(v4Key(address.ip, address.port))
    else this.#v6.delete(`${address.ip.join()}/${address.port}`)
    this.#transient.delete(oldest)
    return oldest
  }
}

function v4Key(ip: Uint8Array, port: number): number {
  return (
    ((((ip[0] as number) * 256 + (ip[1] as number)) * 256 + (ip[2] as number)) * 256 + (ip[3] as number)) * 65536 + port
  )
}
