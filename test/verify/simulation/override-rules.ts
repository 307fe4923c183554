import {
  checkEveryPair,
  checkOrdersWithoutDeaths,
  checkOrdersWithDeaths,
  type RuleOutcome,
} from '../../features/membership/rules/check-orders.ts'
import type { Check, Report } from '../check.ts'

/** The maximum number of messages in one ordering. */
const MAX_MESSAGES = { small: 4, full: 8 }
const MAX_MESSAGES_WITH_DEATHS = { small: 3, full: 5 }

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
      `orders of up to ${MAX_MESSAGES[size]} messages without a death`,
      checkOrdersWithoutDeaths(MAX_MESSAGES[size]),
    )
    report.progress('orders with deaths')
    reportOutcome(
      report,
      `orders of up to ${MAX_MESSAGES_WITH_DEATHS[size]} messages`,
      checkOrdersWithDeaths(MAX_MESSAGES_WITH_DEATHS[size]),
    )
    report.note('within one incarnation, the first of "dead" and "left" wins, as in memberlist')
    return Promise.resolve()
  },
}

function reportOutcome(report: Report, label: string, { tried, failures }: RuleOutcome): void {
  report.figure(label, tried)
  report.expect(tried > 200, `only ${tried} ${label} were tried`)
  for (const failure of failures) report.expect(false, `${label}: ${failure}`)
}
