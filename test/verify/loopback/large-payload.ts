import { type PayloadPlan, type PayloadResult, runLargePayload } from '../../features/payloads/large-payload.ts'
import { builtScript } from '../../support/project.ts'
import type { Check, Report } from '../check.ts'

const MIB = 1 << 20
const PLANS: Readonly<Record<'small' | 'full', PayloadPlan>> = {
  small: { bytes: 8 * MIB + 12_345, receivers: 2, timeoutMs: 60_000 },
  full: { bytes: 1024 * MIB, receivers: 10, timeoutMs: 1_200_000 },
}
/**
 * How many bytes of unreachable buffers V8 lets accumulate before it collects them. `node:crypto` allocates a buffer for
 * each record, so a loop that only encrypts grows by about 74 MiB.
 */
const UNCOLLECTED_BYTES = 64 * MIB
const MAX_MEMORY = UNCOLLECTED_BYTES + 32 * MIB

/** A large payload reaches every receiver intact and in bounded memory, and a killed transfer resumes. */
export const check: Check = {
  name: 'large-payload',
  title: 'a 1 GiB payload reaches ten processes in bounded memory; one is killed halfway and resumes',
  async run(size, report, signal) {
    const progress = (text: string): void => report.progress(text)
    const result = await runLargePayload(
      PLANS[size],
      builtScript('test/features/payloads/member-process.js'),
      progress,
      signal,
    )
    reportResult(report, PLANS[size], result)
  },
}

function reportResult(report: Report, { bytes, receivers: count }: PayloadPlan, result: PayloadResult): void {
  const { receivers, sharerMemory, killed, seconds, latency, falseDeaths } = result
  const memory = Math.max(...receivers.map((receiver) => receiver.memory))
  report.figure('payload', bytes / MIB, 'MiB')
  report.figure('processes that fetched it', receivers.length)
  report.figure('… with an identical file', receivers.filter(({ isSame }) => isSame).length)
  report.figure('total time', seconds, 's')
  report.figure('peak memory above idle, receivers', memory / MIB, 'MiB')
  report.figure('peak memory above idle, sender', sharerMemory / MIB, 'MiB')
  report.figure('the killed receiver had', killed.had / MIB, 'MiB')
  report.figure('… and fetched after its restart', killed.fetched / MIB, 'MiB')
  report.figure('small broadcasts during the transfer', latency.received)
  report.figure('… median latency at the slowest node', latency.medianMs, 'ms')
  report.figure('… max latency', latency.slowestMs, 'ms')
  report.figure('false deaths', falseDeaths)
  report.expect(falseDeaths === 0, `${falseDeaths} live members were declared dead`)
  report.expect(receivers.length === count, `${receivers.length} of ${count} fetched it`)
  for (const { name, isSame } of receivers) report.expect(isSame, `the file of ${name} differs`)
  report.expect(memory <= MAX_MEMORY, `a receiver used ${memory} bytes more than when idle`)
  report.expect(sharerMemory <= MAX_MEMORY, `the sender used ${sharerMemory} bytes more than when idle`)
  report.expect(killed.had * 2 >= bytes, 'the receiver was killed before it had half of the payload')
  report.expect(killed.fetched <= bytes - killed.had, `it fetched ${killed.fetched} bytes, more than were missing`)
  report.expect(killed.fetched > 0, 'the receiver fetched nothing after its restart')
}
