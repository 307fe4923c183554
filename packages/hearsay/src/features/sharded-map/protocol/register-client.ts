import { candidate } from '../../../core/placement.ts'
import type { Ballot, ViewRecord, ViewRegister } from '../../../core/ports.ts'
import type { Participant } from './link.ts'
import type { Recovery } from './recovery.ts'
import type { ReplicaContext } from './replica-context.ts'
import { View, type ViewMember } from './view.ts'
import type { ViewChange } from './view-change.ts'
import { until, type Work } from './work.ts'

/** The ticks between two reads of the register while the members of the recorded view are missing. */
const RETRY_TICKS = 12

type RegisterUser = Pick<ReplicaContext, 'ownership' | 'history' | 'viewChanger' | 'self' | 'disk'> & {
  readonly recovery: Recovery
}
type Recorded = ViewRecord['members'][number]

/**
 * Reads the last recorded view from a majority of the voters. Returns whether the view change may continue.
 *
 * Every owner in that view has stored the whole history. If one of them is present, or its disk, this node has received
 * the history from it. If none is present, no holder is present either, and all shards are unavailable. If all of its
 * machines are present without the history, and none has a damaged copy, an operator has restored older directories.
 */
export function* readRegister(
  replica: RegisterUser,
  change: ViewChange,
  view: View,
  register: ViewRegister,
): Work<boolean> {
  const { history, recovery, self, disk } = replica
  for (;;) {
    const record = yield* exchange(replica, change, register, [])
    if (record === undefined) return false
    const { accepted, members } = record
    if (history.latest < register.lostBelow && (history.latest > 0 || members.length > 0)) {
      const others = members.filter(({ machine }) => !view.members.some((member) => member.machine === machine))
      const names = others.length > 0 ? others : [{ name: 'the vanished members', machine: 0 }]
      return reportLoss(replica, { number: register.lostBelow, digest: 0 }, names.map(standInFor))
    }
    if (history.includes(accepted) || members.length === 0) return true
    const isBusy = yield* search(replica, change)
    const isDamaged = disk?.directory.hasDamagedCopy === true
    const hasOwnCopies = !isBusy && !isDamaged
    const isPresent = ({ machine, hasDisk }: Recorded): boolean =>
      hasDisk && view.members.some((member) => member.machine === machine) && (hasOwnCopies || machine !== self.machine)
    const absent = members.filter((member) => !isPresent(member))
    change.isBlocked = absent.length > 0
    if (!change.isBlocked) return true
    const isGone = ({ machine, hasDisk, hasExited }: Recorded): boolean =>
      hasExited ||
      (machine === self.machine && isDamaged && !isBusy) ||
      history.exited.has(machine) ||
      register.isGivenUp(machine, accepted.number) ||
      recovery.hasClosed({ instance: machine, hasDisk })
    recovery.setAwaited(absent.filter((member) => !isGone(member)).map(standInFor))
    if (recovery.awaited.length > 0) {
      yield* recovery.waitTicks(RETRY_TICKS)
      continue
    }
    if (absent.some(({ machine }) => register.isTakenOver(machine, accepted.number))) {
      // An operator has chosen the survivors' older copies over none.
      change.isBlocked = false
      recovery.losses.onTakeover(accepted.number, absent)
      return true
    }
    const maySearch = ({ replica: { machine, hasDisk }, hasSearched, done }: Participant): boolean =>
      hasDisk && !hasSearched && done === 'proposing' && members.some((member) => member.machine === machine)
    yield* until(() => !change.participants.some(maySearch))
    return reportLoss(replica, accepted, absent.map(standInFor))
  }
}

/**
 * Looks for the recorded view's history in the data directory. A copy that is found abandons the view change. Returns
 * whether a process outside the view has a copy open.
 */
function* search({ recovery }: RegisterUser, change: ViewChange): Work<boolean> {
  const isBusy = yield* recovery.search(new Set(change.present))
  if (isBusy || change.hasSearched) return isBusy
  change.hasSearched = true
  for (const { link } of change.participants) link.send({ type: 'searched' })
  return false
}

/** Records a view with a majority of the voters. Returns whether the view change may continue. */
export function* recordView(
  replica: RegisterUser,
  change: ViewChange,
  view: View,
  register: ViewRegister,
): Work<boolean> {
  const owners = view.placement.candidates.map(({ name, machine, instance, hasDisk }) => ({
    name,
    machine: machine || instance,
    hasDisk,
    hasExited: false,
  }))
  return (yield* exchange(replica, change, register, owners)) !== undefined
}

/**
 * Runs one phase of Paxos with the voters: the promise phase if `members` is empty, and otherwise the accept phase.
 * Returns what a majority has recorded. If another view has taken the number, starts the next view change instead.
 */
function* exchange(
  { ownership: { ring }, viewChanger }: RegisterUser,
  change: ViewChange,
  register: ViewRegister,
  members: readonly Recorded[],
): Work<ViewRecord | undefined> {
  const ballot = { number: change.number, digest: change.digest }
  register.write({ ring, promised: ballot, accepted: members.length > 0 ? ballot : { number: 0, digest: 0 }, members })
  yield* until(() => register.read(ring) !== undefined)
  const record = register.read(ring) as ViewRecord
  const isRival = ({ number, digest }: Ballot): boolean =>
    number > ballot.number || (number === ballot.number && digest !== ballot.digest)
  if (!isRival(record.promised) && !isRival(record.accepted) && ballot.number > register.floor) return record
  viewChanger.restart(Math.max(record.promised.number, record.accepted.number) + 1, change.digest)
  return undefined
}

/** Adds a view whose members are all gone. In the next view change, every member drops its older copies, and reports that. */
function reportLoss({ history, viewChanger, self }: RegisterUser, ballot: Ballot, gone: readonly ViewMember[]): false {
  for (const { id } of gone) history.exited.add(id)
  history.add(
    new View(
      ballot,
      gone.map((member) => ({ ...member, cluster: self.cluster })),
    ),
  )
  viewChanger.restart()
  return false
}

function standInFor({
  name,
  machine,
  hasDisk = false,
}: Pick<Recorded, 'name' | 'machine'> & Partial<Recorded>): ViewMember {
  const place = { host: '', group: '', cluster: 0, machine }
  return { ...candidate(name), ...place, id: machine, instance: machine, backups: 0, hasDisk }
}
