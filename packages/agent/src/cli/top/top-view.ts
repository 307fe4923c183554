import pc from 'picocolors'
import { durationText } from '../../../../hearsay/src/base/duration-text.ts'
import { visible } from '../../../../hearsay/src/base/visible-text.ts'
import { colourStatus } from '../output/describe.ts'
import { table } from '../output/table.ts'
import type { Load, Sort } from './load.ts'

/** Lines of the screen that are no members. */
const FRAME_LINES = 8

/** The screen of `hearsay top`, for a terminal of so many rows. */
export function renderTop(load: Load, sort: Sort, rows: number): string {
  const { members, liveMembers, knownMembers, health, eventLoopLagMs: lagMs, queuedBroadcasts: queue } = load
  const room = Math.max(1, rows - FRAME_LINES)
  const lines = members
    .slice(0, room)
    .map(({ name, status, rttMs, silentMs, phi }) => [
      visible(name),
      colourStatus(status),
      rttMs === null ? '–' : `${rttMs.toFixed(1)} ms`,
      silentMs === null ? '–' : `${durationText(silentMs)} ago`,
      phi === null ? '–' : phi.toFixed(1),
    ])
  const facts = [
    ['members', `${liveMembers} of ${knownMembers} live`, 'health', health === 0 ? '0 (well)' : String(health)],
    ['packets/s', `${rate(load.packetsSent)} out, ${rate(load.packetsReceived)} in`, 'queue', `${queue} broadcasts`],
    ['bytes/s', `${rate(load.bytesSent)} out, ${rate(load.bytesReceived)} in`, 'lag', `${lagMs.toFixed(0)} ms`],
    ['probes/s', `${rate(load.probes)}, ${rate(load.failedProbes)} failed`, '', ''],
  ]
  const keys = pc.dim(`sorted by ${sort} · r round trip · s silence · p phi · n name · q quit`)
  return [table([], facts), '', table(['MEMBER', 'STATUS', 'ROUND TRIP', 'ANSWERED', 'PHI'], lines), keys].join('\n')
}

function rate(value: number): string {
  return value.toFixed(value < 10 ? 1 : 0)
}
