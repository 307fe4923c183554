import { checkOptions } from 'hearsay-common'
import { withWaitLimits } from 'hearsay-common/io'
import type { BackupOptions, BackupResult, BackupWriter } from './api.ts'
import { writeBackupFile } from './file.ts'
import { BackupEncoder, type BackupHeader, type BackupRecord } from './format.ts'
import { type BackupSubject, COMMON_RULES, checkPathOrFunction, runStep } from './subject.ts'

/** What goes into a backup. A page is read only once the previous one has been written. */
export interface BackupContents<Details, R> extends Pick<BackupHeader<Details>, 'expectedRecords' | 'details'> {
  readonly pages: Iterable<readonly R[]> | AsyncIterable<readonly R[]>
}

/** Validates the arguments of `backup()`. @throws {HearsayError} `ERR_BAD_OPTION` */
export function checkBackup(target: string | BackupWriter, options: BackupOptions): void {
  checkPathOrFunction(target)
  checkOptions(options, { ...COMMON_RULES, force: 'boolean' })
}

/** Writes a backup to a file or a function, with its progress and its limits. */
export function writeBackup<Details, R extends BackupRecord>(
  subject: BackupSubject<Details, R>,
  target: string | BackupWriter,
  options: BackupOptions,
  open: (signal: AbortSignal | undefined) => Promise<BackupContents<Details, R>>,
): Promise<BackupResult> {
  const { kind, name, host } = subject
  const { force, onProgress } = options
  return withWaitLimits(host, 'backup()', options, (signal) => {
    const produce = async (write: BackupWriter): Promise<BackupResult> => {
      const encoder = new BackupEncoder(kind)
      const result = { keys: 0, tombstones: 0, bytes: 0 }
      const send = async (chunk: Uint8Array): Promise<void> => {
        result.bytes += chunk.length
        await runStep(subject, signal, async () => await write(chunk))
      }
      const createdAt = Math.max(0, Math.floor(host.wallClock()))
      const { pages, expectedRecords, details } = await open(signal)
      await send(encoder.header({ name, createdAt, expectedRecords, details }))
      let records = 0
      for await (const page of pages) {
        for (const record of page) result[kind.hasValue(record) ? 'keys' : 'tombstones']++
        await send(encoder.page(page))
        records += page.length
        onProgress?.({ phase: 'backup', records, totalRecords: Math.max(records, expectedRecords) })
      }
      if (records < expectedRecords) onProgress?.({ phase: 'backup', records, totalRecords: records })
      await send(encoder.trailer())
      return result
    }
    return typeof target === 'string'
      ? writeBackupFile(kind, host.files, { path: target, id: host.random(), force }, produce)
      : produce(target)
  })
}
