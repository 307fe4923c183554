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

  /** Advances as far as possible, skipping phases that apply to no node. Returns the progress that changed. */
  step(present: readonly InstanceRecord[], members: readonly InstanceId[], now: number): PhaseProgress[] {
    const updates: PhaseProgress[] = []
    for (; this.#phase < MEASURES.length; this.#phase++) {
      const progress = (MEASURES[this.#phase] as Measure)(present, members)
      if (progress.total === 0) continue
      if (this.#record(progress, now)) updates.push(progress)
      if (progress.done < progress.total) break
      this.#phaseStartedAt = now
    }
    return updates
  }

  #record(progress: PhaseProgress, now: number): boolean {
    const known = this.#phases.get(progress.phase)
    this.#phases.set(progress.phase, { ...progress, ms: now - this.#phaseStartedAt })
    return known?.done !== progress.done || known.total !== progress.total
  }

  get isComplete(): boolean {
    return this.#phase === MEASURES.length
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

type Measure = (present: readonly InstanceRecord[], members: readonly InstanceId[]) => PhaseProgress

const MEASURES: readonly Measure[] = [membership, data, verification]

function membership(present: readonly InstanceRecord[], members: readonly InstanceId[]): PhaseProgress {
  const agreed = new Set(members)
  const done = present.filter(({ instanceId }) => agreed.has(instanceId)).length
  return { phase: 'membership', done, total: present.length }
}

function data(present: readonly InstanceRecord[]): PhaseProgress {
  const states = present.flatMap((record) => record.data ?? [])
  return { phase: 'data', done: states.filter(({ unrepaired }) => unrepaired === 0).length, total: states.length }
}

/** Counts the nodes that share the most common digest. */
function verification(present: readonly InstanceRecord[]): PhaseProgress {
  const digests = present.flatMap((record) => record.data?.digest ?? [])
  const counts = new Map<number, number>()
  for (const digest of digests) counts.set(digest, (counts.get(digest) ?? 0) + 1)
  return { phase: 'verification', done: Math.max(0, ...counts.values()), total: digests.length }
}
