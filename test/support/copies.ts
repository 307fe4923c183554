import { type Crdt, HybridClock, Replica, type State } from '../../packages/hearsay/src/protocols/state/index.ts'

/** Copies of a replicated value by the names of their replicas. Their clocks stand still unless told the time. */
export function copies<S extends State<S>, Api>(
  type: Crdt<S, Api>,
  names: string,
  wallMs: () => number = () => 0,
): Replica<S, Api>[] {
  return Array.from(names, (replica, node) => new Replica(type, { replica, clock: new HybridClock(wallMs, { node }) }))
}

/** Lets every copy hear all that the others know. */
export function exchange<S extends State<S>, Api>(all: readonly Replica<S, Api>[]): void {
  const known = all.map((copy) => copy.encode())
  for (const copy of all) for (const bytes of known) copy.receive(bytes)
}
