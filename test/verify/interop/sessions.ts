import { runScenario } from '../../interop/sessions/scenario.ts'
import { findPeer, missingPeer } from '../../support/peers.ts'
import type { Check } from '../check.ts'

const ROUNDS = { small: 1, full: 5 }

/** Runs express-session and express-rate-limit on three processes. Redis is the control, and is never killed. */
export const check: Check = {
  name: 'sessions',
  title: 'sessions and rate limits are exact through a rolling deploy, and through kill -9 of each process in turn',
  smallTimeoutMs: 600_000, // it starts 18 processes, which is slow beside other tests
  async run(size, report) {
    if (findPeer('redis-server') === undefined) return report.skip(missingPeer('redis-server'))
    for (const backend of ['redis', 'hearsay'] as const) {
      report.progress(backend)
      const { requests, logouts, slowestMs, problems } = await runScenario(backend, ROUNDS[size])
      report.figure(`requests (${backend})`, requests)
      report.figure(`logouts (${backend})`, logouts)
      report.figure(`slowest request (${backend})`, slowestMs, 'ms')
      report.expect(logouts > 0, `${backend}: no logout has run`)
      report.expect(
        problems.length === 0,
        `${backend}: ${problems.length} problems: ${[...new Set(problems)].join('; ')}`,
      )
    }
  },
}
