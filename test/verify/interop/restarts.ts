import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { runRepeatedKills } from '../../interop/repeated-kills.ts'
import { type Kind, RestartedMember } from '../../interop/restarted-member.ts'
import { findPeer, missingPeer } from '../../support/peers.ts'
import type { Check, CheckSize, Report } from '../check.ts'

/** The programs to run in turn on one snapshot file, so that each reads its own file and the other's. */
const PROGRAMS: Readonly<Record<CheckSize, readonly Kind[]>> = {
  small: ['serf', 'hearsay', 'serf'],
  full: ['serf', 'serf', 'hearsay', 'hearsay', 'serf'],
}
const KILL_PHASE_MS: Readonly<Record<CheckSize, number>> = { small: 8000, full: 60_000 }

/** Members rejoin from the snapshot file of their previous instance. */
export const check: Check = {
  name: 'restarts',
  title:
    'a killed Serf or hearsay agent rejoins from the snapshot of either, receives each event once, and leaves no stale member behind',
  smallTimeoutMs: 240_000,
  async run(size, report, signal) {
    const folder = mkdtempSync(join(tmpdir(), 'hearsay-restarts-'))
    try {
      const program = findPeer('serf')
      await killRepeatedly(join(folder, 'killed'), size, report, signal)
      if (program === undefined) report.skip(missingPeer('serf'))
      else await restartFromSnapshots(program, join(folder, 'restarted'), size, report, signal)
    } finally {
      rmSync(folder, { recursive: true, force: true })
    }
  },
}

async function killRepeatedly(snapshot: string, size: CheckSize, report: Report, signal: AbortSignal): Promise<void> {
  const progress = (text: string): void => report.progress(text)
  const { instances, convergedAfterMs, zombies } = await runRepeatedKills({
    ms: KILL_PHASE_MS[size],
    snapshot,
    progress,
    signal,
  })
  report.figure('restarts of a repeatedly killed agent', instances)
  report.figure('from the last restart to convergence', convergedAfterMs, 'ms')
  report.expect(zombies.length === 0, `still listed after pruning: ${zombies.join(', ')}`)
}

async function restartFromSnapshots(
  program: string,
  snapshot: string,
  size: CheckSize,
  report: Report,
  signal: AbortSignal,
): Promise<void> {
  const instances = await RestartedMember.start(program, snapshot)
  try {
    for (const kind of PROGRAMS[size]) {
      signal.throwIfAborted()
      report.progress(`restarting as ${kind}`)
      const { after, rejoinedAfterMs } = await instances.runInstance(kind)
      if (after !== undefined)
        report.figure(`${kind} rejoined from the snapshot of ${after} after`, rejoinedAfterMs, 'ms')
    }
    const misdelivered = instances.sent.filter(
      (event) => instances.received.filter((received) => received === event).length !== 1,
    )
    report.figure(
      'events received exactly once',
      `${instances.sent.length - misdelivered.length} of ${instances.sent.length}`,
    )
    report.expect(
      misdelivered.length === 0,
      `not delivered exactly once: ${misdelivered.join(', ')}; received: ${instances.received.join(', ')}`,
    )
  } finally {
    await instances.stop()
  }
}
