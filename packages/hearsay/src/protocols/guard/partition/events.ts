import type { PeerId } from '../../../core/env.ts'
import type { Event } from '../../../core/event.ts'

/** Where a node stands: nothing was agreed on yet; with more than half of the members; or with half of them or fewer. */
export type Standing = 'forming' | 'majority' | 'minority'

/** What a node knows of the cluster's unity. @typeParam P what stands for a node: layers have numbers, people names */
export interface PartitionView<P = PeerId> {
  readonly standing: Standing
  /** Members of the last configuration that have not left. */
  readonly members: number
  /** Members that are missing: crashed or cut off, which nobody can tell apart. */
  readonly missing: readonly P[]
  /** Links that are cut although both ends are there. */
  readonly cuts: readonly CutLink<P>[]
}

/**
 * Two nodes that do not reach one another although others reach both. One-way: what `from` sends does not reach `to`, the
 * other way is open.
 */
export interface CutLink<P = PeerId> {
  readonly from: P
  readonly to: P
  readonly isOneWay: boolean
}

/** Another standing, or others are missing. */
export interface PartitionEvent extends Event {
  readonly type: 'partition'
  readonly view: PartitionView
}

/** A link between two that are there is cut, or is no more. */
export interface LinkCutEvent extends Event {
  readonly type: 'link-cut'
  readonly link: CutLink
  readonly isCut: boolean
}

/**
 * What heals first, second and third: all are members again; all differences that are known have been repaired; all hold
 * the same by their digests.
 */
export type HealingPhase = 'membership' | 'data' | 'verification'

/** How far a phase is. */
export interface PhaseProgress {
  readonly phase: HealingPhase
  /** Nodes that have come so far, out of how many. */
  readonly done: number
  readonly total: number
}

/** Somebody who was missing is back, and the cluster grows together. */
export interface HealingEvent extends Event, PhaseProgress {
  readonly type: 'healing'
}

/** How a healing went. */
export interface HealingReport<P = PeerId> {
  /** Who had been missing here. */
  readonly returned: readonly P[]
  /** For how long, at most, ms. */
  readonly missedMs: number
  /** Each phase that there was, as far as it came, and how long it took, ms. */
  readonly phases: readonly (PhaseProgress & { readonly ms: number })[]
  /** Whether all came to their end; else it took too long. */
  readonly isComplete: boolean
}

/** A healing is over. */
export interface HealedEvent extends Event {
  readonly type: 'healed'
  readonly report: HealingReport
}

/** Everything that the guard tells. */
export type PartitionGuardEvent = PartitionEvent | LinkCutEvent | HealingEvent | HealedEvent
