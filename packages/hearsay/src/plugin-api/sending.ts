import { checkOptions, HearsayError, WAIT_RULES } from 'hearsay-common'
import { Waiters, type WaitOptions, withWaitLimits } from 'hearsay-common/io'
import type { Env, PeerId } from '../core/env.ts'
import type { Message } from '../core/message.ts'
import { WrappedEnv } from '../core/wrapped-env.ts'
import type { Context } from './context.ts'

/**
 * Queues `publish()` calls until the protocol has room for another message. The calls run in order.
 *
 * @example
 * const announcements: Plugin<{ queue: PublishQueue }> = {
 *   name: 'announcements',
 *   setup: (own) => ({ queue: new PublishQueue(own, 100, 30_000) }), // tries every 100 ms, for up to 30 s
 * }
 */
export class PublishQueue {
  readonly #context: Context
  readonly #timeoutMs: number
  readonly #waiters: Waiters
  #progressAt = 0

  /** @param timeoutMs - How long the queue may stall before the queued calls fail. */
  constructor(context: Context, pollMs: number, timeoutMs: number) {
    this.#context = context
    this.#timeoutMs = timeoutMs
    this.#waiters = new Waiters(context.host, { pollMs, isFifo: true })
    context.hook('close', () => this.#waiters.notify())
  }

  /**
   * Waits in the queue until `hasRoom()` is true, and calls `send`. Then waits for `protocol.drained()`.
   * @throws {HearsayError} `ERR_BAD_OPTION`, `ERR_ABORTED`, `ERR_TIMEOUT`, `ERR_BUSY` or `ERR_CLOSED`: nothing was sent.
   */
  async publish<T>(
    protocol: { drained(options: Pick<WaitOptions, 'signal'>): Promise<void> },
    hasRoom: () => boolean,
    send: () => T,
    options: WaitOptions,
  ): Promise<T> {
    const { host } = this.#context
    const attempt = (): [T] | undefined => {
      this.#context.assertOpen()
      if (hasRoom()) {
        this.#progressAt = host.now()
        return [send()]
      }
      if (host.now() - this.#progressAt < this.#timeoutMs) return undefined
      throw new HearsayError('ERR_BUSY', `no capacity for ${this.#timeoutMs} ms: publish less, or use a topic`)
    }
    if (this.#waiters.size === 0) this.#progressAt = host.now()
    return withWaitLimits(host, 'publish()', checkOptions(options, WAIT_RULES), async (signal) => {
      const [sent] = (await this.#waiters.wait(attempt, { signal })) as [T]
      await protocol.drained({ signal })
      return sent
    })
  }
}

/**
 * Sends all of a layer's messages over connections, which have retransmission and flow control.
 *
 * @example
 * const reliable: Env = new ConnectionEnv(env)
 */
export class ConnectionEnv extends WrappedEnv implements Env {
  override send(to: PeerId, message: Message): void {
    super.send(to, message, 'connection')
  }
}

/**
 * Checks that sending is still allowed: the context must be open, and `signal` must not be aborted.
 *
 * @throws {HearsayError} `ERR_CLOSED` if the context is closed; `ERR_ABORTED` if `signal` is aborted.
 * @example
 * assertCanSend(context, AbortSignal.timeout(1000))
 */
export function assertCanSend(context: Context, signal: AbortSignal | undefined): void {
  context.assertOpen()
  if (signal?.aborted === true) throw new HearsayError('ERR_ABORTED', 'the call was aborted', { cause: signal.reason })
}

/**
 * Formats a 53-bit message id as 14 hexadecimal digits.
 *
 * @example
 * formatId(255) // '000000000000ff'
 */
export function formatId(id: number): string {
  return id.toString(16).padStart(14, '0')
}
