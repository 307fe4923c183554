import { errorMessage, HearsayError, type HostPort } from 'hearsay-common'
import type { PeerId } from '../core/env.ts'
import type { JoinFailedEvent } from '../core/ports.ts'
import type { NodeHost } from '../host/host.ts'
import type { JoinResult } from './api.ts'

const JOIN_TIMEOUT_MS = 15_000

/** Options for `node.join()`. */
export interface JoinOptions {
  /** Rejects the join with `ERR_ABORTED` when aborted. */
  readonly signal?: AbortSignal
  /** How long to wait for each name to resolve, and for each address to respond, in milliseconds. Default: 15000. */
  readonly timeoutMs?: number
  /**
   * Whether this node receives recent user events that were sent before it joined. A node that rejoins its cluster
   * always receives the events that it missed. Default: `false`.
   */
  readonly replay?: boolean
}

/** Why a push-pull exchange failed. */
export type JoinFailure = Pick<JoinFailedEvent, 'reason' | 'refused' | 'cause'>

/** Receives the outcome of a push-pull exchange: undefined on success. */
type Waiter = (failure: JoinFailure | undefined) => void

const CLOSED: JoinFailure = { reason: 'the node was closed', refused: false }

/** Tracks the joins in progress, with a promise for the outcome of each. */
export class Joiner {
  readonly #host: NodeHost
  readonly #startExchange: (peer: PeerId, replay: boolean) => void
  readonly #waiters = new Map<PeerId, Set<Waiter>>()
  /** One cancel function per pending lookup or exchange. */
  readonly #pending = new Set<(failure: JoinFailure) => void>()
  #isClosed = false

  /** @param startExchange - Starts a push-pull exchange, whose outcome must be passed to {@link settle}. */
  constructor(host: NodeHost, startExchange: (peer: PeerId, replay: boolean) => void) {
    this.#host = host
    this.#startExchange = startExchange
  }

  /** Resolves each host name, and joins the cluster through all of the resulting addresses. */
  async joinHosts(hosts: readonly HostPort[], options: JoinOptions): Promise<JoinResult> {
    return mergeResults(await Promise.all(hosts.map((host) => this.#joinHost(host, options))))
  }

  /** Exchanges member lists with a peer. Resolves with undefined on success. */
  async joinPeer(peer: PeerId, options: JoinOptions): Promise<JoinFailure | undefined> {
    const waiters = this.#waiters.get(peer) ?? new Set()
    let waiter: Waiter = () => {}
    try {
      return await this.#wait<undefined>(options, (resolve) => {
        waiter = resolve
        this.#waiters.set(peer, waiters.add(waiter))
        this.#startExchange(peer, options.replay ?? false)
      })
    } finally {
      if (waiters.delete(waiter) && waiters.size === 0) this.#waiters.delete(peer)
    }
  }

  /** Completes the pending joins to a peer. */
  settle(peer: PeerId, failure: JoinFailure | undefined): void {
    for (const waiter of this.#waiters.get(peer) ?? []) waiter(failure)
  }

  /** Fails all pending and future joins. */
  close(): void {
    this.#isClosed = true
    for (const end of this.#pending) end(CLOSED)
  }

  async #joinHost({ host, port }: HostPort, options: JoinOptions): Promise<JoinResult> {
    const address = `${host}:${port}`
    const peers = await this.#wait<readonly PeerId[]>(options, (resolve) => {
      const onError = (error: unknown): void => resolve({ reason: errorMessage(error), refused: false })
      this.#host.network.resolve(host, port).then(resolve, onError)
    })
    if ('reason' in peers)
      return failed(address, peers === CLOSED ? peers.reason : `cannot be resolved: ${peers.reason}`)
    if (peers.length === 0) return failed(address, 'resolves to no address')
    return mergeResults(await Promise.all(peers.map((peer) => this.#joinAddress(peer, options))))
  }

  async #joinAddress(peer: PeerId, options: JoinOptions): Promise<JoinResult> {
    const address = this.#host.network.book.describe(peer)
    if (peer === this.#host.network.self) return failed(address, 'is the address of this node')
    const failure = await this.joinPeer(peer, options)
    return failure === undefined ? { joined: [address], failed: [] } : failed(address, failure.reason)
  }

  /** Waits for the result of `start`. Gives up on timeout, on abort, or when the node closes. */
  #wait<T>(
    { signal, timeoutMs = JOIN_TIMEOUT_MS }: JoinOptions,
    start: (resolve: (result: T | JoinFailure) => void) => void,
  ): Promise<T | JoinFailure> {
    if (this.#isClosed) return Promise.resolve(CLOSED)
    if (signal?.aborted === true) return Promise.reject(aborted(signal))
    return new Promise((resolve, reject) => {
      const end = (result: T | JoinFailure): void => {
        cancelTimeout()
        signal?.removeEventListener('abort', onAbort)
        this.#pending.delete(end)
        resolve(result)
      }
      const onAbort = (): void => {
        reject(aborted(signal))
        end(CLOSED)
      }
      const cancelTimeout = this.#host.schedule(timeoutMs, () =>
        end({ reason: `no response within ${timeoutMs} ms`, refused: false, cause: 'silent' }),
      )
      signal?.addEventListener('abort', onAbort, { once: true })
      this.#pending.add(end)
      start(end)
    })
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
