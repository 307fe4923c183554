import { Attendance } from '../../../packages/hearsay/src/features/quorum/protocol/attendance.ts'
import { Grounds } from '../../../packages/hearsay/src/features/quorum/protocol/grounds.ts'
import { Regrowth } from '../../../packages/hearsay/src/features/quorum/protocol/regrowth.ts'
import { wrap } from '../sharded-map/instruments.ts'

/** A bug, and how the failure that reveals it starts. */
export interface PlantedBug {
  /** Returns a function that removes the bug. */
  plant(): () => void
  readonly verdict: RegExp
}

/** One bug for each demand. */
export const PLANTED_BUGS: Readonly<Record<string, PlantedBug>> = {
  'a group that goes on without replacements': {
    verdict: /^not linearizable/,
    plant() {
      const { lackingMachines } = Object.getOwnPropertyDescriptors(Regrowth.prototype)
      Object.defineProperty(Regrowth.prototype, 'lackingMachines', { get: () => 0 })
      return () => void Object.defineProperties(Regrowth.prototype, { lackingMachines })
    },
  },
  'a group that gives up its current copies': {
    verdict: /^wasted key/,
    plant: () =>
      wrap(Grounds.prototype, 'authorityOf', (_, authorityOf, ...args) => {
        const authority = authorityOf(...args)
        return authority === 'succession' ? 'loss' : authority
      }),
  },
  'a silent machine that is never given up': {
    verdict: /^stuck/,
    plant: () => wrap(Attendance.prototype, 'hasVanished', () => false),
  },
}
