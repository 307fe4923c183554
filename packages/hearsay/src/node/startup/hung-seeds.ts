import type { PeerId } from '../../core/env.ts'
import { OUTAGE_MS } from '../../core/outage.ts'
import type { NodeHost } from '../../host/host.ts'

/** How long a seed that hangs is awaited without a lookup that lists it, in milliseconds. */
const MAX_UNLISTED_MS = 2 * OUTAGE_MS
/** How long a machine gets to accept a connection, in milliseconds. */
const ACCEPT_TIMEOUT_MS = 1500

/** Resolves with whether a process listens at an address. Its kernel accepts connections even while the process hangs. */
export function isListening(host: NodeHost, peer: PeerId): Promise<boolean> {
  return new Promise((resolve) => {
    const end = (isAccepted: boolean): void => {
      resolve(isAccepted)
      cancel()
      socket.destroy()
    }
    const cancel = host.schedule(ACCEPT_TIMEOUT_MS, () => end(false))
    const socket = host.network.connect(peer, {
      onAccepted: () => end(true),
      onConnect: () => end(true),
      onData() {},
      onDrain() {},
      onEnd() {},
      onClose: () => end(false),
    })
  })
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
    const isHung = await Promise.all(unlisted.map(([address]) => this.#hangs(address)))
    const hung = unlisted.filter((_, i) => isHung[i])
    this.#droppedAt = new Map([...listed.map((address) => [address, Number.POSITIVE_INFINITY] as const), ...hung])
    return hung.map(([address]) => address)
  }
}
