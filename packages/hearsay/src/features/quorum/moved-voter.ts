/** A sole voter at a new address has either moved, or runs on a copy of its directory. */
import { parseAddress } from 'hearsay-common'
import { graceOf } from '../../node/startup/protocol/env.ts'
import type { Context } from '../../plugin-api/context.ts'
import { GIVE_UP_MS, RESTART_MS } from './protocol/attendance.ts'
import { compareRosters } from './protocol/ledger.ts'
import type { LedgerState } from './protocol/messages.ts'
import type { Machine } from './protocol/roster.ts'

/** The time between two looks at the seeds, in milliseconds. */
const POLL_MS = 250

/**
 * Returns this machine's last address, if that is on another host, and the machine is the only voter.
 * @param lastAddress - The one in the directory's usage. Without it, the roster's counts.
 * @param running - The processes that run on its directory. One that has asked for a lease has already settled the matter.
 */
export function formerAddressOf(
  own: Pick<Machine, 'id' | 'host'>,
  stored: readonly LedgerState[],
  lastAddress: string | undefined,
  running: ReadonlySet<number> | undefined,
): string | undefined {
  if (stored.some(({ holders }) => holders.some(({ instance }) => running?.has(instance) === true))) return undefined
  const latest = stored
    .map(({ roster }) => roster)
    .sort(compareRosters)
    .at(-1)
  const [voter, other] = latest?.voters ?? []
  if (other !== undefined || voter?.id !== own.id) return undefined
  const address = lastAddress ?? voter.address
  return parseAddress(address).host === own.host ? undefined : address
}

/**
 * Waits for the seeds that may be this machine's original, or members of its cluster.
 *
 * - A seed that accepts connections gets up to a minute. That includes the time to restart, if it is killed meanwhile.
 * - Any other gets only the grace period, because DNS lists a pod's former address for a while after every move.
 * - While a lookup fails, the machine's former address stands in for the seeds.
 *
 * @param onLongWait - Called when the wait has outlasted the grace period.
 */
export async function awaitOriginal(
  context: Context,
  ownHost: string,
  formerAddress: string,
  onLongWait: () => void,
): Promise<void> {
  const { host, membership, node, settings } = context
  const { seeding } = membership
  const graceMs = graceOf(settings.swim)
  const startedAt = host.now()
  const isElsewhere = (address: string): boolean => parseAddress(address).host !== ownHost
  const isMember = (address: string): boolean =>
    node.members().some((member) => member.address === address && member.status === 'alive')
  /** The seeds that have last accepted a connection without answering. */
  let hung: string[] = []
  let endsAt = startedAt + graceMs
  while (!node.isClosed && host.now() < Math.min(endsAt, startedAt + GIVE_UP_MS.diskless)) {
    if (host.now() - startedAt >= graceMs) onLongWait()
    await new Promise<void>((resolve) => host.schedule(POLL_MS, resolve))
    const silent = (seeding.silent() ?? [formerAddress]).filter(isElsewhere)
    if (silent.length === 0 && hung.every(isMember)) return
    const areRunning = await Promise.all(silent.map((address) => seeding.hangs(address)))
    if (!areRunning.includes(true)) continue
    hung = silent.filter((_, i) => areRunning[i])
    endsAt = host.now() + RESTART_MS
  }
}
