import type { Context } from '../../plugin-api/context.ts'
import { ROLES, UNFITNESS } from './protocol/messages.ts'
import type { QuorumLayer } from './protocol/quorum-layer.ts'
import type { RecordVoter } from './protocol/record-voter.ts'

/**
 * The longest that a leaving node waits: to hand its machine's vote over, for a change that has begun and needs the failure
 * detector's verdict, for each of two exchanges with the record, and for the peers to hear that it has left.
 */
const TIMEOUTS = { handoverMs: 2000, verdictMs: 10_000, recordMs: 1000, goodbyeMs: 300 } as const

/** Why the others may still count on the vote of a machine that has left. */
export type FailedHandover = 'timeout' | 'no-peer'

/** The interface that a departure needs from the quorum. */
export interface Leaver {
  readonly machine: number
  isCutOff(): boolean
  /** Tells the members that this process must no longer vote. */
  resign(): void
  retire(): void
  /** Resolves once a condition holds, the time is up, or the leave is aborted. */
  wait(isMet: () => boolean, timeoutMs: number): Promise<unknown>
}

/** Hands a machine's vote over, if no other process keeps it, and retires. The last member also clears the record. */
export async function depart(
  context: Context,
  layer: QuorumLayer,
  leaver: Leaver,
): Promise<FailedHandover | undefined> {
  const { ledger, peers } = layer
  const hasHeir = (): boolean =>
    peers.known.some(({ status }) => status.role === ROLES.member && status.unfitness < UNFITNESS.gone)
  const hasSibling = (): boolean => peers.on(leaver.machine).some(({ status }) => status.unfitness < UNFITNESS.gone)
  const keepsVote = (): boolean => ledger.mayVote(leaver.machine) && !hasSibling()
  const canHandOver = (): boolean => hasHeir() && !leaver.isCutOff()
  const isFree = (): boolean => !keepsVote() || !canHandOver()
  const failure = canHandOver() ? 'timeout' : 'no-peer'
  leaver.resign()
  await leaver.wait(isFree, TIMEOUTS.handoverMs)
  if (ledger.promised.number > 0) await leaver.wait(isFree, TIMEOUTS.verdictMs)
  if (layer.record !== undefined && !hasHeir()) await clearRecord(layer.record, leaver)
  if (context.node.isClosed) return undefined
  const isCountedOn = keepsVote() && (hasHeir() || context.membership.liveness.silent.length > 0)
  leaver.retire()
  await leaver.wait(() => layer.isHeard, TIMEOUTS.goodbyeMs)
  return isCountedOn ? failure : undefined
}

async function clearRecord(record: RecordVoter, leaver: Leaver): Promise<void> {
  const isIdle = (): boolean => !record.isBusy
  await leaver.wait(isIdle, TIMEOUTS.recordMs)
  if (isIdle()) record.clear()
  await leaver.wait(isIdle, TIMEOUTS.recordMs)
}
