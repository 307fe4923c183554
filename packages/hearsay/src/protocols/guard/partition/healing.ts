import type { PeerId } from '../../../core/env.ts'
import type { HealingPhase, HealingReport, PhaseProgress } from './events.ts'
import type { InstanceId, InstanceRecord } from './messages.ts'
import type { ReturnedMember } from './instance-table.ts'

/** Tracks the phases of healing after missing members return. */
export class Healing {
  readonly #startedAt: number
  readonly #returned = new Map<PeerId, number>()
  #phase = 0
  #phaseStartedAt: number
  readonly #phases = new Map<HealingPhase, PhaseProgress & { ms: number }>()

  constructor(now: number) {
    this.#startedAt = now
    this.#phaseStartedAt = now
  }

  /** Adds returned members and restarts from the first phase. */
  addReturned(returned: readonly ReturnedMember[], now: number): void {
    for (const { peer, missingMs } of returned) this.#returned.set(peer, missingMs)
    this.#phase = 0
    this.#phases.clear()
    this.#phaseStartedAt = now
  }

  /**
   * Advances as far as possible, skipping phases that apply to no node. Returns the progress that changed.
   * @param round - The current repair round. A node that reports an earlier one has not started its repair yet.
   */
  step(
    present: readonly InstanceRecord[],
    members: readonly InstanceId[],
    round: number,
    now: number,
  ): PhaseProgress[] {
    const updates: PhaseProgress[] = []
    const measured = [membership(present, members), ...dataPhases(present, round)]
    for (const progress of measured.slice(this.#phase)) {
      if (progress.total > 0 && this.#record(progress, now)) updates.push(progress)
      if (progress.done < progress.total) break
      this.#phaseStartedAt = now
      this.#phase++
    }
    return updates
  }

  #record(progress: PhaseProgress, now: number): boolean {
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

  report(): HealingReport {
    return {
      returned: [...this.#returned.keys()],
      missingMs: Math.max(...this.#returned.values()),
      phases: [...this.#phases.values()],
      isComplete: this.isComplete,
    }
  }
}

const PHASE_COUNT = 3

function membership(present: readonly InstanceRecord[], members: readonly InstanceId[]): PhaseProgress {
  const agreed = new Set(members)
  const done = present.filter(({ instanceId }) => agreed.has(instanceId)).length
  return { phase: 'membership', done, total: present.length }
}

function dataPhases(present: readonly InstanceRecord[], round: number): PhaseProgress[] {
  const states = present.flatMap(({ data }) => (data !== undefined && data.replicas > 0 ? [data] : []))
  const repaired = states.filter((state) => state.round >= round && state.unrepaired === 0)
  const verified = repaired.filter(({ unverified }) => unverified === 0)
  return [
    { phase: 'data', done: repaired.length, total: states.length },
    { phase: 'verification', done: verified.length, total: states.length },
  ]
}
