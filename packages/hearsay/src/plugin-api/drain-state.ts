import { HearsayError } from 'hearsay-common'
import { Waiters } from 'hearsay-common/io'
import type { PeerId } from '../core/env.ts'
import type { Drain } from '../node/leave.ts'
import type { Context } from './context.ts'

const POLL_MS = 10
/** How many failed members a leaving node checks, and how long it waits for their machines. */
const EXIT_CHECK = { max: 16, timeoutMs: 500 } as const

/**
 * Tracks whether the node has joined, and whether it is leaving. Also registers a plugin's `drain` hook, which runs
 * while the node leaves.
 */
export class DrainState {
  /** The failed members that {@link checkExits} has found to have exited. */
  readonly exited: Set<string> = new Set()
  readonly #context: Context
  readonly #waiters: Waiters
  #isReady = false
  #signal: AbortSignal | undefined

  constructor(context: Context, onDrain: (drain: Drain) => Promise<void>) {
    this.#context = context
    this.#waiters = new Waiters(context.host, { pollMs: POLL_MS })
    context.hook('start', () => void context.joined.then(() => (this.#isReady = true)))
    context.hook('drain', (drain) => {
      this.#signal = drain.signal
      return onDrain(drain)
    })
  }

  /** Whether the node has joined its cluster. */
  get isReady(): boolean {
    return this.#isReady
  }

  get isDraining(): boolean {
    return this.#signal !== undefined
  }

  /**
   * Describes why the node cannot reach its cluster. `undefined` if the cluster is reachable, or if this node is the
   * only member.
   */
  get isolation(): string | undefined {
    const { membership, node } = this.#context
    if (membership.swim.layer.liveCount > 1) return undefined
    if (!this.#isReady) return 'the node left before it had joined a cluster'
    const isCutOff = node.members().some(({ name, status }) => status === 'failed' && !this.exited.has(name))
    return isCutOff ? 'the node left while all other members were failed or unreachable' : undefined
  }

  /**
   * Finds the failed members whose process has exited. Such a member can never receive a message, so it loses nothing
   * when this node leaves.
   */
  async checkExits(): Promise<void> {
    const { node, membership } = this.#context
    const failed = node.members().filter(({ status }) => status === 'failed')
    if (failed.length === 0 || node.isClosed) return
    for (const { name } of failed.slice(0, EXIT_CHECK.max))
      membership.liveness.probe({ name, peer: membership.peerOf(name) as PeerId }, () => this.exited.add(name))
    const limits = { signal: this.#signal, timeoutMs: EXIT_CHECK.timeoutMs }
    await this.#waiters.wait(() => node.isClosed || this.exited.size >= failed.length, limits).catch(() => {})
  }

  /** @throws {HearsayError} `ERR_CLOSED` if the node is draining or closed. */
  assertAccepting(action: string): void {
    this.#context.assertOpen()
    if (this.isDraining) throw new HearsayError('ERR_CLOSED', `cannot ${action}, because the node is leaving`)
  }

  /** Resolves when `isMet` returns true, or when the leave times out. Call it only while the `drain` hook runs. */
  async until(isMet: () => boolean): Promise<void> {
    await this.#waiters.wait(isMet, { signal: this.#signal }).catch((error: unknown) => {
      if (this.#signal?.aborted !== true) throw error
    })
  }
}
