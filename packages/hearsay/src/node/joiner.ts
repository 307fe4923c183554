import type { PeerId } from '../core/env.ts'
import type { HostPort } from '../base/address.ts'
import type { JoinResult } from './api.ts'
import { errorMessage, HearsayError } from '../base/errors.ts'
import type { NodeHost } from '../host/host.ts'

const JOIN_TIMEOUT_MS = 15_000

/** Options for `node.join()`. */
export interface JoinOptions {
  /** Rejects the join with `ERR_ABORTED` when aborted. */
  readonly signal?: AbortSignal
  /** How long to wait for each address to respond, in milliseconds. Default: 15000. */
  readonly timeoutMs?: number
  /** Whether to also receive recent user events that were sent before the join. Default: `false`. */
  readonly replay?: boolean
}

/** Receives the outcome of a push-pull exchange: the reason for the failure, or undefined on success. */
type Waiter = (failure: string | undefined) => void

/** Wraps joins in promises. The protocol stack reports their outcome as events. */
export class Joiner {
  readonly #host: NodeHost
  readonly #startExchange: (peer: PeerId, replay: boolean) => void
  readonly #waiters = new Map<PeerId, Waiter[]>()
  #closeReason: string | undefined

  /** @param startExchange - Starts a push-pull exchange, whose outcome must be passed to {@link settle}. */
  constructor(host: NodeHost, startExchange: (peer: PeerId, replay: boolean) => void) {
    this.#host = host
    this.#startExchange = startExchange
  }

  /** Resolves each host and joins all its addresses. */
  async joinHosts(hosts: readonly HostPort[], options: JoinOptions): Promise<JoinResult> {
    return mergeResults(await Promise.all(hosts.map((host) => this.#joinHost(host, options))))
  }

  async joinPeers(peers: readonly PeerId[], options: JoinOptions): Promise<JoinResult> {
    return mergeResults(await Promise.all(peers.map((peer) => this.#joinPeer(peer, options))))
  }

  /** Resolves hosts to peers. Skips this node and hosts that fail to resolve. */
  async resolveAll(hosts: readonly HostPort[]): Promise<PeerId[]> {
    const found = await Promise.all(
      hosts.map(({ host, port }) => this.#host.network.resolve(host, port).catch(() => [] as readonly PeerId[])),
    )
    return [...new Set(found.flat())].filter((peer) => peer !== this.#host.network.self)
  }

  /** Completes the pending joins to a peer. */
  settle(peer: PeerId, failure: string | undefined): void {
    for (const waiter of this.#waiters.get(peer) ?? []) waiter(failure)
  }

  /** Fails all pending and future joins. */
  settleAll(failure: string): void {
    this.#closeReason = failure
    for (const peer of [...this.#waiters.keys()]) this.settle(peer, failure)
  }

  async #joinHost(target: HostPort, options: JoinOptions): Promise<JoinResult> {
    const address = `${target.host}:${target.port}`
    let peers: readonly PeerId[]
    try {
      peers = await this.#host.network.resolve(target.host, target.port)
    } catch (error) {
      return failed(address, `cannot be resolved: ${errorMessage(error)}`)
    }
    return peers.length === 0 ? failed(address, 'resolves to no address') : this.joinPeers(peers, options)
  }

  async #joinPeer(peer: PeerId, options: JoinOptions): Promise<JoinResult> {
    const address = this.#host.network.book.describe(peer)
    if (peer === this.#host.network.self) return failed(address, 'is the address of this node')
    const failure = await this.#exchange(peer, options)
    return failure === undefined ? { joined: [address], failed: [] } : failed(address, failure)
  }

  #exchange(
    peer: PeerId,
    { signal, timeoutMs = JOIN_TIMEOUT_MS, replay = false }: JoinOptions,
  ): Promise<string | undefined> {
    if (this.#closeReason !== undefined) return Promise.resolve(this.#closeReason)
    if (signal?.aborted === true) return Promise.reject(aborted(signal))
    return new Promise((resolve, reject) => {
      const end = (): void => {
        cancelTimeout()
        signal?.removeEventListener('abort', onAbort)
        this.#drop(peer, waiter)
      }
      const onAbort = (): void => {
        end()
        reject(aborted(signal))
      }
      const waiter: Waiter = (failure) => {
        end()
        resolve(failure)
      }
      const cancelTimeout = this.#host.schedule(timeoutMs, () => waiter(`no response within ${timeoutMs} ms`))
      signal?.addEventListener('abort', onAbort, { once: true })
      this.#waiters.set(peer, [...(this.#waiters.get(peer) ?? []), waiter])
      this.#startExchange(peer, replay)
    })
  }

  #drop(peer: PeerId, waiter: Waiter): void {
    const remaining = (this.#waiters.get(peer) ?? []).filter((other) => other !== waiter)
    if (remaining.length > 0) this.#waiters.set(peer, remaining)
    else this.#waiters.delete(peer)
  }
}

function failed(address: string, reason: string): JoinResult {
  return { joined: [], failed: [{ address, reason }] }
}

function mergeResults(results: readonly JoinResult[]): JoinResult {
  return { joined: results.flatMap((result) => result.joined), failed: results.flatMap((result) => result.failed) }
}

function aborted(signal: AbortSignal | undefined): HearsayError {
  return new HearsayError('ERR_ABORTED', 'the join was aborted', { cause: signal?.reason })
}
