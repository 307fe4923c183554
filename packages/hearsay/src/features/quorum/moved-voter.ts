/** A sole voter at a new address has either moved, or runs on a copy of its directory. */
import { parseAddress } from 'hearsay-common'
import { isSameMachine } from '../../core/machine.ts'
import { graceOf } from '../../node/startup/protocol/env.ts'
import type { Context } from '../../plugin-api/context.ts'
import { GIVE_UP_MS } from './protocol/attendance.ts'
import { compareRosters } from './protocol/ledger.ts'
import type { LedgerState } from './protocol/messages.ts'
import type { Machine } from './protocol/roster.ts'

/** The time between two looks at the seeds, in milliseconds. */
const POLL_MS = 250

/** Returns whether a directory's ledgers make it the only voter, on another host than its present one. */
export function isMovedSoleVoter(own: Pick<Machine, 'id' | 'host'>, stored: readonly LedgerState[]): boolean {
  const latest = stored
    .map(({ roster }) => roster)
    .sort(compareRosters)
    .at(-1)
  const [voter, other] = latest?.voters ?? []
  return other === undefined && voter?.id === own.id && voter.host !== own.host
}

/**
 * Resolves once no seed is likely to be this machine's original, or a member of its cluster, that has yet to answer. A seed
 * that hangs or cannot be looked up gets a minute. One without any sign of life gets only the grace period, because DNS
 * lists a pod's former address for a while after every move.
 * @param onLongWait - Called when the wait has outlasted the grace period.
 */
export async function awaitOriginal(context: Context, ownHost: string, onLongWait: () => void): Promise<void> {
  const { host, membership, node, settings } = context
  const { seeding } = membership
  const graceMs = graceOf(settings.swim)
  const startedAt = host.now()
  const isElsewhere = (address: string): boolean => !isSameMachine(parseAddress(address), { host: ownHost })
  let seenAt = startedAt
  while (!node.isClosed && host.now() < Math.min(seenAt + graceMs, startedAt + GIVE_UP_MS.diskless)) {
    if (host.now() - startedAt >= graceMs) onLongWait()
    await new Promise<void>((resolve) => host.schedule(POLL_MS, resolve))
    const silent = seeding.silent()?.filter(isElsewhere)
    if (silent?.length === 0) return
    const mayRun = silent === undefined || (await Promise.all(silent.map((one) => seeding.hangs(one)))).includes(true)
    if (mayRun) seenAt = host.now()
  }
}
