import { afterEach, describe, expect, it, vi } from 'vitest'
import { type Member, start } from '../../../../../test/features/sharded-map/cluster.ts'
import { Ownership } from '../ring/protocol/ownership.ts'
import type { RingStatus } from '../ring/protocol/protocol.ts'
import type { Holder } from './holder.ts'
import type { Replication } from './protocol/replication.ts'

/** Starts two members, and lets the first receive the second one's last status again, with some changes. */
async function forgeStatus(change: (status: RingStatus) => Partial<RingStatus>): Promise<Member & { holder: Holder }> {
  const onStatus = vi.spyOn(Ownership.prototype, 'onStatus')
  const [member] = (await start(2)).members
  const holder = Reflect.get(member.map, 'holder') as Holder
  const { ownership, run } = holder.context
  const last = onStatus.mock.contexts.lastIndexOf(ownership)
  const [from, status] = onStatus.mock.calls[last] as Parameters<Ownership['onStatus']>
  run(() => ownership.onStatus(from, { ...status, ...change(status) }))
  return { ...member, holder }
}

afterEach(() => void vi.restoreAllMocks())

describe('the holder of a sharded map', () => {
  it('follows a change of the owners that leaves the digest of the view as it is', async () => {
    const { holder } = await forgeStatus(({ version }) => ({ version: version + 2 ** 32, weight: 0 }))
    expect(holder.stats().owners).toBe(1)
    expect((holder.shards as Replication).change.phase).toBe('proposing')
  })

  it('ignores a status with an impossible weight, and counts it', async () => {
    const { holder, node } = await forgeStatus(({ version }) => ({ version: version + 1, weight: -1 }))
    expect(holder.stats().owners).toBe(2)
    expect(node.stats().dropped).toMatchObject({ ERR_OUT_OF_RANGE: 1 })
  })
})
