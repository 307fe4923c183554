import { describePlanComparison } from './plan/compare.ts'
import { forkedHost } from './plan/host.ts'
import { measurePlan, PLAN_TRIAL } from './measure-plan.ts'

/**
 * `npm run bench -- plan [--json]`: `hearsay plan` for 500 nodes, then 32 real nodes in eight processes with what it
 * recommends, and whether what they do lies where it predicts of 32. The exit code is 1 if something does not.
 */
const cancel = new AbortController()
process.once('SIGINT', () => cancel.abort(new Error('interrupted')))
const { signal } = cancel
const progress = (text: string): boolean => process.stderr.write(`  … ${text}\n`)
const { command, settings, latencyMs, comparisons, real } = await measurePlan({
  ...PLAN_TRIAL,
  makeHost: forkedHost,
  progress,
  signal,
})
const isInside = comparisons.every((one) => one.isInside)
if (process.argv.includes('--json')) {
  process.stdout.write(`${JSON.stringify({ command, settings, latencyMs, comparisons, isInside, real })}\n`)
} else {
  const lines = [
    command,
    JSON.stringify(settings),
    `one hop: ${latencyMs.toFixed(2)} ms`,
    ...comparisons.map(describePlanComparison),
  ]
  process.stdout.write(`${lines.join('\n')}\nfalse deaths: ${real.falseDeaths}\n`)
}
process.exitCode = isInside ? 0 : 1
