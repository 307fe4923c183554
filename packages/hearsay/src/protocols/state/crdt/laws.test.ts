import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import {
  BoundedCounter,
  type Crdt,
  DdSketch,
  DecodeError,
  decodeState,
  encodeState,
  Flag,
  GCounter,
  HybridClock,
  HyperLogLog,
  LwwMap,
  LwwRegister,
  MvRegister,
  OrMap,
  OrSet,
  PnCounter,
  Replica,
  type State,
  Stock,
  TopK,
} from '../index.ts'
import { ByteReader } from '../encoding/byte-reader.ts'
import { encodeOutline } from './crdt.ts'

// A new type is one line: the type, and what to do with it for a number that is drawn.
obeysTheLaws(GCounter, (counter, n) => counter.add(n + 1))
obeysTheLaws(PnCounter, (counter, n) => counter.add(n - 4))
obeysTheLaws(BoundedCounter, (counter, n) =>
  n > 6 ? counter.add(n) : n > 2 ? counter.take(n) : counter.transfer('bca'.charAt(n), 2),
)
obeysTheLaws(Stock, (stock, n) => (n > 6 ? stock.add(n) : n > 0 ? stock.take(n) : stock.transfer('b', 2)))
obeysTheLaws(Flag, (flag, n) => (n > 4 ? flag.enable() : flag.disable()))
obeysTheLaws(LwwRegister, (register, n) => register.set([n]))
obeysTheLaws(LwwMap, (map, n) => (n > 2 ? map.set(`k${n % 3}`, n) : map.delete(`k${n}`)))
obeysTheLaws(MvRegister, (register, n) => (n > 1 ? register.set({ n }) : register.settle()))
obeysTheLaws(OrSet, (set, n) => (n > 3 ? set.add(n % 4) : set.delete(n)))
obeysTheLaws(OrMap, (map, n) => {
  if (n > 6) map.at('tags', OrSet).add(n)
  else if (n > 4) map.at('likes', PnCounter).add(n)
  else if (n > 2) map.at('more', OrMap).at('title', MvRegister).set(n)
  else map.delete(['tags', 'likes', 'more'][n] as string)
})
obeysTheLaws(HyperLogLog, (sketch, n) => sketch.add(n))
obeysTheLaws(TopK, (sketch, n) => sketch.add(`item ${n % 4}`, n + 1))
obeysTheLaws(DdSketch, (sketch, n) => sketch.add((n - 4) * 1.5))

/** Three copies that have changed things and heard of one another, and how to handle their states. */
interface Scene<S> {
  readonly states: readonly [S, S, S]
  /** Each of them again, put together from the changes that it made and what it heard. */
  readonly fromDeltas: readonly S[]
  /** A new state that holds what both hold. */
  readonly join: (a: S, b: S) => S
  readonly read: (bytes: Uint8Array) => S
  readonly noise: readonly (readonly [place: number, byte: number])[]
}

type Law = <S extends State<S>>(scene: Scene<S>) => void

const LAWS: Readonly<Record<string, Law>> = {
  'merging is associative'({ states: [a, b, c], join }) {
    expectSame(join(join(a, b), c), join(a, join(b, c)))
  },
  'merging is commutative'({ states: [a, b], join }) {
    expectSame(join(a, b), join(b, a))
  },
  'merging is idempotent'({ states: [a, b], join }) {
    expectSame(join(a, a), a)
    expectSame(join(join(a, b), b), join(a, b))
  },
  'merging only adds, and says whether it did'({ states: [a, b], join, read }) {
    const both = read(encodeState(a))
    expect(both.merge(b)).toBe(!isSame(a, both))
    expect(both.merge(a)).toBe(false)
    expectSame(both, join(a, b))
  },
  'a change does what it did to its own replica'({ states, fromDeltas }) {
    for (const [i, state] of states.entries()) expectSame(fromDeltas[i] as typeof state, state)
  },
  'what another lacks does for it what everything would'({ states: [a, b], join }) {
    const lacked = a.since(outlineOf(b))
    expectSame(join(b, lacked), join(b, a))
    expect(join(a, b).merge(lacked)).toBe(false)
  },
  'who lacks nothing is sent nothing'({ states: [a, b], join }) {
    expect(encodeState(a.since(outlineOf(join(a, b)))).length).toBe(1)
  },
  'outlines are the same exactly if all that is known is'({ states: [a, b, c], join }) {
    for (const [one, other] of [
      [a, b],
      [join(a, b), join(b, a)],
      [join(a, b), c],
    ] as const) {
      expect(Buffer.compare(encodeOutline(one), encodeOutline(other)) === 0).toBe(isSame(one, other))
    }
  },
  'it is the same after it has been bytes'({ states, read }) {
    for (const state of states) expectSame(read(encodeState(state)), state)
  },
  'bytes that were damaged are refused, or are a state like any other'({ states: [a, b], join, read, noise }) {
    for (const damage of noise) {
      orRefused(() => {
        const state = read(damaged(encodeState(a), damage))
        expectSame(read(encodeState(state)), state)
        expect(join(b, state).merge(state)).toBe(false)
      })
      orRefused(() => {
        const lacked = a.since(new ByteReader(damaged(encodeOutline(b), damage)))
        expectSame(join(a, lacked), a)
      })
    }
  },
}

