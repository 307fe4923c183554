import { checkProcesses } from '../../features/one-side/processes.ts'
import type { Check } from '../check.ts'

/** Plays the situations of one and two machines with real processes. See test/features/one-side/README.md. */
export const check: Check = {
  name: 'one-side-pm2',
  title: 'under PM2, at most one of two servers serves a session, and it knows every login and logout',
  smallTimeoutMs: 600_000,
  run: (size, report, signal) => checkProcesses(report, size, signal),
}
