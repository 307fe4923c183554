import type { CausalContext } from '../../packages/hearsay/src/replication/clocks/causal-context.ts'
import { HybridClock } from '../../packages/hearsay/src/replication/clocks/hybrid-clock.ts'
import type { Crdt, CrdtState } from '../../packages/hearsay/src/features/crdt/protocol/types/crdt.ts'
import { DotStore } from '../../packages/hearsay/src/features/crdt/protocol/types/dot-store.ts'
import { Flag } from '../../packages/hearsay/src/features/crdt/protocol/types/flag.ts'
import { GCounter } from '../../packages/hearsay/src/features/crdt/protocol/types/g-counter.ts'
import { LwwRegister } from '../../packages/hearsay/src/features/crdt/protocol/types/lww-register.ts'
import { OrSet } from '../../packages/hearsay/src/features/crdt/protocol/types/or-set.ts'
import { PnCounter } from '../../packages/hearsay/src/features/crdt/protocol/types/pn-counter.ts'
import { CrdtReplica } from '../../packages/hearsay/src/features/crdt/protocol/types/replica.ts'

/** Records a failure if our value differs from the recorded one. */
export type Compare = (label: string, ours: unknown, theirs: unknown) => void

/** The number of events from each replica. */
export type Counts = readonly (readonly [replica: string, count: number])[]

interface Step {
  readonly op: string
  readonly replica?: string
  readonly into?: string
  readonly from?: string
  readonly arg?: string | number
  readonly timestamp?: number
  readonly error?: string
  readonly value: unknown
}

/** The operations on three riak_dt replicas, and their values after each step. */
export interface Trace {
  readonly steps: readonly Step[]
  readonly finalMergedValue: unknown
  readonly finalClock?: Counts
}

type Checker = (trace: Trace, compare: Compare) => void

/** Replays each kind of trace on the hearsay CRDT with the same semantics. */
export const TRACES: Readonly<Record<string, Checker>> = {
  'riak_dt-gcounter': replayer(GCounter, ({ value }, { arg }) => value.add(Number(arg)), valueOf),
  'riak_dt-pncounter': replayer(PnCounter, addSigned, valueOf),
  'riak_dt-gset': replayer(OrSet, ({ value }, { arg }) => value.add(String(arg)), elementsOf),
  'riak_dt-orswot': replayer(OrSet, addOrRemove, elementsOf),
  'riak_dt-lwwreg': replayer(LwwRegister, assign, ({ value }) => value ?? ''),
  'riak_dt-od_flag': replayer(
    Flag,
    ({ value }, { op }) => (op === 'enable' ? value.enable() : value.disable()),
    valueOf,
  ),
}

/** Returns a function that gets or creates the replica with a given name. */
export function replicaFactory<S extends CrdtState<S>, Api>(
  type: Crdt<S, Api>,
): (name?: string) => CrdtReplica<S, Api> {
  const replicas = new Map<string, CrdtReplica<S, Api>>()
  return (name = 'unnamed') => {
    const replica = replicas.get(name) ?? new CrdtReplica(type, { replica: name, clock: clockAt(0) })
    replicas.set(name, replica)
    return replica
  }
}

/** Returns the latest event number of each replica. */
export function countsOf(context: CausalContext): Counts {
  return context.replicas().map((replica) => [replica, context.latest(replica)])
}

function replayer<S extends CrdtState<S>, Api>(
  type: Crdt<S, Api>,
  act: (replica: CrdtReplica<S, Api>, step: Step, compare: Compare) => void,
  read: (value: Api) => unknown,
): Checker {
  return ({ steps, finalMergedValue, finalClock }, compare) => {
    const replica = replicaFactory(type)
    for (const [i, step] of steps.entries()) {
      const changed = replica(step.into ?? step.replica)
      if (step.op === 'merge') changed.receive(replica(step.from).encode())
      else act(changed, step, compare)
      compare(`step ${i}`, read(changed.value), step.value)
    }
    const all = replica('all')
    for (const name of ['r2', 'r3', 'r1']) all.receive(replica(name).encode())
    compare('all merged', read(all.value), finalMergedValue)
    if (all.state instanceof DotStore && finalClock !== undefined) {
      compare('the merged clock', countsOf(all.state.context), finalClock)
    }
  }
}

function valueOf({ value }: { readonly value: unknown }): unknown {
  return value
}

function elementsOf(set: OrSet): unknown {
  return set.values().sort()
}

function addSigned({ value }: { readonly value: PnCounter }, { op, arg }: Step): void {
  value.add(op === 'decrement' ? -Number(arg) : Number(arg))
}

function addOrRemove({ value }: { readonly value: OrSet }, { op, arg, error }: Step, compare: Compare): void {
  if (op === 'add') value.add(String(arg))
  else compare(`whether ${arg} was there`, value.delete(String(arg)), error === undefined)
}

/**
 * Riak takes the write timestamp from the application. This emulates it with a writer whose clock is fixed at that
 * time.
 */
function assign(replica: { receive(bytes: Uint8Array): boolean }, { arg, timestamp = 0 }: Step): void {
  const writer = new CrdtReplica(LwwRegister, { replica: 'writer', clock: clockAt(timestamp) })
  writer.value.set(String(arg))
  replica.receive(writer.encode())
}

function clockAt(wallMs: number): HybridClock {
  return new HybridClock(() => wallMs, { node: 0 })
}
