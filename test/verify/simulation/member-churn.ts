import type { ChurnPlan, ChurnResult } from '../../features/membership/churn/churn-process.ts'
import { runInChild } from '../../support/run-in-child.ts'
import type { Check, CheckSize } from '../check.ts'

const PLANS: Readonly<Record<CheckSize, ChurnPlan>> = {
  small: { names: 8000, warmUpNames: 4000, realPerWave: 4 },
  full: { names: 100_000, warmUpNames: 50_000, realPerWave: 20 },
}
const MIB = 2 ** 20
/**
 * Allows for the varying capacity of hash tables and buffers. After the short warm-up of the small size, caches are also
 * still filling, and functions are still being optimized.
 */
const NOISE_BYTES: Readonly<Record<CheckSize, number>> = { small: 1.5 * MIB, full: MIB }
/** Less than one table entry per name on one of the three long-lived nodes. */
const MAX_BYTES_PER_NAME = 16
const MAX_QUEUED = 1500

/** Members that come and go must not use up the memory of those that stay, even within the 24 hours before reaping. */
export const check: Check = {
  name: 'member-churn',
  title: '100,000 short-lived member names pass through a virtual cluster, and memory reaches a plateau',
  async run(size, report, signal) {
    const plan = PLANS[size]
    const progress = (text: string): void => report.progress(text)
    const result = await runInChild<ChurnResult>('test/features/membership/churn/churn-process.js', plan, {
      progress,
      signal,
    })
    const { realNodes, seen, messages, warmHeap, finalHeap, leakyHeap } = result
    const allowed = NOISE_BYTES[size] + MAX_BYTES_PER_NAME * (plan.names - plan.warmUpNames)
    report.note(
      `${realNodes} of the ${plan.names} names are whole nodes that join, subscribe, publish, and leave or crash. ` +
        'The others are announced with SWIM messages on the wire, each with a new address and instance id.',
    )
    report.figure('virtual time', result.virtualMs / 60_000, 'min')
    report.figure('joined / left / failed', `${seen.join} / ${seen.leave} / ${seen.fail}`)
    report.figure('messages received from short-lived nodes', messages)
    report.figure('members listed at the end', result.listed)
    report.figure(`heap after ${plan.warmUpNames} names`, warmHeap / MIB, 'MiB')
    report.figure(`heap after ${plan.names} names`, finalHeap / MIB, 'MiB')
    report.figure('the same, with a planted leak of one object per name', leakyHeap / MIB, 'MiB')
    report.expect(seen.join >= plan.names, `only ${seen.join} names joined`)
    report.expect(Math.min(seen.leave, seen.fail) > plan.names / 3, 'too few members left, or too few failed')
    report.expect(messages >= 0.9 * realNodes, `only ${messages} of ${realNodes} messages arrived`)
    report.expect(
      finalHeap - warmHeap <= allowed,
      `the heap grew by ${finalHeap - warmHeap} bytes; ${allowed} are allowed`,
    )
    report.expect(leakyHeap - warmHeap > allowed, 'the planted leak was not detected')
    report.expect(result.maxQueued <= MAX_QUEUED, `a gossip queue grew to ${result.maxQueued} messages`)
    report.expect(result.isHealthy, 'the cluster is not healthy after the churn')
  },
}
