import { Link } from '../../../packages/hearsay/src/features/sharded-map/protocol/link.ts'
import { Primary } from '../../../packages/hearsay/src/features/sharded-map/protocol/primary.ts'
import { PHASES } from '../../../packages/hearsay/src/features/sharded-map/protocol/records.ts'
import { Replication } from '../../../packages/hearsay/src/features/sharded-map/protocol/replication.ts'
import { SHARD_TRANSITIONS, Shard } from '../../../packages/hearsay/src/features/sharded-map/protocol/shard.ts'
import { TUNING } from '../../../packages/hearsay/src/features/sharded-map/protocol/work.ts'
import { pick, randomStream } from '../../simulation/whole-node/plan.ts'

/** The states and transitions that a full run of the check must reach. */
export const STATES: readonly string[] = [
  ...Object.entries(SHARD_TRANSITIONS).flatMap(([from, next]) => next.map((to) => `shard: ${from} → ${to}`)),
  ...['foreign', 'collected', 'fetching', 'unavailable', 'serving'].map((state) => `owner: ${state}`),
  ...[...PHASES, 'blocked'].map((phase) => `view change: ${phase} → proposing`),
  ...['committed', 'aborted'].map((state) => `write: ${state}`),
  ...['plain', 'probe', 'resend', 'relayed'].map((kind) => `link: ${kind}`),
  'backup: serves a read',
]

type Method = (...args: never[]) => unknown

/** Replaces a method by one that gets the original, and returns a function that restores it. */
export function wrap<T extends Record<K, Method>, K extends keyof T>(
  prototype: T,
  name: K,
  around: (self: T, original: T[K], ...args: Parameters<T[K]>) => ReturnType<T[K]>,
): () => void {
  const original = prototype[name]
  prototype[name] = function (this: T, ...args: Parameters<T[K]>) {
    return around(this, original.bind(this) as T[K], ...args)
  } as Method as T[K]
  return () => void (prototype[name] = original)
}

/** Runs a simulation with the seed's sizes, like FoundationDB's `BUGGIFY`, and returns the {@link STATES} that it has reached. */
export async function instrumented<R>(seed: number, run: () => Promise<R>): Promise<[R, states: string[]]> {
  const random = randomStream(seed, 'tuning')
  const usual = { ...TUNING }
  const small: typeof TUNING = {
    batchBytes: 1,
    windowBytes: 200,
    stepCost: 20,
    restoring: 1,
    tenure: 1,
    diskBatchBytes: 1,
    diskGarbageBytes: 0,
  }
  for (const name of Object.keys(small) as (keyof typeof small)[])
    TUNING[name] = pick([usual, usual, small], random)[name]
  const states = new Set<string>()
  const changes = new WeakMap<Replication, Replication['change']>()
  const note = <T>(result: T, state: string): T => (states.add(state), result)
  const restores = [
    wrap(Shard.prototype, 'enter', ({ state }, enter, next) => note(enter(next), `shard: ${state} → ${next}`)),
    wrap(Primary.prototype, 'availabilityOf', (_, availabilityOf, id) => {
      const availability = availabilityOf(id)
      return note(availability, `owner: ${availability}`)
    }),
    wrap(Primary.prototype, 'write', (_, write, shard, change, onCommit, ...rest) =>
      write(
        shard,
        change,
        (isDone) => note(onCommit?.(isDone), isDone ? 'write: committed' : 'write: aborted'),
        ...rest,
      ),
    ),
    wrap(Link.prototype, 'onHeader', (_, onHeader, header) =>
      note(onHeader(header), `link: ${['plain', 'probe', 'resend', 'lazy', 'relayed'][header.kind]}`),
    ),
    wrap(
      Replication.prototype,
      'isReadable',
      (_, isReadable, ...args) => isReadable(...args) && note(true, 'backup: serves a read'),
    ),
    wrap(Replication.prototype, 'flush', (self, flush) => {
      const last = changes.get(self) ?? self.change
      if (last !== self.change) states.add(`view change: ${last.isBlocked ? 'blocked' : last.phase} → proposing`)
      changes.set(self, self.change)
      flush()
    }),
  ]
  try {
    return [await run(), [...states]]
  } finally {
    for (const restore of restores) restore()
    Object.assign(TUNING, usual)
  }
}
