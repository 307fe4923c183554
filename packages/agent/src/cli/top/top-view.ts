import { escapeForTerminal, formatDurationUnits } from 'hearsay-common'
import pc from 'picocolors'
import { colorStatus, describeSources } from '../output/describe.ts'
import { table } from '../output/table.ts'
import type { Load, Sort } from './load.ts'

/** The number of screen lines used for everything except the member rows. */
const FRAME_LINES = 8

/** Renders the `hearsay top` screen for a terminal with `rows` lines. */
export function renderTop(load: Load, sort: Sort, rows: number): string {
  const { members, liveMembers, knownMembers, health, eventLoopLagMs: lagMs, queuedBroadcasts: queue } = load
  const { isActive, durationMs, senders, types } = load.storm
  const storm = isActive
    ? [
        pc.red(`storm for ${formatDurationUnits(durationMs)}`),
        `top senders  ${describeSources(senders)}`,
        `top types    ${describeSources(types)}`,
      ]
    : []
  const maxMembers = Math.max(1, rows - FRAME_LINES - storm.length)
  const lines = members
    .slice(0, maxMembers)
    .map(({ name, status, rttMs, silentMs, phi }) => [
      escapeForTerminal(name),
      colorStatus(status),
      rttMs === null ? '–' : `${rttMs.toFixed(1)} ms`,
      silentMs === null ? '–' : `${formatDurationUnits(silentMs)} ago`,
      phi === null ? '–' : phi.toFixed(1),
    ])
  const summary = [
    ['members', `${liveMembers} of ${knownMembers} live`, 'health', health === 0 ? '0 (healthy)' : String(health)],
    ['packets/s', `${rate(load.packetsSent)} out, ${rate(load.packetsReceived)} in`, 'queue', `${queue} broadcasts`],
    ['bytes/s', `${rate(load.bytesSent)} out, ${rate(load.bytesReceived)} in`, 'lag', `${lagMs.toFixed(0)} ms`],
    ['probes/s', `${rate(load.probes)}, ${rate(load.failedProbes)} failed`, '', ''],
  ]
  const keys = pc.dim(`sorted by ${sort} · r round trip · s silence · p phi · n name · q quit`)
  return [
    table([], summary),
    ...storm,
    '',
    table(['MEMBER', 'STATUS', 'ROUND TRIP', 'LAST ACK', 'PHI'], lines),
    keys,
  ].join('\n')
}

function rate(value: number): string {
  return value.toFixed(value < 10 ? 1 : 0)
}
