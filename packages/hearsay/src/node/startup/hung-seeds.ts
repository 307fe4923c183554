import type { PeerId } from '../../core/env.ts'
import { OUTAGE_MS } from '../../core/outage.ts'
import type { NodeHost } from '../../host/host.ts'

/** How long a seed that hangs is awaited without a lookup that lists it, in milliseconds. */
const MAX_UNLISTED_MS = 2 * OUTAGE_MS
/** How long a machine gets to accept a connection, in milliseconds. */
const ACCEPT_TIMEOUT_MS = 1500
/** How long a process counts as listening after its last accepted connection, unless one is refused. In milliseconds. */
const MAX_SILENCE_MS = 15_000

/** Tries to connect to an address. The kernel accepts connections even while the process that listens there hangs. */
export function knock(host: NodeHost, peer: PeerId): Promise<'accepted' | 'refused' | 'silent'> {
  return new Promise((resolve) => {
    const end = (outcome: 'accepted' | 'refused' | 'silent'): void => {
      resolve(outcome)
      cancel()
      socket.destroy()
    }
    const cancel = host.schedule(ACCEPT_TIMEOUT_MS, () => end('silent'))
    const socket = host.network.connect(peer, {
      onAccepted: () => end('accepted'),
      onConnect: () => end('accepted'),
      onData() {},
      onDrain() {},
      onEnd() {},
      onClose: (error) => end(error?.refused === true ? 'refused' : 'silent'),
    })
  })
}

/** Finds out whether processes listen at some addresses, although the network may lose a few packets. */
export class OpenPorts {
  readonly #host: NodeHost
  /** When each address that counts as listening has last accepted a connection, by the host's `now()`. */
  readonly #acceptedAt = new Map<PeerId, number>()

  constructor(host: NodeHost) {
    this.#host = host
  }

  async isListening(peer: PeerId): Promise<boolean> {
    const outcome = await knock(this.#host, peer)
    const now = this.#host.now()
    if (outcome === 'accepted') this.#acceptedAt.set(peer, now)
    if (outcome === 'refused') this.#acceptedAt.delete(peer)
    for (const [known, at] of this.#acceptedAt) if (now - at > MAX_SILENCE_MS) this.#acceptedAt.delete(known)
    return this.#acceptedAt.has(peer)
  }
}

/**
 * Remembers the addresses of one entry of `join`. A platform drops a process that hangs from DNS, but that process may have
 * the only copy of the cluster's keys. It therefore stays a seed for a while, as long as it accepts connections.
 */
export class HungSeeds {
  readonly #host: NodeHost
  readonly #hangs: (address: string) => Promise<boolean>
  /** When a lookup has first omitted each address, by the host's `now()`. It is infinite while the address is listed. */
  #droppedAt: ReadonlyMap<string, number> = new Map()

  /** @param hangs - Resolves with whether a process runs at an address, and has not answered. */
  constructor(host: NodeHost, hangs: (address: string) => Promise<boolean>) {
    this.#host = host
    this.#hangs = hangs
  }

  /** Takes the addresses of a successful lookup, and resolves with the earlier ones that still count as seeds. */
  async retain(listed: readonly string[]): Promise<string[]> {
    const now = this.#host.now()
    const unlisted = [...this.#droppedAt]
      .filter(([address, droppedAt]) => !listed.includes(address) && now - droppedAt < MAX_UNLISTED_MS)
      .map(([address, droppedAt]) => [address, Math.min(droppedAt, now)] as const)
    // Try the silent addresses while they are listed too, so that one lost packet cannot decide afterward.
    for (const address of listed) if (this.#droppedAt.has(address)) void this.#hangs(address)
    const isHung = await Promise.all(unlisted.map(([address]) => this.#hangs(address)))
    const hung = unlisted.filter((_, i) => isHung[i])
    this.#droppedAt = new Map([...listed.map((address) => [address, Number.POSITIVE_INFINITY] as const), ...hung])
    return hung.map(([address]) => address)
  }
}
