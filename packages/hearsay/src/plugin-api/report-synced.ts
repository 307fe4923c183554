import { errorMessage } from 'hearsay-common'
import type { ClosableStorage } from '../host/host.ts'
import type { Context } from './context.ts'

const RETRY_MS = 1000

/**
 * Calls `storage.copy.onSynced`, if there is one, when the replica has caught up and has saved what it has received.
 * @param catchUp - Syncs the replica with its peers. It is called again after a failure.
 */
export async function reportSynced(
  context: Pick<Context, 'joined' | 'host' | 'warn'>,
  storage: ClosableStorage,
  catchUp: () => Promise<void>,
  isClosed: () => boolean,
): Promise<void> {
  const onSynced = storage.copy?.onSynced
  if (onSynced === undefined) return
  await context.joined
  while (!isClosed()) {
    const isCaughtUp = await catchUp().then(
      () => true,
      () => false,
    )
    if (isClosed()) return
    if (isCaughtUp) {
      await new Promise<void>((resolve) => storage.write([], resolve))
      return onSynced().catch((error: unknown) => context.warn({ code: 'ERR_FILE', message: errorMessage(error) }))
    }
    await new Promise<void>((resolve) => context.host.schedule(RETRY_MS, resolve))
  }
}
