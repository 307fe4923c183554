import type { MemberStatus } from '../../node/api.ts'
import type { HearsayNode } from '../../assembly/plan-node.ts'

/**
 * A member's state before or after a transition. `none` means that the member has not joined yet, or has been removed
 * from the list.
 */
export type ChangedState = Exclude<MemberStatus, 'leaving'> | 'none'

/** A counter for one kind of member state transition, as observed by this node. */
export interface StateChange {
  readonly from: ChangedState
  readonly to: ChangedState
  readonly count: number
}

/** Maps each event type to the member's resulting state. */
const STATE_AFTER = {
  join: 'alive',
  suspect: 'suspect',
  refute: 'alive',
  fail: 'failed',
  leave: 'left',
  reap: 'none',
} as const

/** Counts member state transitions. */
export class StateChanges {
  readonly #states = new Map<string, ChangedState>()
  readonly #counts = new Map<string, StateChange>()

  constructor(node: HearsayNode) {
    for (const type of ['join', 'suspect', 'refute', 'fail', 'leave', 'reap'] as const)
      node.on(type, (...[{ name }]) => this.#onChange(name, STATE_AFTER[type]))
  }

  get all(): readonly StateChange[] {
    return [...this.#counts.values()]
  }

  /** Returns how often a transition has occurred. */
  count(from: ChangedState, to: ChangedState): number {
    return this.#counts.get(`${from} ${to}`)?.count ?? 0
  }

  #onChange(name: string, to: ChangedState): void {
    const from = this.#states.get(name) ?? 'none'
    if (to === 'none') this.#states.delete(name)
    else this.#states.set(name, to)
    if (from !== to) this.#counts.set(`${from} ${to}`, { from, to, count: this.count(from, to) + 1 })
  }
}
