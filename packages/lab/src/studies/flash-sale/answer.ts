import { counted, type Measured } from '../measured.ts'
import type { StudyContext } from '../study.ts'
import type { Parameter } from './scenario.ts'

/** Answers the study's question. `failed` is the number of shops that fail in the second sale. */
export function answer(
  { value, percent }: Measured,
  { parameters: { nodes, units, skewMs, wrongClocks }, isReal }: Pick<StudyContext<Parameter>, 'parameters' | 'isReal'>,
  failed: number,
): string[] {
  const opening =
    value('on-time-share') === 1
      ? `Yes: with cluster time, every shop opened within ${value('start-error-max-ms').toFixed()} ms of the announced moment.`
      : `No: with cluster time, only ${percent('on-time-share')} of the shops opened within 100 ms of the announced moment.`
  const wrong = Math.min(nodes - 1, Math.round(wrongClocks * nodes))
  const clocks = isReal
    ? 'On real sockets, all shops share one clock.'
    : `The shops’ own clocks are typically ${skewMs} ms off${wrong > 0 ? `, and ${counted(wrong, 'clock is', 'clocks are')} an hour ahead` : ''}.`
  const oversold = value('oversold-units')
  const openings = 2 * nodes - failed
  const isQuotaWorse = value('sketch-unsold-share') > value('unsold-share')
  return [
    `${opening} When ${failed} of the ${nodes} shops failed, ${percent('failures-unsold-share')} of the ${units} units stayed unsold. ${oversold === 0 ? 'No unit was' : counted(oversold, 'unit was', 'units were')} oversold.`,
    `${clocks} By those clocks, ${Math.round(value('wall-clock-on-time-share') * nodes)} of the ${nodes} shops would have opened within 100 ms. We ran the sale twice, without and with failures, and timed ${openings} openings of shops that did not fail. With the baseline’s countdown, ${Math.round(value('sketch-on-time-share') * openings)} of them (${percent('sketch-on-time-share')}) were within 100 ms.`,
    `Without failures, our shops left ${percent('unsold-share')} of the stock unsold, and the baseline left ${percent('sketch-unsold-share')}.${isQuotaWorse ? ' The forecast is imperfect, so with fixed quotas some shops sell out while others have units left.' : ''}`,
    `With failures, the baseline left ${percent('sketch-failures-unsold-share')} unsold, against our ${percent('failures-unsold-share')}. In the baseline, nobody can sell the rest of a failed shop’s quota. The baseline oversold ${counted(value('sketch-oversold-units'), 'unit')}.`,
  ]
}
