import type { Cell, Crdt } from './crdt.ts'
import type { DotStore } from './dot-store.ts'
import type { Path } from './path-tree.ts'

/** A kind of value that can stand in an `OrMap` too: it keeps all that it has under a path. */
export interface CausalType<Api> extends Crdt<DotStore, Api> {
  new (cell: Cell<DotStore>, path?: Path): Api
}
