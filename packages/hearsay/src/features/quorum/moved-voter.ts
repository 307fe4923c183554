/** A sole voter at a new address has either moved, or runs on a copy of its directory. */
import { parseAddress } from 'hearsay-common'
import { isSameMachine } from '../../core/machine.ts'
import { graceOf } from '../../node/startup/protocol/env.ts'
import type { Context } from '../../plugin-api/context.ts'
import { GIVE_UP_MS } from './protocol/attendance.ts'
import { compareRosters } from './protocol/ledger.ts'
import type { LedgerState } from './protocol/messages.ts'
import type { Machine, Voter } from './protocol/roster.ts'

/** The time between two looks at the seeds, in milliseconds. */
const POLL_MS = 250

/**
 * Returns this machine as its ledgers know it, if it is the only voter, and has voted on another host.
 * @param running - The processes that run on its directory. One that has asked for a lease has already settled the matter.
 */
export function movedSoleVoter(
  own: Pick<Machine, 'id' | 'host'>,
  stored: readonly LedgerState[],
  running: ReadonlySet<number> | undefined,
): Voter | undefined {
  if (stored.some(({ holders }) => holders.some(({ instance }) => running?.has(instance) === true))) return undefined
  const latest = stored
    .map(({ roster }) => roster)
    .sort(compareRosters)
    .at(-1)
  const [voter, other] = latest?.voters ?? []
  return other === undefined && voter?.id === own.id && voter.host !== own.host ? voter : undefined
}

/**
 * Resolves once no seed is likely to be this machine's original, or a member of its cluster, that has yet to answer. A seed
 * that accepts connections gets a minute. Any other gets only the grace period, because DNS lists a pod's former address
 * for a while after every move. While a lookup fails, the machine's former address stands in for the seeds.
 * @param onLongWait - Called when the wait has outlasted the grace period.
 */
export async function awaitOriginal(
  context: Context,
  ownHost: string,
  former: Voter,
  onLongWait: () => void,
): Promise<void> {
  const { host, membership, node, settings } = context
  const { seeding } = membership
  const graceMs = graceOf(settings.swim)
  const startedAt = host.now()
  const isElsewhere = (address: string): boolean => !isSameMachine(parseAddress(address), { host: ownHost })
  let seenAt = startedAt
  while (!node.isClosed && host.now() < Math.min(seenAt + graceMs, startedAt + GIVE_UP_MS.diskless)) {
    if (host.now() - startedAt >= graceMs) onLongWait()
    await new Promise<void>((resolve) => host.schedule(POLL_MS, resolve))
    const silent = (seeding.silent() ?? [former.address]).filter(isElsewhere)
    if (silent.length === 0) return
    const areRunning = await Promise.all(silent.map((address) => seeding.hangs(address)))
    if (areRunning.includes(true)) seenAt = host.now()
  }
}
