import type { ReplicaContext, Crdt } from './crdt.ts'
import type { DotStore } from './dot-store.ts'
import type { Path } from './path-tree.ts'

/** A CRDT type that can be nested in an `OrMap`, because it keeps all of its state under a path. */
export interface CausalType<Api> extends Crdt<DotStore, Api> {
  new (context: ReplicaContext<DotStore>, path?: Path): Api
}
