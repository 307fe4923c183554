import { badOption, type Rules, WAIT_RULES } from 'hearsay-common'
import type { Waiters } from 'hearsay-common/io'
import type { Host } from '../../host/host.ts'
import type { BackupOptions } from './api.ts'
import type { BackupKind, BackupRecord } from './format.ts'

/** The store or the map that is backed up or restored. */
export interface BackupSubject<Details, R extends BackupRecord> {
  readonly kind: BackupKind<Details, R>
  readonly name: string
  readonly host: Host
  /** Rejects its waits when the store or the map closes. */
  readonly pending: Waiters
  assertOpen(): void
}

/** The options that backups and restores share. */
export const COMMON_RULES: Rules<Omit<BackupOptions, 'force'>> = { ...WAIT_RULES, onProgress: 'function' }

/** @throws {HearsayError} `ERR_BAD_OPTION` */
export function checkPathOrFunction(backup: unknown): void {
  if (typeof backup !== 'function' && (typeof backup !== 'string' || backup === ''))
    throw badOption('the backup must be the path of a file, or a function')
}

/** Yields to the event loop, and then runs `action`. Rejects as soon as the signal aborts or the subject closes. */
export async function runStep<T>(
  subject: BackupSubject<unknown, BackupRecord>,
  signal: AbortSignal | undefined,
  action: () => Promise<T>,
): Promise<T> {
  subject.assertOpen()
  await subject.pending.run(() => new Promise<void>((resolve) => subject.host.defer(resolve)), signal)
  subject.assertOpen()
  return subject.pending.run(action, signal)
}
