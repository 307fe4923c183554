import {
  checkEveryPair,
  checkOrdersWithoutDeaths,
  checkOrdersWithDeaths,
  type RuleOutcome,
} from '../../rules/check-orders.ts'
import type { Check, Report } from '../check.ts'

/** The maximum number of messages in one ordering. */
const LIVING = { small: 4, full: 8 }
const WITH_DEATHS = { small: 3, full: 5 }

/** SWIM's published rules for which membership message overrides which. */
export const check: Check = {
  name: 'override-rules',
  title:
    'alive, suspect, dead and left messages with incarnations 0 to 3 override each other as published, in any order',
  run(size, report) {
    reportOutcome(report, 'pairs of state and message', checkEveryPair())
    report.progress('orders without a death')
    reportOutcome(
      report,
      `orders of up to ${LIVING[size]} messages without a death`,
      checkOrdersWithoutDeaths(LIVING[size]),
    )
    report.progress('orders with deaths')
    reportOutcome(report, `orders of up to ${WITH_DEATHS[size]} messages`, checkOrdersWithDeaths(WITH_DEATHS[size]))
    report.note('within one incarnation, the first of "dead" and "left" wins, as in memberlist')
    return Promise.resolve()
  },
}

function reportOutcome(report: Report, what: string, { tried, failures }: RuleOutcome): void {
  report.figure(what, tried)
  report.expect(tried > 200, `only ${tried} ${what} were tried`)
  for (const failure of failures) report.expect(false, `${what}: ${failure}`)
}
