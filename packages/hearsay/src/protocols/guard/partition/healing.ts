import type { PeerId } from '../../../core/env.ts'
import type { HealingPhase, HealingReport, PhaseProgress } from './events.ts'
import type { Life, Row } from './messages.ts'
import type { Returned } from './roster.ts'

/** A healing under way: who was missing is back, and one phase follows the other. */
export class Healing {
  readonly #beganAt: number
  readonly #returned = new Map<PeerId, number>()
  #phase = 0
  #phaseBeganAt: number
  readonly #phases = new Map<HealingPhase, PhaseProgress & { ms: number }>()

  constructor(now: number) {
    this.#beganAt = now
    this.#phaseBeganAt = now
  }

  /** Others are back as well: what was done is to be done again. */
  welcome(returned: readonly Returned[], now: number): void {
    for (const { peer, missedMs } of returned) this.#returned.set(peer, missedMs)
    this.#phase = 0
    this.#phases.clear()
    this.#phaseBeganAt = now
  }

  /** Goes on as far as it can; a phase that nobody takes part in is passed over. @returns what is new of each phase */
  step(present: readonly Row[], members: readonly Life[], now: number): PhaseProgress[] {
    const news: PhaseProgress[] = []
    for (; this.#phase < MEASURES.length; this.#phase++) {
      const progress = (MEASURES[this.#phase] as Measure)(present, members)
      if (progress.total === 0) continue
      if (this.#note(progress, now)) news.push(progress)
      if (progress.done < progress.total) break
      this.#phaseBeganAt = now
    }
    return news
  }

  #note(progress: PhaseProgress, now: number): boolean {
    const known = this.#phases.get(progress.phase)
    this.#phases.set(progress.phase, { ...progress, ms: now - this.#phaseBeganAt })
    return known?.done !== progress.done || known.total !== progress.total
  }

  get isComplete(): boolean {
    return this.#phase === MEASURES.length
  }

  /** Milliseconds since it began. */
  age(now: number): number {
    return now - this.#beganAt
  }

  report(): HealingReport {
    return {
      returned: [...this.#returned.keys()],
      missedMs: Math.max(...this.#returned.values()),
      phases: [...this.#phases.values()],
      isComplete: this.isComplete,
    }
  }
}

type Measure = (present: readonly Row[], members: readonly Life[]) => PhaseProgress

const MEASURES: readonly Measure[] = [membership, data, verification]

function membership(present: readonly Row[], members: readonly Life[]): PhaseProgress {
  const agreed = new Set(members)
  const done = present.filter(({ life }) => agreed.has(life)).length
  return { phase: 'membership', done, total: present.length }
}

function data(present: readonly Row[]): PhaseProgress {
  const states = present.flatMap((row) => row.data ?? [])
  return { phase: 'data', done: states.filter(({ unrepaired }) => unrepaired === 0).length, total: states.length }
}

/** How many hold the same as most. */
function verification(present: readonly Row[]): PhaseProgress {
  const digests = present.flatMap((row) => row.data?.digest ?? [])
  const counts = new Map<number, number>()
  for (const digest of digests) counts.set(digest, (counts.get(digest) ?? 0) + 1)
  return { phase: 'verification', done: Math.max(0, ...counts.values()), total: digests.length }
}
