import {
  type CausalContext,
  type Crdt,
  Flag,
  GCounter,
  HybridClock,
  LwwRegister,
  OrSet,
  PnCounter,
  Replica,
  type State,
} from '../../packages/hearsay/src/protocols/state/index.ts'
import { DotStore } from '../../packages/hearsay/src/protocols/state/crdt/dot-store.ts'

/** Notes what differs from what a case says. */
export type Compare = (what: string, ours: unknown, theirs: unknown) => void

/** How many events of each replica. */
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

/** What three replicas of riak_dt did, and what they held after each step. */
export interface Trace {
  readonly steps: readonly Step[]
  readonly finalMergedValue: unknown
  readonly finalClock?: Counts
}

type Checker = (trace: Trace, compare: Compare) => void

/** Plays each kind of trace on the type of ours that has the same semantics. */
export const TRACES: Readonly<Record<string, Checker>> = {
  'riak_dt-gcounter': played(GCounter, ({ value }, { arg }) => value.add(Number(arg)), valueOf),
  'riak_dt-pncounter': played(PnCounter, addSigned, valueOf),
  'riak_dt-gset': played(OrSet, ({ value }, { arg }) => value.add(String(arg)), elementsOf),
  'riak_dt-orswot': played(OrSet, addOrRemove, elementsOf),
  'riak_dt-lwwreg': played(LwwRegister, assign, ({ value }) => value ?? ''),
  'riak_dt-od_flag': played(Flag, ({ value }, { op }) => (op === 'enable' ? value.enable() : value.disable()), valueOf),
}

/** A copy of its own for each name. */
export function copiesOf<S extends State<S>, Api>(type: Crdt<S, Api>): (name?: string) => Replica<S, Api> {
  const copies = new Map<string, Replica<S, Api>>()
  return (name = 'nobody') => {
    const copy = copies.get(name) ?? new Replica(type, { replica: name, clock: clockAt(0) })
    copies.set(name, copy)
    return copy
  }
}

/** The latest event of each replica. */
export function countsOf(context: CausalContext): Counts {
  return context.replicas().map((replica) => [replica, context.latest(replica)])
}

function played<S extends State<S>, Api>(
  type: Crdt<S, Api>,
  act: (copy: Replica<S, Api>, step: Step, compare: Compare) => void,
  read: (value: Api) => unknown,
): Checker {
  return ({ steps, finalMergedValue, finalClock }, compare) => {
    const copy = copiesOf(type)
    for (const [i, step] of steps.entries()) {
      const changed = copy(step.into ?? step.replica)
      if (step.op === 'merge') changed.receive(copy(step.from).encode())
      else act(changed, step, compare)
      compare(`step ${i}`, read(changed.value), step.value)
    }
    const all = copy('all')
    for (const name of ['r2', 'r3', 'r1']) all.receive(copy(name).encode())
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

/** Riak lets the application say when it writes. Here somebody writes whose clock says so. */
function assign(copy: { receive(bytes: Uint8Array): boolean }, { arg, timestamp = 0 }: Step): void {
  const writer = new Replica(LwwRegister, { replica: 'writer', clock: clockAt(timestamp) })
  writer.value.set(String(arg))
  copy.receive(writer.encode())
}

function clockAt(wallMs: number): HybridClock {
  return new HybridClock(() => wallMs, { node: 0 })
}
