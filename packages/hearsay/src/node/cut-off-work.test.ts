import { describe, expect, it } from 'vitest'
import { singleton } from '../features/singleton/index.ts'
import { virtualNetwork } from '../testing/index.ts'

const never = (): Promise<never> => new Promise(() => {})

describe('leave() reports work that it has cut off', () => {
  it('a singleton that ignores its signal', async () => {
    const net = virtualNetwork({ plugins: [singleton()] })
    const node = await net.createNode({ name: 'a' })
    const job = node.singleton('job', never, { handoffTimeoutMs: 1000 })
    await net.until(() => job.isRunning)
    ;(await net.createNode({ join: 'a' })).singleton('job', never)
    await net.advance(5000)
    expect((await net.settle(node.leave())).unconfirmed).toMatchObject([{ name: 'job' }])
  })

  it.for([
    [7000, []],
    [60_000, [{ kind: 'request', name: 'work' }]],
  ] as const)('a handler of %i ms whose caller has given up, unless it ends in time', async ([ms, expected]) => {
    const net = virtualNetwork()
    const [node, peer] = [await net.createNode({ name: 'a' }), await net.createNode({ join: 'a' })]
    await net.advance(5000)
    let hasEnded = false
    node.handle('work', () => net.sleep(ms).then(() => ((hasEnded = true), '')))
    peer.request('a', 'work', '', { timeoutMs: 100 }).catch(() => {})
    await net.advance(500)
    expect((await net.settle(node.leave())).unconfirmed).toMatchObject(expected)
    expect(hasEnded).toBe(expected.length === 0)
  })
})
