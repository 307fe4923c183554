import type { Drain } from '../node/leave.ts'
import type { Context } from './context.ts'
import { DrainState } from './drain-state.ts'

/**
 * Keeps a leaving node running until its last message has had time to spread. Use it for protocols that have no
 * acknowledgments.
 *
 * @example
 * const announcements: Plugin<{ drain: BestEffortDrain }> = {
 *   name: 'announcements',
 *   setup: (own) => ({ drain: new BestEffortDrain(own, 'announcements', 2000) }),
 * }
 */
export class BestEffortDrain {
  readonly #context: Context
  readonly #kind: string
  readonly #lingerMs: number
  readonly #state: DrainState
  #sentAt = Number.NEGATIVE_INFINITY
  #hasSentEarly = false

  /**
   * @param kind - The name of the plugin.
   * @param lingerMs - How long the node must keep running after it has sent a message.
   * @param onDone - Called at the end of the drain.
   */
  constructor(context: Context, kind: string, lingerMs: number, onDone: () => void = () => {}) {
    this.#context = context
    this.#kind = kind
    this.#lingerMs = lingerMs
    this.#state = new DrainState(context, (drain) => this.#drain(drain).then(onDone))
    const onReady = (): void => {
      if (this.#hasSentEarly) this.#sentAt = context.host.now()
    }
    context.hook('start', () => void context.joined.then(onReady))
  }

  /**
   * Call before each send.
   * @throws {HearsayError} `ERR_CLOSED` if the node is leaving.
   */
  beforeSend(): void {
    this.#state.assertAccepting('send')
    this.#sentAt = this.#context.host.now()
    this.#hasSentEarly ||= !this.#state.isReady
  }

  async #drain({ report }: Drain): Promise<void> {
    const { host, membership } = this.#context
    const state = this.#state
    const isSpreading = (): boolean =>
      (this.#hasSentEarly && !state.isReady) || host.now() < this.#sentAt + this.#lingerMs
    if (!isSpreading()) return
    await state.until(() => !isSpreading() || (state.isReady && membership.swim.layer.liveCount === 1))
    if (state.isolation !== undefined) await state.checkExits()
    const { isolation } = state
    if (isolation === undefined && (!isSpreading() || membership.swim.layer.liveCount === 1)) return
    const message = `the last ${this.#kind} messages may be lost: ${isolation ?? 'they were still spreading when the leave timed out'}`
    const reason = isolation === undefined ? 'timeout' : 'no-peer'
    report({ kind: this.#kind, name: '', reason, isOnDisk: false, message })
  }
}
