import { HearsayError } from 'hearsay-common'
import type { Host } from '../../host/host.ts'

/**
 * Runs the application's code with a timeout.
 *
 * @throws {HearsayError} `ERR_TIMEOUT`, with a message about `what`.
 */
export function withDeadline<T>(host: Host, timeoutMs: number, what: string, run: () => T | Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const cancel = host.schedule(timeoutMs, () =>
      reject(new HearsayError('ERR_TIMEOUT', `${what} did not respond within ${timeoutMs} ms`)),
    )
    void new Promise<T>((settle) => settle(run())).then(resolve, reject).then(cancel)
  })
}