function obeysTheLaws<S extends State<S>, Api>(type: Crdt<S, Api>, act: (value: Api, n: number) => unknown): void {
  const steps = fc.array(fc.tuple(fc.nat(2), fc.nat(7), fc.nat(9)), { maxLength: 20 })
  const noise = fc.array(fc.tuple(fc.nat(1000), fc.nat(255)), { maxLength: 8 })
  describe(type.kind, () => {
    for (const [name, law] of Object.entries(LAWS)) {
      it(name, () => {
        const holds = fc.property(steps, noise, (all, damage) => law(play(type, act, all, damage)))
        fc.assert(holds, { numRuns: 30 })
      })
    }
  })
}

/**
 * Steps are changes, exchanges of whole states, and changes that the next copy hears of though it may lack those before.
 * The clocks stand still and share a node, so that many stamps are equal.
 */
function play<S extends State<S>, Api>(
  type: Crdt<S, Api>,
  act: (value: Api, n: number) => unknown,
  steps: readonly (readonly [who: number, from: number, n: number])[],
  noise: Scene<S>['noise'],
): Scene<S> {
  const read = (bytes: Uint8Array): S => decodeState(type, bytes)
  const fromDeltas = [new type.State(), new type.State(), new type.State()]
  let latest = encodeState(new type.State())
  const replicas = fromDeltas.map((copy, i) => {
    const onDelta = (delta: S): void => {
      latest = encodeState(delta)
      copy.merge(read(latest))
    }
    return new Replica(type, { replica: 'abc'.charAt(i), clock: new HybridClock(() => 0, { node: 0 }), onDelta })
  })
  const hear = (who: number, bytes: Uint8Array): void => {
    replicas[who]?.receive(bytes)
    fromDeltas[who]?.merge(read(bytes))
  }
  for (const [who, from, n] of steps) {
    const other = replicas[from]
    if (other !== undefined) hear(who, other.encode())
    else if (from === 5) hear((who + 1) % 3, latest)
    else act((replicas[who] as Replica<S, Api>).value, n)
  }
  const join = (a: S, b: S): S => {
    const both = read(encodeState(a))
    both.merge(b)
    return both
  }
  return { states: replicas.map(({ state }) => state) as unknown as [S, S, S], fromDeltas, join, read, noise }
}

function outlineOf<S extends State<S>>(state: S): ByteReader {
  return new ByteReader(encodeOutline(state))
}

/** Another byte somewhere, and now and then the end is missing. */
function damaged(bytes: Uint8Array, [place, byte]: Scene<unknown>['noise'][number]): Uint8Array {
  const copy = bytes.slice(0, byte % 7 === 0 ? place % bytes.length : bytes.length)
  if (copy.length > 0) copy[place % copy.length] = byte
  return copy
}

function orRefused(act: () => void): void {
  try {
    act()
  } catch (error) {
    expect(error).toBeInstanceOf(DecodeError)
  }
}

function isSame<S extends State<S>>(a: S, b: S): boolean {
  return Buffer.compare(encodeState(a), encodeState(b)) === 0
}

function expectSame<S extends State<S>>(a: S, b: S): void {
  expect(Buffer.from(encodeState(a)).toString('latin1')).toBe(Buffer.from(encodeState(b)).toString('latin1'))
}
