import { checkOptions, HearsayError, SIGNAL } from 'hearsay-common'
import type { Env, PeerId } from '../core/env.ts'
import type { Message } from '../core/message.ts'
import { WrappedEnv } from '../core/wrapped-env.ts'
import type { Context } from './context.ts'

/** Options for a call that may wait for capacity. */
export interface SendOptions {
  /** Ends the wait when aborted. Nothing is sent if it is already aborted. */
  readonly signal?: AbortSignal
}

/** Makes publishers take turns, in order, while a protocol has no capacity for another message. */
export class PublishQueue {
  readonly #context: Context
  readonly #pollMs: number
  readonly #timeoutMs: number
  /** Each function tries to settle its call, and returns whether it has. */
  readonly #waiting = new Set<() => boolean>()
  #progressAt = 0
  #isPolling = false

  /** @param timeoutMs - The waiting calls fail if none of them has had its turn for this long. */
  constructor(context: Context, pollMs: number, timeoutMs: number) {
    this.#context = context
    this.#pollMs = pollMs
    this.#timeoutMs = timeoutMs
    context.hook('close', () => this.#advance())
  }

  /** @throws {HearsayError} `ERR_ABORTED`, `ERR_BUSY` or `ERR_CLOSED`. */
  run<T>(hasRoom: () => boolean, send: () => T, options: SendOptions): Promise<T> {
    const { signal } = checkOptions(options, { signal: SIGNAL })
    const { host } = this.#context
    return new Promise((resolve, reject) => {
      const attempt = (): boolean => {
        try {
          assertCanSend(this.#context, signal)
          if (hasRoom()) {
            this.#progressAt = host.now()
            resolve(send())
          } else if (host.now() - this.#progressAt < this.#timeoutMs) return false
          else throw new HearsayError('ERR_BUSY', `no capacity for ${this.#timeoutMs} ms: publish less, or use a topic`)
        } catch (error) {
          reject(error)
        }
        signal?.removeEventListener('abort', onAbort)
        this.#waiting.delete(attempt)
        return true
      }
      const onAbort = (): void => void attempt()
      if (this.#waiting.size === 0) this.#progressAt = host.now()
      if ((this.#waiting.size === 0 || signal?.aborted === true) && attempt()) return
      signal?.addEventListener('abort', onAbort)
      this.#waiting.add(attempt)
      this.#poll()
    })
  }

  #advance(): void {
    for (const attempt of this.#waiting) if (!attempt()) return this.#poll()
  }

  #poll(): void {
    if (this.#isPolling) return
    this.#isPolling = true
    this.#context.host.schedule(this.#pollMs, () => {
      this.#isPolling = false
      this.#advance()
    })
  }
}

/** Sends all of a layer's messages over connections, which have retransmission and flow control. */
export class ConnectionEnv extends WrappedEnv implements Env {
  override send(to: PeerId, message: Message): void {
    super.send(to, message, 'connection')
  }
}

/** @throws {HearsayError} `ERR_CLOSED` or `ERR_ABORTED`. */
export function assertCanSend(context: Context, signal: AbortSignal | undefined): void {
  context.assertOpen()
  if (signal?.aborted === true) throw new HearsayError('ERR_ABORTED', 'the call was aborted', { cause: signal.reason })
}

/** Formats a 53-bit message id as 14 hexadecimal digits. */
export function formatId(id: number): string {
  return id.toString(16).padStart(14, '0')
}
