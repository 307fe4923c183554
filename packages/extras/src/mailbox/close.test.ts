import { expect, it } from 'vitest'
import { waitUntilCollected } from '../../../../test/support/heap.ts'
import { virtualNetwork } from '../../../hearsay/src/testing/index.ts'
import { mailbox } from './index.ts'

it('releases a closed mailbox', async () => {
  const net = virtualNetwork()
  const node = await net.createNode({ plugins: [mailbox()] })
  const use = async (name: string): Promise<WeakRef<object>> => {
    const mail = await node.mailbox(name, { replicas: 1 })
    await mail.send('bob', 'hello')
    await mail.close()
    return new WeakRef(mail)
  }
  const closed = await net.settle(Promise.all(['a', 'b', 'c', 'd'].map(use)))
  await net.advance(60_000)
  await waitUntilCollected(closed)
  expect(node.isClosed).toBe(false)
})
