import { DOCUMENTS_PLAN, type DocumentsRow, measureDocuments } from './measure-documents.ts'

/**
 * `npm run bench -- documents [--json]`: synchronizes two replicas of a map with 10^5 keys, 100 of which were
 * overwritten, using hearsay's CRDT maps, the reconcile toolkit, Yjs and Automerge. CPU and memory figures are medians
 * over interleaved rounds.
 */
const rows = await measureDocuments({
  ...DOCUMENTS_PLAN,
  progress: (text) => void process.stderr.write(`  … ${text}\n`),
})
process.stdout.write(
  process.argv.includes('--json') ? `${JSON.stringify(rows)}\n` : `${rows.map(formatRow).join('\n')}\n`,
)

function formatRow(row: DocumentsRow): string {
  const { contestant, bytesSent, bytesReceived, roundTrips, reconcileMs, writeMs, loadMs, memoryBytes, storedBytes } =
    row
  return [
    contestant.padEnd(9),
    `${bytesSent} + ${bytesReceived} bytes in ${roundTrips} round trips,`,
    `${reconcileMs.toFixed(0)} ms CPU; write ${writeMs.toFixed(2)} ms, load ${loadMs.toFixed(0)} ms,`,
    `${(memoryBytes / 2 ** 20).toFixed(0)} MiB in memory, ${storedBytes} bytes stored`,
  ].join(' ')
}
