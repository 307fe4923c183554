import { HearsayError } from 'hearsay-common'
import { isThenable } from 'hearsay-common/io'
import type { Host } from '../../host/host.ts'

/** The maximum number of keys in one batch. It also limits how many keys can be in transit to one member. */
export const MAX_BATCH_KEYS = 512
/** How long the sender and the receiver of a handoff batch each wait for the `state` hooks. */
export const BATCH_WAIT_MS = 250

/**
 * The outcomes that the receiver of a batch can report for a key. If a key is `pending`, the sender resends that key in
 * a separate batch.
 */
export const OUTCOMES = { installed: 0, refused: 1, pending: 2, failed: 3 } as const

/** The encoded state of a key. */
export interface KeyState {
  readonly key: string
  readonly bytes: Uint8Array
  /** The time since its last change, if that is known. */
  readonly ageMs: number | undefined
}

/**
 * Calls a ring's handoff hooks with a timeout. The application may run the hooks one at a time, so a slow hook may just
 * be queued behind other hooks. Whenever an asynchronous hook succeeds, the timeout therefore restarts for all pending
 * hooks.
 */
export class HookRunner {
  readonly #host: Host
  readonly #timeoutMs: number
  readonly #onWritten: () => void
  /**
   * For each key, the number of running hooks that could still change the key. A hook that has timed out counts until
   * it finishes.
   */
  readonly #writing = new Map<string, number>()
  #progressAt = 0

  /** @param onWritten - Called at the end of each asynchronous hook that changes a key. */
  constructor(host: Host, timeoutMs: number, onWritten: () => void) {
    this.#onWritten = onWritten
    this.#host = host
    this.#timeoutMs = timeoutMs
  }

  /** Whether any hook that changes a key is running. */
  get isBusy(): boolean {
    return this.#writing.size > 0
  }

  isWriting(key: string): boolean {
    return this.#writing.has(key)
  }

  /** Like {@link call}, for a hook that changes a key. Calls `onEnd` when the hook ends, even after a timeout. */
  write(key: string, hook: () => unknown, onEnd = (): void => {}): Promise<unknown> {
    const end = (): void => {
      const count = (this.#writing.get(key) ?? 1) - 1
      if (count > 0) this.#writing.set(key, count)
      else this.#writing.delete(key)
      onEnd()
      this.#onWritten()
    }
    return this.call(() => {
      let result: unknown
      try {
        result = hook()
        if (!isThenable(result)) return result
        this.#writing.set(key, (this.#writing.get(key) ?? 0) + 1)
        return Promise.resolve(result).finally(end)
      } finally {
        if (!isThenable(result)) onEnd()
      }
    })
  }

  /** Calls a hook immediately. Rejects if the hook fails or times out. */
  call(hook: () => unknown): Promise<unknown> {
    const host = this.#host
    return new Promise((resolve, reject) => {
      const result = hook()
      if (!isThenable(result)) return resolve(result)
      const check = (): void => {
        const remainingMs = Math.ceil(this.#progressAt + this.#timeoutMs - host.now())
        if (remainingMs > 0) cancel = host.schedule(remainingMs, check)
        else reject(new HearsayError('ERR_TIMEOUT', `the hook took over ${this.#timeoutMs} ms`))
      }
      let cancel = host.schedule(this.#timeoutMs, check)
      void Promise.resolve(result)
        .then((value) => {
          this.#progressAt = host.now()
          return resolve(value)
        }, reject)
        .finally(() => cancel())
    })
  }
}

/** Resolves when all promises have settled, or after the timeout. */
export function settledWithin(host: Host, timeoutMs: number, all: readonly Promise<unknown>[]): Promise<unknown> {
  return new Promise((resolve) => {
    void Promise.allSettled(all)
      .then(resolve)
      .finally(host.schedule(timeoutMs, () => resolve(undefined)))
  })
}
