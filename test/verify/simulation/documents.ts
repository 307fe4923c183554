import { DOCUMENTS_PLAN, type DocumentsRow, measureDocuments } from '../../../bench/crdt/measure-documents.ts'
import type { Check, Report } from '../check.ts'

const PLANS = { small: { keys: 2000, changes: 10, rounds: 1, isolated: false }, full: DOCUMENTS_PLAN }
/** The fraction of the stored size that may be transferred by methods that send only the difference. */
const MAX_SHARE = { small: 0.2, full: 0.01 }

/** Runs the `documents` benchmark. A trial fails unless both replicas end up with every write. */
export const check: Check = {
  name: 'documents',
  title: 'two replicas of a map synchronize by sending only their difference, compared with Yjs and Automerge',
  async run(size, report, signal) {
    const rows = await measureDocuments({ ...PLANS[size], progress: (text) => report.progress(text), signal })
    for (const row of rows) reportRow(row, report)
    for (const { contestant, bytesSent, bytesReceived, storedBytes } of rows) {
      if (contestant !== 'OrMap' && contestant !== 'reconcile') continue
      const share = (bytesSent + bytesReceived) / storedBytes
      report.expect(share <= MAX_SHARE[size], `${contestant} sends ${(100 * share).toFixed(1)} % of the stored size`)
    }
  },
}

function reportRow(row: DocumentsRow, report: Report): void {
  const { contestant, bytesSent, bytesReceived, roundTrips, reconcileMs, writeMs, loadMs, memoryBytes, storedBytes } =
    row
  report.figure(`${contestant}, to synchronize`, bytesSent + bytesReceived, `bytes in ${roundTrips} round trips`)
  report.figure('… CPU on both sides', reconcileMs, 'ms')
  report.figure('… a write', writeMs, 'ms CPU')
  report.figure('… loading', loadMs, 'ms CPU')
  report.figure('… in memory', memoryBytes / 2 ** 20, 'MiB')
  report.figure('… stored', storedBytes, 'bytes')
}
