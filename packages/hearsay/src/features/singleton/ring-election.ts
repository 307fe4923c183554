import type { OpenRing } from '../ring/index.ts'
import type { Election } from './election.ts'

const CLAIM_TIMEOUT_MS = 30_000

/** Elects the owner of the only key of a ring. The owner moves that key to itself, so new members do not take it. */
export function ringElection(ring: OpenRing, key: string, self: string): Election {
  let listener = (): void => {}
  return {
    get isCandidate() {
      return ring.owns(key)
    },
    get isOwner() {
      return ring.owns(key)
    },
    onChange: (added) => ring.on('change', (listener = added)).on('ready', listener),
    reassert() {
      // A long pause drops the claim.
      if (ring.members().every(({ movedShards }) => movedShards === 0)) ring.move(key, self).catch(() => {})
    },
    readyCheck: () => ({
      catchUp: (signal) => ring.ready({ signal, timeoutMs: Infinity }),
      describeWait: () => ring.describeWait(),
    }),
    async claim() {
      if (!ring.owns(key)) return undefined // another member has claimed it since
      await ring.move(key, self)
      await ring.ready({ timeoutMs: CLAIM_TIMEOUT_MS }) // all members now know that the key stays on this node
      const hold = await ring.acquire(key)
      hold?.signal.addEventListener('abort', listener) // the `change` event follows a turn later
      return hold
    },
    owner: () => (ring.members().length === 0 ? undefined : ring.owner(key)),
    close: async (options) => (await ring.drain(options).finally(() => ring.stop())).unconfirmed.length === 0,
  }
}
