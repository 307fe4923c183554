import { HearsayError } from '../../base/errors.ts'
import type { Host } from '../../host/host.ts'

/** The maximum number of keys in one batch, and so of concurrent hook calls per member. */
export const MAX_BATCH_KEYS = 512
/** How long a batch waits for the hooks of its keys, on each side. */
export const BATCH_WAIT_MS = 250

/** What the receiver of a batch reports for each key. A `pending` key is sent again, alone. */
export const OUTCOMES = { installed: 0, refused: 1, pending: 2, failed: 3 } as const

/** The encoded state of a key. */
export interface KeyState {
  readonly key: string
  readonly bytes: Uint8Array
}

/** Returns whether a hook's result has to be awaited. */
export function isThenable(value: unknown): value is PromiseLike<unknown> {
  return typeof (value as Partial<PromiseLike<unknown>> | undefined)?.then === 'function'
}

/** Calls a hook at once. Rejects if it throws, or if it returns a promise that does not settle in time. */
export function withTimeout(host: Host, timeoutMs: number, hook: () => unknown): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const result = hook()
    if (!isThenable(result)) return resolve(result)
    const onTimeout = (): void => reject(new HearsayError('ERR_TIMEOUT', `the hook took over ${timeoutMs} ms`))
    void Promise.resolve(result).then(resolve, reject).finally(host.schedule(timeoutMs, onTimeout))
  })
}

/** Resolves when all promises have settled, or after the timeout. */
export async function settledWithin(host: Host, timeoutMs: number, all: readonly Promise<unknown>[]): Promise<void> {
  await withTimeout(host, timeoutMs, () => Promise.allSettled(all)).catch(() => {})
}
