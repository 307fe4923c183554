import { Backups } from '../../../packages/hearsay/src/features/ring/backups/backups.ts'
import { Link } from '../../../packages/hearsay/src/features/ring/backups/link.ts'
import { ShardTable } from '../../../packages/hearsay/src/features/ring/backups/shard-table.ts'
import { METHODS } from '../../../packages/hearsay/src/features/ring/wire.ts'
import { runKills } from './run.ts'

/** The number of seeds in which a bug must show. */
const SEEDS = 12

/** Replaces a method or a getter, and returns a function that restores it. */
function patch<T extends object>(target: T, name: keyof T, descriptor: PropertyDescriptor): () => void {
  const original = Object.getOwnPropertyDescriptor(target, name) as PropertyDescriptor
  Object.defineProperty(target, name, descriptor)
  return () => void Object.defineProperty(target, name, original)
}

/** Each function plants a bug in the library, and returns a function that removes it. */
export const PLANTED_BUGS: Readonly<Record<string, () => () => void>> = {
  "a response before the backup's acknowledgment"() {
    const send = Reflect.get(Link.prototype, 'send')
    return patch(Link.prototype, 'send', {
      value(this: Link, ...args: Parameters<Link['send']>) {
        void send.apply(this, args)
        return Promise.resolve('stored')
      },
    })
  },
  'a takeover from an older copy'() {
    const answer = Reflect.get(Backups.prototype, 'answer')
    return patch(Backups.prototype, 'answer', {
      value(this: Backups, ...args: Parameters<Backups['answer']>) {
        // The member forgets one of its backups instead of offering it.
        const [first] =
          args[0] === METHODS.collect ? [...this.table].filter(({ id }) => this.stateOf(id) === 'foreign') : []
        if (first !== undefined) this.table.drop(first)
        return answer.apply(this, args)
      },
    })
  },
  'a retry that applies twice': () => patch(ShardTable.prototype, 'resultOf', { value: () => undefined }),
  'readiness before the copies exist': () => patch(Backups.prototype, 'isSettled', { get: () => true }),
}

/** Returns what the checker says about a planted bug, or undefined if it misses the bug. */
export async function findPlantedBug(plant: () => () => void): Promise<string | undefined> {
  const restore = plant()
  try {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const [{ failure }] = await runKills(seed, { kind: 'map', backups: 1, requireQuorum: false })
      if (failure?.startsWith('not linearizable') === true) return failure
    }
    return undefined
  } finally {
    restore()
  }
}
