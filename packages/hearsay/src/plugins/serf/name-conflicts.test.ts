import { describe, expect, it } from 'vitest'
import { virtualNetwork } from '../../testing/index.ts'
import type { HearsayNode, NodeWarning } from '../../index.ts'

/** Starts four members, one named "twin", and then joins a second node with that name. */
async function withTwin(options: { serf?: { closeOnNameConflict: boolean } } = {}): Promise<{
  net: ReturnType<typeof virtualNetwork>
  first: HearsayNode
  second: HearsayNode
  others: HearsayNode[]
  lost: NodeWarning[]
}> {
  const net = virtualNetwork({ seed: 4 })
  const others = [await net.createNode({ name: 'a' })]
  for (const name of ['b', 'c']) others.push(await net.createNode({ name, join: 'a' }))
  const first = await net.createNode({ name: 'twin', join: 'a' })
  await net.until(() => others.every((node) => node.members().length === 4))
  const second = await net.createNode({ name: 'twin', join: 'a', ...options })
  const lost: NodeWarning[] = []
  for (const node of [first, second]) node.on('warning', (w) => (w.code === 'ERR_NAME_LOST' ? lost.push(w) : undefined))
  return { net, first, second, others, lost }
}

describe('name conflicts', () => {
  it('close the later node after two minutes, and the first node stays alive', async () => {
    const { net, first, second, others, lost } = await withTwin()
    await net.advance(110_000)
    expect([first.isClosed, second.isClosed]).toEqual([false, false])
    await net.advance(60_000)
    expect([first.isClosed, second.isClosed]).toEqual([false, true])
    expect(lost.map(({ message }) => message)).toEqual([
      expect.stringMatching(
        /^3 of 3 members know twin at another address: this node is closing; give it a unique name$/,
      ),
    ])
    expect(others.map((node) => node.member('twin'))).toEqual(
      others.map(() => expect.objectContaining({ status: 'alive', address: first.address })),
    )
  })

  it('leave the later node running if closeOnNameConflict is false', async () => {
    const { net, second } = await withTwin({ serf: { closeOnNameConflict: false } })
    await net.advance(300_000)
    expect(second.isClosed).toBe(false)
  })

  it('let a restarted node keep the name of its previous instance', async () => {
    const { net, first, second, others } = await withTwin()
    await first.close()
    await net.advance(300_000)
    expect(second.isClosed).toBe(false)
    expect(others.map((node) => node.member('twin')?.address)).toEqual(others.map(() => second.address))
  })
})
