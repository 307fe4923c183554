import { candidate } from '../../../core/placement.ts'
import type { Ballot, ViewRecord, ViewRegister } from '../../../core/ports.ts'
import type { Recovery } from './recovery.ts'
import type { ReplicaContext } from './replica-context.ts'
import { View } from './view.ts'
import type { ViewChange } from './view-change.ts'
import { until, type Work } from './work.ts'

/** The ticks between two reads of the register while all members of the recorded view are missing. */
const RETRY_TICKS = 25

type RegisterUser = Pick<ReplicaContext, 'ownership' | 'history' | 'viewChanger'> & { readonly recovery: Recovery }

/**
 * Reads the last recorded view from a majority of the voters. Returns whether the view change may continue.
 *
 * Every member of that view had the whole history. If one of them is present, this node has received the history from
 * it. If none is present, no holder is present either, and all shards are unavailable.
 */
export function* readRegister(replica: RegisterUser, change: ViewChange, register: ViewRegister): Work<boolean> {
  const { history, recovery, viewChanger } = replica
  for (;;) {
    const record = yield* writeRegister(replica, change, register, [])
    if (record === undefined) return false
    const { accepted, members } = record
    change.isBlocked = members.length > 0 && !history.includes(accepted)
    if (!change.isBlocked) return true
    const unknown = members.map(({ name, instance, hasExited }) => {
      if (hasExited || recovery.hasClosed({ instance, hasDisk: false })) history.exited.add(instance)
      return { ...candidate(name), id: instance, instance, host: '', group: '', backups: 0, hasDisk: false }
    })
    recovery.setAwaited(unknown.filter(({ id }) => !history.exited.has(id)))
    if (recovery.awaited.length === 0) {
      history.add(new View(accepted, unknown)) // so that every member reports the loss
      viewChanger.restart()
      return false
    }
    yield* recovery.waitTicks(RETRY_TICKS)
  }
}

/**
 * Runs one phase of Paxos with the voters: the promise phase if `members` is empty, and otherwise the accept phase.
 * Returns what a majority has recorded. If another view has taken the number, starts the next view change instead.
 */
export function* writeRegister(
  { ownership: { ring }, viewChanger }: RegisterUser,
  change: ViewChange,
  register: ViewRegister,
  members: ViewRecord['members'],
): Work<ViewRecord | undefined> {
  const ballot = { number: change.number, digest: change.digest }
  register.write({
    ring,
    promised: ballot,
    accepted: members.length > 0 ? ballot : { number: 0, digest: 0 },
    members,
  })
  yield* until(() => register.read(ring) !== undefined)
  const record = register.read(ring) as ViewRecord
  const isRival = ({ number, digest }: Ballot): boolean =>
    number > ballot.number || (number === ballot.number && digest !== ballot.digest)
  if (!isRival(record.promised) && !isRival(record.accepted)) return record
  viewChanger.restart(Math.max(record.promised.number, record.accepted.number) + 1, change.digest)
  return undefined
}
