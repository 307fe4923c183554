import { describePlanComparison } from '../../../bench/lab/plan/compare.ts'
import { forkedHost } from '../../../bench/lab/plan/host.ts'
import { measurePlan, PLAN_TRIAL } from '../../../bench/lab/plan/measure-plan.ts'
import { cpuSeconds } from '../../../bench/support/process-cost.ts'
import { TestProcess } from '../../support/child-process.ts'
import { HEARSAY_LAB } from '../../support/project.ts'
import { waitUntil } from '../../support/wait-until.ts'
import type { Check, Report } from '../check.ts'

/** Runs the `plan` benchmark: every measurement of real nodes must lie within the predicted interval. */
export const check: Check = {
  name: 'plan',
  title: 'a plan is the same with one worker or two, real nodes behave as it predicts, and SIGINT cancels it',
  async run(_size, report, signal) {
    const progress = (text: string): void => report.progress(text)
    const plannedNodes = 50 // the benchmark's 500 take over ten minutes
    const figures = await measurePlan({ ...PLAN_TRIAL, plannedNodes, createHost: forkedHost, progress, signal })
    report.note(figures.command)
    report.note(JSON.stringify(figures.settings))
    report.figure('one hop', figures.latencyMs, 'ms')
    for (const comparison of figures.comparisons) {
      const { metric, unit, measured, predicted, isInside } = comparison
      const { low = Number.NaN, high = Number.NaN } = predicted
      report.figure(metric, measured, `${unit}, predicted ${low.toFixed(0)} … ${high.toFixed(0)}`)
      report.expect(isInside, describePlanComparison(comparison))
    }
    report.figure('false deaths', figures.real.falseDeaths)
    await checkCancellation(report)
  },
}

/** A plan that would take minutes. */
const LONG = ['plan', '--nodes', '1000', '--detect-p99', '5s', '--workers', '2']
/** Start-up takes a few tenths of a CPU second, so a process that has used this much is computing. */
const STARTUP_CPU_SECONDS = 1
const INTERRUPTED = 130

async function checkCancellation(report: Report): Promise<void> {
  report.progress('a plan is interrupted')
  const long = new TestProcess(process.execPath, [HEARSAY_LAB, ...LONG])
  const hasExited = (): boolean => long.child.exitCode !== null || long.child.signalCode !== null
  const isComputing = (): boolean => hasExited() || cpuSeconds(long.pid) > STARTUP_CPU_SECONDS
  try {
    await waitUntil('the long plan is computing', isComputing)
    report.expect(!hasExited(), `the long plan exited by itself: ${long.output.slice(-500)}`)
    long.signal('SIGINT')
    await long.exited
    report.expect(long.child.exitCode === INTERRUPTED, `an interrupted plan exited with ${long.child.exitCode}`)
  } finally {
    await long.kill()
  }
}
