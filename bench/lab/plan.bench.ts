import { describePlanComparison } from './plan/compare.ts'
import { forkedHost } from './plan/host.ts'
import { measurePlan, PLAN_TRIAL } from './plan/measure-plan.ts'

/**
 * `npm run bench -- plan [--json]`: runs `hearsay-lab plan` for 500 nodes, starts 32 real nodes in eight processes with
 * the recommended settings, and compares them with the planner's prediction for 32 nodes. Exits with code 1 if a
 * measurement is outside its prediction interval.
 */
const cancel = new AbortController()
process.once('SIGINT', () => cancel.abort(new Error('interrupted')))
const { signal } = cancel
const progress = (text: string): boolean => process.stderr.write(`  … ${text}\n`)
const { command, settings, latencyMs, comparisons, real } = await measurePlan({
  ...PLAN_TRIAL,
  createHost: forkedHost,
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
