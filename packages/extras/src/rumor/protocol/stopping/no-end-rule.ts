import { Interest, type StoppingRule } from './interest.ts'

/** Never loses interest: a rumor spreads until it reaches the age limit, like anti-entropy. */
export const NO_END_RULE: StoppingRule = {
  needsFeedback: false,
  needsStates: false,
  begin: () => new PermanentInterest(),
}

class PermanentInterest extends Interest {
  shouldContinue(): boolean {
    return true
  }
}
