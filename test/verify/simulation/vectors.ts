import { checkCodecVectors } from '../../vectors/check-codec-vectors.ts'
import { checkCoordinates } from '../../vectors/check-coordinate-vectors.ts'
import {
  checkFormulas,
  checkQueue,
  checkStateTransitions,
  checkVersionRules,
} from '../../vectors/check-swim-vectors.ts'
import { readVectors } from '../../vectors/read-vectors.ts'
import { loadVectors, vectorFileNames } from '../../vectors/vector-files.ts'
import type { Check, Report } from '../check.ts'

/** The vector files that hold cases instead of packets, with their descriptions. */
const CASE_FILES: Readonly<Record<string, string>> = {
  'accept-reject.json': 'accept/reject cases',
  'formulas.json': 'formulas',
  'queue.json': 'steps of the broadcast queue',
  'state-transitions.json': 'steps of the state machine',
  'verify-protocol.json': 'member table merges',
  'vivaldi.json': 'steps of network coordinates',
}

const MACHINES = {
  'formulas.json': checkFormulas,
  'queue.json': checkQueue,
  'state-transitions.json': checkStateTransitions,
  'verify-protocol.json': checkVersionRules,
  'vivaldi.json': checkCoordinates,
} as const

/** Packets, cases and state machine traces recorded from memberlist and Serf. */
export const check: Check = {
  name: 'vectors',
  title: 'recorded packets decode and re-encode to the same bytes; cases and state machines give the recorded outcomes',
  run(_size, report) {
    codec(report)
    for (const [file, run] of Object.entries(MACHINES)) {
      const { checked, failures } = run()
      report.figure(`${CASE_FILES[file]}: compared`, checked)
      report.expect(checked > 5, `${file}: only ${checked} comparisons`)
      for (const failure of failures) report.expect(false, `${file}: ${failure}`)
    }
    checkAllFilesAreUsed(report)
    return Promise.resolve()
  },
}

function codec(report: Report): void {
  const result = checkCodecVectors()
  const { outcomes } = result
  report.figure('files of packets', result.files)
  report.figure('vectors', result.vectors)
  report.figure('datagrams and streams decoded', result.decoded)
  report.figure('… encoded to the same bytes', result.reencoded)
  report.figure('structs and layers decoded', result.structsDecoded)
  report.figure('… encoded to the same bytes', result.structsReencoded)
  report.figure('accept/reject cases', outcomes.cases)
  report.figure('… with the outcome of memberlist', outcomes.matching)
  report.figure('… decided above the codec', outcomes.decidedAbove)
  report.figure('… with a safer outcome', outcomes.stricter.length)
  for (const { reason, count } of result.skipped) report.note(`not encoded to the same bytes, ${count}: ${reason}`)
  for (const { reason, count } of result.rejected) report.note(`refused, ${count}: ${reason}`)
  for (const { id, reason } of outcomes.stricter) report.note(`safer than memberlist, ${id}: ${reason}`)
  const matching = outcomes.matching + outcomes.decidedAbove + outcomes.stricter.length
  report.expect(matching === outcomes.cases, `${outcomes.cases - matching} cases have a different outcome`)
  const explained = result.skipped.reduce((sum, { count }) => sum + count, 0)
  const missing = result.decoded + result.structsDecoded - result.reencoded - result.structsReencoded
  report.expect(missing === explained, `${missing} were not encoded to the same bytes, but ${explained} are explained`)
  for (const failure of result.failures) report.expect(false, failure)
}

/** Fails if a vector file is not read by any check. */
function checkAllFilesAreUsed(report: Report): void {
  const files = vectorFileNames()
  const vectors = loadVectors()
  report.figure('files', files.length)
  for (const file of files.filter((name) => CASE_FILES[name] === undefined)) {
    const loaded = vectors.filter((vector) => vector.file === file).length
    const listed = readVectors<unknown[]>(`memberlist/${file}`).length
    report.expect(loaded > 0 && loaded === listed, `${file}: ${loaded} of ${listed} vectors are read by a check`)
  }
  for (const file of Object.keys(CASE_FILES)) report.expect(files.includes(file), `${file} is missing`)
}
