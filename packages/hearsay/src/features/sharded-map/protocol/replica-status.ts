import { invariant } from '../../../core/invariant.ts'
import type { View, ViewMember } from './view.ts'
import type { ViewChange } from './view-change.ts'
import { TUNING } from './work.ts'

/**
 * The validity of a member's copies. Only the methods of this class change it, one for each transition.
 *
 * - `normal`: no view change has passed `proposing` since the last settled view.
 * - `changing`: one has, so this node's backups may contain writes that their owner has aborted.
 * - `resigned`: this node is new, or the view may have changed without it. Its backups serve no reads.
 * - `outdated`: like `resigned`, after a long pause of this process. Its history may lack whole views.
 */
export class ReplicaStatus {
  state: 'normal' | 'changing' | 'resigned' | 'outdated' = 'resigned'
  /** The last view change that has finished. Set only in the states `normal` and `changing`. */
  settled: ViewChange | undefined
  /**
   * The views (numbered member lists) under which an owner may still be writing: the view of the last change that has
   * finished on this node, and each later view that has reached the `collecting` phase.
   */
  activeViews: readonly View[] = []
  /** Whether the others count on this node as a holder. */
  isHolder = false

  /** Returns whether a member owns a shard in an active view. */
  mayWrite(instance: number, shard: number): boolean {
    for (const { placement } of this.activeViews) if (placement.owner(shard)?.instance === instance) return true
    return false
  }

  /** A view change has passed `proposing`. */
  onAgreed(): void {
    if (this.state === 'normal') this.state = 'changing'
  }

  /** A stored copy has brought keys that the others may need. */
  onLoaded(): void {
    this.isHolder = true
  }

  /**
   * A view has reached `collecting`, so owners may be writing under it. Old views are dropped, because an owner stops
   * using a view after `TUNING.tenure` later ones.
   */
  onCollecting(view: View, isOwner: boolean): void {
    const views = this.activeViews
    if (!views.some(({ digest }) => digest === view.digest))
      this.activeViews = [...views.slice(-2 * TUNING.tenure), view]
    if (views.length > 2 * TUNING.tenure) this.onResigned()
    this.isHolder ||= isOwner
  }

  /** A view change has finished. */
  onSettled(change: ViewChange, view: View, isOwner: boolean): void {
    this.state = 'normal'
    this.settled = change
    this.activeViews = [view]
    this.isHolder = isOwner
  }

  /** The other members may have changed the view without this node. */
  onResigned(): void {
    if (this.state !== 'outdated') this.state = 'resigned'
    this.settled = undefined
  }

  /** This process was paused for so long that the other members may have declared it failed. */
  onPaused(): void {
    this.state = 'outdated'
    this.settled = undefined
  }

  checkInvariants(isSelf: (member: ViewMember) => boolean): void {
    const { state, settled, activeViews: views } = this
    const isServing = state === 'normal' || state === 'changing'
    invariant(settled?.phase === (isServing ? 'settled' : undefined), 'a backup serves only after a settled view')
    const isOnlySettled = views.length === 1 && views[0]?.number === settled?.number
    invariant(state !== 'normal' || isOnlySettled, 'only the settled view is active until the next is agreed')
    invariant(!isServing || views[0]?.number === settled?.number, 'the settled view is the first active view')
    invariant(new Set(views.map(({ digest }) => digest)).size === views.length, 'the active views differ')
    const isOwner = views.some(({ placement }) => placement.candidates.some(isSelf))
    invariant(this.isHolder || !isOwner, 'an owner in an active view is a holder')
  }
}
