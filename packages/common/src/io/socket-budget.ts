import { BoundedMap } from '../bounded-map.ts'

/** The combined limits of a group of sockets. */
export interface SocketLimits {
  /** The group's name in warnings, for example `'unauthenticated connections'`. */
  readonly name: string
  readonly maxSockets: number
  /** The maximum number of sockets per IP address. */
  readonly maxSocketsPerHost: number
  readonly maxBytes: number
}

/**
 * The limits on inbound sockets whose peers have not authenticated yet. The limits leave room for a thousand members to
 * connect at once, and for the largest valid request (40 MiB).
 */
export const UNAUTHENTICATED_LIMITS: SocketLimits = {
  name: 'unauthenticated connections',
  maxSockets: 2048,
  maxSocketsPerHost: 128,
  maxBytes: 48 * 2 ** 20,
}

/** A host that has authenticated before is less likely to be evicted: its memory use is divided by this factor. */
const KNOWN_HOST_DISCOUNT = 1024
const MAX_KNOWN_HOSTS = 4096

/** A socket's share of a {@link SocketBudget}. */
export interface Slot {
  readonly host: string
  readonly openedAt: number
  readonly evict: (reason: string) => void
  bytes: number
}

/**
 * Limits how many client sockets are open and how much memory they use. When a limit is reached, the budget finds the
 * host with the highest usage and closes one of its sockets. New sockets are never refused, so an attacker cannot lock
 * members out by using up the budget.
 */
export class SocketBudget {
  readonly #limits: SocketLimits
  readonly #now: () => number
  /** The sockets of each host. Both the hosts and their sockets are ordered by last activity. */
  readonly #hosts = new Map<string, Set<Slot>>()
  readonly #knownHosts = new BoundedMap<string, true>(MAX_KNOWN_HOSTS)
  #size = 0
  #bytes = 0

  /** @param maxSockets - Can lower `limits.maxSockets`, so that the process stays within its open-file limit. */
  constructor(limits: SocketLimits, now: () => number, maxSockets: number = limits.maxSockets) {
    this.#limits = { ...limits, maxSockets: Math.min(limits.maxSockets, maxSockets) }
    this.#now = now
  }

  /**
   * Makes room for a socket and adds it.
   * @param evict - Called to close the socket, after it has been removed from the budget.
   */
  add(host: string, evict: (reason: string) => void): Slot {
    const { name, maxSockets, maxSocketsPerHost } = this.#limits
    const siblings = this.#hosts.get(host)
    if (siblings !== undefined && siblings.size >= maxSocketsPerHost) {
      this.#evict(first(siblings), `its host has ${maxSocketsPerHost} ${name}`)
    } else if (this.#size >= maxSockets) {
      const busiest = maxBy(this.#hosts.values(), ({ size }) => size)
      this.#evict(first(busiest), `there are ${maxSockets} ${name}`)
    }
    const slot = { host, openedAt: this.#now(), evict, bytes: 0 }
    this.#size++
    this.#touch(slot)
    return slot
  }

  /**
   * Records how much memory a socket holds. If the budget is exceeded, sockets are evicted, and this socket may be one
   * of them. Large, old sockets are evicted first.
   */
  charge(slot: Slot, bytes: number): void {
    if (!this.has(slot)) return
    const { name, maxBytes } = this.#limits
    this.#bytes += bytes - slot.bytes
    slot.bytes = bytes
    this.#touch(slot)
    while (this.#bytes > maxBytes) {
      const now = this.#now()
      const cost = (one: Slot): number => one.bytes * (now - one.openedAt + 1)
      const costliest = maxBy(this.#hosts.values(), (slots) => {
        let sum = 0
        for (const one of slots) sum += cost(one)
        return this.#knownHosts.has(first(slots).host) ? sum / KNOWN_HOST_DISCOUNT : sum
      })
      this.#evict(maxBy(costliest, cost), `${name} use more than ${maxBytes / 2 ** 20} MiB`)
    }
  }

  has(slot: Slot): boolean {
    return this.#hosts.get(slot.host)?.has(slot) === true
  }

  /** Removes a socket. It has no effect if the socket has been removed already. */
  release(slot: Slot): void {
    const siblings = this.#hosts.get(slot.host)
    if (siblings?.delete(slot) !== true) return
    if (siblings.size === 0) this.#hosts.delete(slot.host)
    this.#size--
    this.#bytes -= slot.bytes
  }

  /** Records that a host has authenticated. */
  trust(host: string): void {
    this.#knownHosts.delete(host)
    this.#knownHosts.set(host, true)
  }

  #touch(slot: Slot): void {
    const siblings = this.#hosts.get(slot.host) ?? new Set()
    siblings.delete(slot)
    this.#hosts.delete(slot.host)
    this.#hosts.set(slot.host, siblings.add(slot))
  }

  #evict(slot: Slot, reason: string): void {
    this.release(slot)
    slot.evict(reason)
  }
}

function first(slots: ReadonlySet<Slot>): Slot {
  return slots.values().next().value as Slot
}

/** Returns the first item with the highest score. `items` must not be empty. */
function maxBy<T>(items: Iterable<T>, score: (item: T) => number): T {
  let best: T | undefined
  let highest = Number.NEGATIVE_INFINITY
  for (const item of items) {
    const value = score(item)
    if (value <= highest) continue
    best = item
    highest = value
  }
  return best as T
}
