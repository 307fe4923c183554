import { expect, it } from 'vitest'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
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
  setFlagsFromString('--expose-gc')
  runInNewContext('gc')()
  expect([node.isClosed, closed.filter((mail) => mail.deref() !== undefined)]).toEqual([false, []])
})
