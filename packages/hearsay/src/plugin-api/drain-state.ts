import { HearsayError } from 'hearsay-common'
import type { Drain } from '../node/leave.ts'
import type { Context } from './context.ts'

const POLL_MS = 10

/** Registers a feature's `drain` hook, and tracks what most of them need: whether the node has joined or is leaving. */
export class DrainState {
  readonly #context: Context
  #isReady = false
  #signal: AbortSignal | undefined

  constructor(context: Context, onDrain: (drain: Drain) => Promise<void>) {
    this.#context = context
    context.hook('start', () => void context.node.ready.then(() => (this.#isReady = true)))
    context.hook('drain', (drain) => {
      this.#signal = drain.signal
      return onDrain(drain)
    })
  }

  /** Whether `node.ready` has resolved. */
  get isReady(): boolean {
    return this.#isReady
  }

  get isDraining(): boolean {
    return this.#signal !== undefined
  }

  /** Describes why the node cannot reach its cluster. `undefined` if it can, or if it is the only member. */
  get isolation(): string | undefined {
    const { membership, node } = this.#context
    if (membership.swim.layer.liveCount > 1) return undefined
    if (!this.#isReady) return 'the node left before it had joined a cluster'
    const isCutOff = node.members().some(({ status }) => status === 'failed')
    return isCutOff ? 'the node left while all other members were failed or unreachable' : undefined
  }

  /** @throws {HearsayError} `ERR_CLOSED` if the node is draining or closed. */
  assertAccepting(action: string): void {
    this.#context.assertOpen()
    if (this.isDraining) throw new HearsayError('ERR_CLOSED', `cannot ${action}, because the node is leaving`)
  }

  /** During the drain: resolves when a condition holds, or the time is up. */
  until(isMet: () => boolean): Promise<void> {
    const signal = this.#signal as AbortSignal
    return new Promise((resolve) => {
      let cancel = (): void => {}
      const check = (): void => {
        cancel()
        if (signal.aborted || isMet()) {
          signal.removeEventListener('abort', check)
          resolve()
        } else cancel = this.#context.host.schedule(POLL_MS, check)
      }
      signal.addEventListener('abort', check)
      check()
    })
  }
}
