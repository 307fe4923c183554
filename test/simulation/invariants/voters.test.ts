import { afterEach, describe, expect, it, vi } from 'vitest'
import { Lease } from '../../../packages/hearsay/src/features/quorum/protocol/lease.ts'
import { CounterRing } from '../../support/counter-ring.ts'

/** Starts four members with leases, lets one give its lease and its vote up, and splits them into halves. */
async function run(checkInvariants: boolean): Promise<void> {
  const cluster = new CounterRing({ checkInvariants })
  const { net } = cluster
  const start = (name: string) => cluster.start(name, {}, name === 'a' ? {} : { partition: { expected: 3 } })
  const members = [await start('a'), await start('b'), await start('c'), await start('d')] as const
  const nodes = members.map(({ node }) => node)
  await net.settle(Promise.all(members.map(({ ring }) => ring.ready())))
  await net.advance(15_000)
  await net.settle(members[0].ring.close())
  await net.advance(1000)
  net.partition(nodes.slice(0, 2), nodes.slice(2))
  await net.advance(15_000)
  const statuses = nodes.map(({ partition }) => partition?.view.quorumStatus)
  expect(statuses).toEqual([undefined, 'minority', 'majority', 'majority'])
}

function violation(rule: string): object {
  return { code: 'ERR_INVARIANT', message: expect.stringContaining(rule) }
}

afterEach(() => void vi.restoreAllMocks())

describe('the invariants of the voters', () => {
  it('hold without a bug', () => run(true))

  it('find a lease that outlives its release, if the expensive ones are on', async () => {
    vi.spyOn(Lease.prototype, 'release').mockReturnValue()
    await run(false)
    await expect(run(true)).rejects.toMatchObject(violation('a lease is wanted, and has a timer'))
  })
})
