import { describe, expect, it } from 'vitest'
import { PnCounter } from '../index.ts'
import type { AnyPlugin, PluginContext } from '../node/plugin.ts'
import { cache } from '../features/cache/index.ts'
import { crdt } from '../features/crdt/index.ts'
import { partition } from '../features/partition/index.ts'
import { rendezvous } from '../replication/rendezvous/index.ts'
import { ring, ringRegistry } from '../features/ring/index.ts'
import { singleton } from '../features/singleton/index.ts'
import { store } from '../features/store/index.ts'
import { dataNetwork } from '../../../../test/support/data-node.ts'

/** Returns a plugin whose protocols have a version that no other member speaks. */
function ofOtherVersion<P extends AnyPlugin>(plugin: P): P {
  const setup = (context: PluginContext): unknown => {
    const mount: PluginContext['mount'] = (protocol, ...rest) => context.mount({ ...protocol, version: 200 }, ...rest)
    return plugin.setup(Object.create(context, { mount: { value: mount } }) as never)
  }
  return { ...plugin, setup, replacesDefault: true }
}

describe('beside a live member of another version', () => {
  it.each([
    ['a store', store()],
    ['a store', rendezvous()],
    ['a CRDT', crdt()],
    ['a CRDT', rendezvous()],
  ])('%s that cannot sync with it is not ready until it has left', async (kind, plugin) => {
    const net = dataNetwork()
    const other = await net.createNode({ name: 'other', plugins: [ofOtherVersion(plugin)] })
    const node = await net.createNode({ name: 'a', join: 'other' })
    const replica = kind === 'a store' ? await net.settle(node.store('flags')) : node.crdt('visits', PnCounter)
    await expect(net.settle(replica.ready({ timeoutMs: 5000 }))).rejects.toThrow(/another version.*: other/)
    await net.settle(other.leave())
    await net.settle(replica.ready())
  })

  it('a node gives up its keys and its singleton, and takes them back when that member has left', async () => {
    const net = dataNetwork()
    const node = await net.createNode({ name: 'a', plugins: [ring(), singleton()] })
    const keys = node.ring('keys', { handle: () => 'served' })
    let isRunning = false
    node.singleton('job', ({ signal }) => {
      isRunning = true
      return new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve(void (isRunning = false))))
    })
    await net.until(() => isRunning)
    const other = await net.createNode({ name: 'other', join: 'a', plugins: [ring(), ofOtherVersion(ringRegistry)] })
    await net.advance(1000)
    expect([isRunning, keys.owns('k')]).toEqual([false, false])
    await expect(net.settle(keys.request('k', ''))).rejects.toThrow(/another version.*: other/)
    await expect(net.settle(keys.ready())).rejects.toThrow(/another version.*: other/)
    await net.settle(other.leave())
    await net.until(() => isRunning)
    expect(await net.settle(keys.request('k', ''))).toBe('served')
  })

  it('a cache reloads its entries after maxStaleMs, because it misses that member’s invalidations', async () => {
    const net = dataNetwork()
    const node = await net.createNode({ name: 'a', plugins: [cache()] })
    const users = node.cache('users', { maxStaleMs: 5000, coalesce: 'cluster' })
    await net.createNode({ name: 'other', join: 'a', plugins: [ofOtherVersion(ringRegistry), ofOtherVersion(cache())] })
    await net.advance(10_000)
    expect(await net.settle(users.wrap('k', () => 'old'))).toBe('old')
    await net.advance(6000)
    expect(await net.settle(users.wrap('k', () => 'new'))).toBe('new')
  })

  it('new nodes form no second majority until that member has left', async () => {
    const net = dataNetwork()
    const other = await net.createNode({ name: 'other', plugins: [ofOtherVersion(partition({ expected: 1 }))] })
    const node = await net.createNode({ name: 'a', join: 'other', partition: { expected: 1 } })
    await net.advance(30_000)
    expect(node.partition?.view.quorumStatus).toBe('forming')
    await net.settle(other.leave())
    await net.until(() => node.partition?.view.quorumStatus === 'majority')
  })
})
