import type { Member, MemberStatus } from '../../../hearsay/src/node/api.ts'
import type { HearsayNode } from '../../../hearsay/src/node/hearsay-node.ts'

/** Where a member came from, or went to: `none` is before it was known, and after it was forgotten. */
export type ChangedState = Exclude<MemberStatus, 'leaving'> | 'none'

/** How often members have gone from one state to another, as this node saw it. */
export interface StateChange {
  readonly from: ChangedState
  readonly to: ChangedState
  readonly count: number
}

/** The state in which an event leaves its member. */
const AFTER = {
  join: 'alive',
  suspect: 'suspect',
  refute: 'alive',
  fail: 'failed',
  leave: 'left',
  reap: 'none',
} as const

/** Counts what becomes of members: a few numbers, and a word for each member. */
export class StateChanges {
  readonly #states = new Map<string, ChangedState>()
  readonly #counts = new Map<string, StateChange>()

  constructor(node: HearsayNode) {
    for (const type of ['join', 'suspect', 'refute', 'fail', 'leave', 'reap'] as const)
      node.on(type, ({ name }: Member) => this.#onChange(name, AFTER[type]))
  }

  get all(): readonly StateChange[] {
    return [...this.#counts.values()]
  }

  /** How often a change has been seen. */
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
