import { DOCUMENTS_PLAN, type DocumentsRow, measureDocuments } from '../../bench/measure-documents.ts'
import type { Check, Report } from './check.ts'

const PLANS = { small: { keys: 2000, changes: 10, rounds: 1, apart: false }, full: DOCUMENTS_PLAN }
/** Of the whole, that may go over the link where only the difference does. */
const MAX_SHARE = { small: 0.2, full: 0.01 }

/** The benchmark `documents`. Every trial fails unless both copies end with all that was written on either side. */
export const documentsCheck: Check = {
  name: 'documents',
  title: 'a map in two places is made equal by its difference alone, beside Yjs and Automerge',
  async run(size, report, signal) {
    const rows = await measureDocuments({ ...PLANS[size], progress: (text) => report.progress(text), signal })
    for (const row of rows) tellRow(row, report)
    for (const { contestant, bytesThere, bytesBack, storedBytes } of rows) {
      if (contestant !== 'OrMap' && contestant !== 'reconcile') continue
      const share = (bytesThere + bytesBack) / storedBytes
      report.expect(share <= MAX_SHARE[size], `${contestant} sends ${(100 * share).toFixed(1)} % of the whole`)
    }
  },
}

function tellRow(row: DocumentsRow, report: Report): void {
  const { contestant, bytesThere, bytesBack, roundTrips, reconcileMs, writeMs, loadMs, memoryBytes, storedBytes } = row
  report.figure(`${contestant}, to make two equal`, bytesThere + bytesBack, `bytes in ${roundTrips} round trips`)
  report.figure('… CPU of both', reconcileMs, 'ms')
  report.figure('… a write', writeMs, 'ms CPU')
  report.figure('… loading', loadMs, 'ms CPU')
  report.figure('… in memory', memoryBytes / 2 ** 20, 'MiB')
  report.figure('… stored', storedBytes, 'bytes')
}
