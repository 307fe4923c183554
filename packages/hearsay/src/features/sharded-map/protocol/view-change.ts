import type { Ballot } from '../../../core/ports.ts'
import type { Outages } from './history.ts'
import type { Participant } from './link.ts'
import { PHASES, type Phase } from './records.ts'
import type { ViewMember } from './view.ts'
import { until, type Work } from './work.ts'

/** One attempt to move the map to a new view. Any change of the members abandons it, and starts the next. */
export class ViewChange implements Ballot {
  readonly number: number
  readonly digest: number
  phase: Phase = 'proposing'
  participants: readonly Participant[] = []
  /**
   * The ids that count as present: those of the members, of the stored copies that the members have open, and of the
   * earlier processes that wrote those copies.
   */
  present: ReadonlySet<number> = new Set()
  outages: Outages | undefined
  /** Whether every member of the last view that the voters recorded is missing. All shards are then unavailable. */
  isBlocked = false
  /**
   * The owners whose disks did not work when they proposed this view. All members have the same list. Unless it is empty,
   * the view is read-only: it enters no history and no voter's record, no write commits in it, and it never settles.
   */
  failedOwners: readonly ViewMember[] = []
  /** Whether this node has told the others that its data directory lacks the history of the last recorded view. */
  hasSearched = false
  /** Whether this node has taken all of its shards over. */
  isRestored = false

  constructor(number: number, digest: number) {
    this.number = number
    this.digest = digest
  }

  get isReadOnly(): boolean {
    return this.failedOwners.length > 0
  }

  /** Whether this node has no further step to take. */
  get hasEnded(): boolean {
    return this.isReadOnly ? this.isRestored : this.phase === 'settled'
  }

  /** Reports this node's part of the phase as done, and enters the next phase when all members have done so. */
  *finishPhase(): Work {
    const { phase, participants } = this
    const index = PHASES.indexOf(phase)
    if (index > 0) for (const { link } of participants) link.send({ type: 'done', phase })
    yield* until(() => participants.every(({ done }) => PHASES.indexOf(done) >= index))
    this.phase = PHASES[index + 1] as Phase
  }
}
