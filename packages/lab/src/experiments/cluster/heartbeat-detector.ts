import type { AccrualOptions } from 'hearsay'
import { accrualOptions, addAccrual, type SecondDetector, SERF_VERSIONS, withFeatures } from 'hearsay/protocols'

/** Returns a heartbeat failure detector to run alongside SWIM's probes. @throws OptionError for an invalid setting */
export function heartbeatDetector(overrides: Partial<AccrualOptions>): SecondDetector {
  const options = accrualOptions(overrides)
  return {
    versions: withFeatures(SERF_VERSIONS, ['heartbeats']),
    add: (stack, swim) => addAccrual(stack, swim, options),
  }
}
