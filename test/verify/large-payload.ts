import { type PayloadPlan, type PayloadResult, runLargePayload } from '../payloads/large-payload.ts'
import { withCompiled } from '../support/compiled-script.ts'
import type { Check, Report } from './check.ts'

const MIB = 1 << 20
const PLANS: Readonly<Record<'small' | 'full', PayloadPlan>> = {
  small: { bytes: 8 * MIB + 12_345, receivers: 2, limitMs: 60_000 },
  full: { bytes: 1024 * MIB, receivers: 10, limitMs: 1_200_000 },
}
const MAX_MEMORY = 64 * MIB

/** A large payload comes whole to everybody, in little memory, and an end in the middle costs nothing. */
export const largePayloadCheck: Check = {
  name: 'large-payload',
  title:
    'a payload of 1 GiB reaches ten processes in little memory each, one of which is killed at half and goes on there',
  smallLimitMs: 90_000,
  async run(size, report, signal) {
    const progress = (text: string): void => report.progress(text)
    const result = await withCompiled('test/payloads/member-process.js', signal, (script) =>
      runLargePayload(PLANS[size], script, progress, signal),
    )
    tell(report, PLANS[size], result)
  },
}

function tell(report: Report, { bytes, receivers: count }: PayloadPlan, result: PayloadResult): void {
  const { receivers, sharerMemory, killed, seconds, news, falseDeaths } = result
  const memory = Math.max(...receivers.map((receiver) => receiver.memory))
  report.figure('payload', bytes / MIB, 'MiB')
  report.figure('processes that fetched it', receivers.length)
  report.figure('whose file is the same', receivers.filter(({ isSame }) => isSame).length)
  report.figure('from the first to the last', seconds, 's')
  report.figure('most memory above rest, of who fetched', memory / MIB, 'MiB')
  report.figure('the same, of who shared', sharerMemory / MIB, 'MiB')
  report.figure('killed with', killed.had / MIB, 'MiB')
  report.figure('fetched by it after that', killed.fetched / MIB, 'MiB')
  report.figure('small broadcasts meanwhile', news.heard)
  report.figure('how long they took, half of them, where it was longest', news.medianMs, 'ms')
  report.figure('the slowest of these', news.slowestMs, 'ms')
  report.figure('members found dead that were not', falseDeaths)
  report.expect(falseDeaths === 0, `${falseDeaths} verdicts fell on members that lived`)
  report.expect(receivers.length === count, `${receivers.length} of ${count} fetched it`)
  for (const { name, isSame } of receivers) report.expect(isSame, `the file of ${name} is another`)
  report.expect(memory <= MAX_MEMORY, `a process that fetched took ${memory} bytes more than at rest`)
  report.expect(sharerMemory <= MAX_MEMORY, `the process that shared took ${sharerMemory} bytes more than at rest`)
  report.expect(killed.had * 2 >= bytes, 'it was killed before half was there')
  report.expect(killed.fetched <= bytes - killed.had, `it fetched ${killed.fetched} bytes, more than were missing`)
  report.expect(killed.fetched > 0, 'it fetched nothing in its next life')
}
