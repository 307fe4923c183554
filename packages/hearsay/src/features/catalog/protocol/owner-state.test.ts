import { randomInt, Rng } from 'hearsay-common'
import { expect, it } from 'vitest'
import { OwnerState } from './owner-state.ts'
import type { Delta } from './protocol.ts'

function valuesOf({ entries }: OwnerState): string {
  return [...entries.values()].flatMap(({ key, value }) => (value === undefined ? [] : `${key}=${value[0]}`)).join()
}

it.each([1, 2, 3, 4])('a complete replica has exactly what the owner had at its version (seed %i)', (seed) => {
  const rng = new Rng(seed)
  const int = (bound: number): number => randomInt(() => rng.next(), bound)
  const states = Array.from({ length: 5 }, () => new OwnerState(1))
  const owner = states[0] as OwnerState
  const history = new Map<number, string>()
  const inFlight: (readonly [OwnerState, Delta])[] = []
  let resets = 0
  for (let step = 0; step < 3000; step++) {
    if (int(60) === 0) {
      // Bursts of deletions move the floor past replicas that are in the middle of a transfer.
      for (let left = 1 + int(900); left > 0; left--)
        owner.write(`k${int(2000)}`, int(5) === 0 ? Uint8Array.of(int(256)) : undefined)
      history.set(owner.version, valuesOf(owner))
    }
    const [from, to] = [states[int(5)], states[1 + int(4)]] as [OwnerState, OwnerState]
    const delta = from.deltaFor(to, 1 + int(6000))
    if (delta !== undefined) inFlight.push([to, delta])
    if (inFlight.length < 3) continue
    const [[replica, delivered]] = inFlight.splice(int(3), 1) as [readonly [OwnerState, Delta]]
    const { version } = replica
    if (!replica.apply(delivered)) continue
    if (delivered.since === 0 && version > 0) resets++
    if (replica.isComplete) expect(valuesOf(replica)).toBe(history.get(replica.version))
  }
  for (const replica of states.slice(1)) {
    for (let left = 1000; replica.version < owner.version && left > 0; left--)
      replica.apply(owner.deltaFor(replica, 500) as Delta)
    expect([replica.isComplete, valuesOf(replica)]).toEqual([true, valuesOf(owner)])
    expect(replica.entries.size).toBeLessThanOrEqual(valuesOf(owner).split(',').length + 512)
  }
  expect(resets).toBeGreaterThan(0)
})
