import type { PeerId } from '../../../core/env.ts'
import type { HealingPhase, HealingReport, HealingProgress } from './events.ts'
import type { InstanceId, InstanceRecord } from './messages.ts'
import type { ReturnedMember } from './instance-table.ts'

/** Tracks the phases of healing after missing members return. */
export class Healing {
  #startedAt: number
  readonly #returned = new Map<InstanceId, ReturnedMember>()
  #phase = 0
  #phaseStartedAt: number
  readonly #phases = new Map<HealingPhase, HealingProgress & { ms: number }>()

  constructor(now: number) {
    this.#startedAt = now
    this.#phaseStartedAt = now
  }

  /** Adds members that have returned to the cluster. Restarts healing from the first phase with a new deadline. */
  addReturned(returned: readonly ReturnedMember[], now: number): void {
    for (const member of returned) this.#returned.set(member.instanceId, member)
    this.#startedAt = now
    this.#phase = 0
    this.#phases.clear()
    this.#phaseStartedAt = now
  }

  /**
   * Advances healing as far as possible. Returns the progress of each phase that changed.
   * @param round - The current repair round. A node that reports an earlier round has not started its repair yet.
   * @param missing - The unreachable instances. Healing waits only for those that came back and then became unreachable
   *   again.
   */
  step(
    present: readonly InstanceRecord[],
    round: number,
    now: number,
    missing: readonly InstanceRecord[] = [],
  ): HealingProgress[] {
    const updates: HealingProgress[] = []
    const lost = missing.filter(({ instanceId }) => this.#returned.has(instanceId)).length
    const measured = [membership(present, round, lost), ...dataPhases(present, round)]
    if (lost > 0) this.#phase = 0
    for (const progress of measured.slice(this.#phase)) {
      if (progress.total > 0 && this.#record(progress, now)) updates.push(progress)
      if (progress.done < progress.total) break
      this.#phaseStartedAt = now
      this.#phase++
    }
    return updates
  }

  #record(progress: HealingProgress, now: number): boolean {
    const known = this.#phases.get(progress.phase)
    this.#phases.set(progress.phase, { ...progress, ms: now - this.#phaseStartedAt })
    return known?.done !== progress.done || known.total !== progress.total
  }

  get isComplete(): boolean {
    return this.#phase === PHASE_COUNT
  }

  /** Returns the time since healing started, in milliseconds. */
  age(now: number): number {
    return now - this.#startedAt
  }

  report(): HealingReport<PeerId> {
    const returned = [...this.#returned.values()]
    return {
      returned: [...new Set(returned.map(({ peer }) => peer))],
      missingMs: Math.max(...returned.map(({ missingMs }) => missingMs)),
      phases: [...this.#phases.values()],
      isComplete: this.isComplete,
    }
  }
}

const PHASE_COUNT = 3

/**
 * Returns the progress of the membership phase. A node is done when it lists all present nodes as members, shares their
 * majority if they have one, and has reported on repair round `round` or later. An older report does not count, because
 * the node might have opened another store since.
 */
function membership(present: readonly InstanceRecord[], round: number, lost: number): HealingProgress {
  const needsMajority = present.some(({ hasMajority }) => hasMajority)
  const isDone = ({ hasMajority, data }: InstanceRecord): boolean =>
    data.isConnected && data.round >= round && (hasMajority || !needsMajority)
  const done = present.filter(isDone).length
  return { phase: 'membership', done, total: present.length + lost }
}

function dataPhases(present: readonly InstanceRecord[], round: number): HealingProgress[] {
  const states = present.flatMap(({ data }) => (data.replicas > 0 ? [data] : []))
  const repaired = states.filter((state) => state.round >= round && state.unrepaired === 0)
  const verified = repaired.filter(({ unverified }) => unverified === 0)
  return [
    { phase: 'data', done: repaired.length, total: states.length },
    { phase: 'verification', done: verified.length, total: states.length },
  ]
}
