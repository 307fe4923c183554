import { CausalContext } from '../../packages/hearsay/src/replication/clocks/causal-context.ts'
import { HybridClock } from '../../packages/hearsay/src/replication/clocks/hybrid-clock.ts'
import { DotStore } from '../../packages/hearsay/src/features/crdt/protocol/types/dot-store.ts'
import { MvRegister } from '../../packages/hearsay/src/features/crdt/protocol/types/mv-register.ts'
import type { PlainValue } from '../../packages/hearsay/src/codec/plain-value.ts'
import { type Compare, replicaFactory, type Counts, countsOf } from './crdt-traces.ts'

/** A dotted version vector set: each replica's event count and its latest values, newest first. */
interface DvvSet {
  readonly entries: readonly (readonly [replica: string, count: number, values: readonly PlainValue[]])[]
  /** Values without a dot. They are modeled here as writes by a replica with an empty name. */
  readonly anonymous: readonly PlainValue[]
}

interface Step {
  readonly op?: 'get' | 'put' | 'sync'
  readonly server?: string
  readonly id?: string
  readonly from?: string
  readonly context?: Counts
  readonly value?: string
  readonly values?: readonly string[]
  readonly clock?: DvvSet
}

interface History {
  readonly steps: readonly Step[]
  readonly finalSync?: DvvSet
  readonly finalValuesSorted?: readonly string[]
}

/**
 * Replays a history in which each server has a register, and clients write to one server with the context read from
 * another.
 */
export function compareHistory({ steps, finalSync, finalValuesSorted }: History, compare: Compare): void {
  const server = replicaFactory(MvRegister)
  const all = new DotStore()
  for (const [i, step] of steps.entries()) {
    const { state, value: register } = server(step.server ?? step.id)
    if (step.op === 'get') {
      compare(`step ${i}, context`, countsOf(register.seen), step.context)
      compare(`step ${i}, values`, register.values.sort(), step.values)
      continue
    }
    if (step.op === 'sync') state.merge(server(step.from).state)
    else register.set(step.value as string, contextOf(step.context as Counts))
    compare(`step ${i}`, dvvSetOf(state), step.clock)
    all.merge(state)
  }
  if (finalSync === undefined) return
  compare('all merged', dvvSetOf(all), finalSync)
  compare('all values', registerIn(all).values.sort(), finalValuesSorted)
}

/** Merges two sets in both directions. */
export function compareSync(
  { inputs, expected }: { inputs: readonly [DvvSet, DvvSet]; expected: DvvSet },
  compare: Compare,
): void {
  for (const [first, second] of [inputs, [...inputs].reverse() as unknown as typeof inputs]) {
    const store = storeOf(first)
    store.merge(storeOf(second))
    compare('merged', dvvSetOf(store), expected)
  }
}

/** Resolves concurrent values by keeping the last. */
export function compareSettled(
  { input, expected, last }: { input: DvvSet; expected: DvvSet; last: PlainValue },
  compare: Compare,
): void {
  const store = storeOf(input)
  const register = registerIn(store)
  register.resolve()
  compare('settled', dvvSetOf(store), expected)
  compare('the value', register.values, [last])
}

function registerIn(state: DotStore): MvRegister {
  const clock = new HybridClock(() => 0, { node: 0 })
  const apply = (delta: DotStore): boolean => state.merge(delta)
  return new MvRegister({
    replica: 'reader',
    writer: 'reader',
    clock,
    state,
    isSynced: true,
    apply,
    assertWritable() {},
    publish() {},
  })
}

function contextOf(counts: Counts): CausalContext {
  const context = new CausalContext()
  for (const [replica, count] of counts) context.add(replica, 1, count)
  return context
}

function storeOf({ entries, anonymous }: DvvSet): DotStore {
  const store = new DotStore()
  for (const [replica, count, values] of [...entries, ['', anonymous.length, anonymous] as const]) {
    if (count > values.length) store.context.add(replica, 1, count - values.length)
    for (const value of [...values].reverse()) store.merge(store.putDelta(replica, [], value, new CausalContext()))
  }
  return store
}

function dvvSetOf(store: DotStore): DvvSet {
  const newestFirst = [...store.at([])].sort((a, b) => b.n - a.n)
  const valuesOf = (name: string): PlainValue[] =>
    newestFirst.filter(({ replica }) => replica === name).map(({ value }) => value)
  const counts = countsOf(store.context).filter(([replica]) => replica !== '')
  return { entries: counts.map(([replica, count]) => [replica, count, valuesOf(replica)]), anonymous: valuesOf('') }
}
