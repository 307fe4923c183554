import { findPeer, missingPeer } from '../../support/peers.ts'
import { badHandlers } from '../../interop/handlers/bad-handlers.ts'
import { compareHandlers } from '../../interop/handlers/compare-handlers.ts'
import type { Check } from '../check.ts'

/** The agent's event handlers. */
export const check: Check = {
  name: 'handlers',
  title:
    'handlers that hang, leave a child process or print 1 GB are killed and reported; handlers receive the same input as under Serf',
  smallTimeoutMs: 150_000,
  async run(size, report, signal) {
    await badHandlers(size === 'full' ? 10 : 1, report, signal)
    const serf = findPeer('serf')
    if (serf === undefined) report.skip(missingPeer('serf'))
    else await compareHandlers(serf, report)
  },
}
