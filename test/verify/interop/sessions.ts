import { runScenario } from '../../interop/sessions/scenario.ts'
import { runInVirtualTime } from '../../interop/sessions/virtual-time.ts'
import { findPeer, missingPeer } from '../../support/peers.ts'
import type { Check } from '../check.ts'

const ROUNDS = { small: 1, full: 3 }
const SEEDS = { small: 3, full: 12 }
const MAX_WAIT_MS = 250

/** Runs express-session and express-rate-limit on three processes with small heaps. Redis is the control, and is never killed. */
export const check: Check = {
  name: 'sessions',
  title: 'sessions and rate limits survive a rolling deploy, kill -9, hostile clients and a server that blocks',
  smallTimeoutMs: 600_000, // it starts 18 processes, which is slow beside other tests
  async run(size, report) {
    let longestMs = 0
    for (let seed = 1; seed <= SEEDS[size]; seed++) {
      report.progress(`virtual time, seed ${seed}`)
      const { slowestMs, problems } = await runInVirtualTime(seed)
      longestMs = Math.max(longestMs, slowestMs)
      report.expect(problems.size === 0, `seed ${seed}: ${[...problems].slice(0, 5).join('; ')}`)
    }
    report.figure('slowest unchanged session beside a blocked server, in virtual time', longestMs, 'ms')
    report.expect(longestMs <= MAX_WAIT_MS, `a request that did not change its session took ${longestMs} ms`)
    if (findPeer('redis-server') === undefined) return report.skip(missingPeer('redis-server'))
    for (const backend of ['redis', 'hearsay'] as const) {
      report.progress(backend)
      const { requests, logouts, slowestMs, anonymous, evicted, problems } = await runScenario(backend, ROUNDS[size])
      report.figure(`requests (${backend})`, requests)
      report.figure(`logouts (${backend})`, logouts)
      report.figure(`slowest request (${backend})`, slowestMs, 'ms')
      report.figure(`anonymous sessions (${backend})`, anonymous)
      report.figure(`users logged out by a client without cookies (${backend})`, evicted.byFlood)
      report.figure(`idle users logged out by a client with cookies (${backend})`, evicted.idle)
      report.figure(`requests of active users that it has logged out (${backend})`, evicted.active)
      report.expect(evicted.idle > 0, `${backend}: the anonymous client has not filled the memory`)
      // Redis cannot tell a user from a client that never returns, so it shows that the flood is large enough to do harm.
      if (backend === 'redis') report.expect(evicted.byFlood > 0, 'redis: the flood has logged nobody out')
      else
        report.expect(
          evicted.byFlood + evicted.active === 0,
          `the wrong users were logged out: ${JSON.stringify(evicted)}`,
        )
      report.expect(logouts > 0, `${backend}: no logout has run`)
      report.expect(
        problems.length === 0,
        `${backend}: ${problems.length} problems: ${[...new Set(problems)].join('; ')}`,
      )
    }
  },
}
