import { HybridClock } from '../../packages/hearsay/src/replication/clocks/hybrid-clock.ts'
import type { Crdt, CrdtState } from '../../packages/hearsay/src/features/crdt/protocol/types/crdt.ts'
import { CrdtReplica } from '../../packages/hearsay/src/features/crdt/protocol/types/replica.ts'

/** Creates one CRDT replica per character of `names`. Their clocks are constant unless `wallMs` is given. */
export function createReplicas<S extends CrdtState<S>, Api>(
  type: Crdt<S, Api>,
  names: string,
  wallMs: () => number = () => 0,
): CrdtReplica<S, Api>[] {
  return Array.from(
    names,
    (replica, node) => new CrdtReplica(type, { replica, clock: new HybridClock(wallMs, { node }) }),
  )
}

/** Merges the state of every replica into all the others. */
export function exchange<S extends CrdtState<S>, Api>(all: readonly CrdtReplica<S, Api>[]): void {
  const states = all.map((replica) => replica.encode())
  for (const replica of all) for (const bytes of states) replica.receive(bytes)
}
