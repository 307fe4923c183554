import { expect, it } from 'vitest'
import { store } from '../../plugins.ts'
import { virtualNetwork } from '../../testing/index.ts'

it('finds a restarted seed while probes wait for a frozen member', async () => {
  for (let seed = 1; seed <= 20; seed++) {
    const net = virtualNetwork({ seed, plugins: [store()] })
    const first = await net.createNode({ name: 'seed', join: 'seed' })
    const flags = await first.store('flags')
    for (let i = 0; i < 2; i++) {
      await net.advance((37 * seed) % 900)
      await (await net.createNode({ join: 'seed' })).store('flags')
    }
    await net.advance(5000)
    const frozen = await net.createNode({ join: 'seed' })
    await net.settle(flags.set('k', 'v'))
    await net.advance(3000 + 131 * seed)
    net.pause(frozen)
    net.crash(first)
    const reopened = await (await net.restart(first)).store('flags')
    await net.settle(reopened.ready())
    expect(reopened.get('k')?.text).toBe('v')
  }
})

it.each([
  ['label', { label: 'other' }],
  ['key', { key: btoa('0123456789abcdef') }],
])('keeps looking for a seed while a node with another %s has its address', async (_, foreign) => {
  for (let seed = 1; seed <= 3; seed++) {
    const net = virtualNetwork({ seed, plugins: [store()] })
    const first = await net.createNode({ name: 'seed', join: 'seed' })
    const flags = await (await net.createNode({ join: 'seed' })).store('flags')
    await net.settle(flags.ready().then(() => flags.set('k', 'v')))
    await net.settle(first.leave())
    const stranger = await net.restart(first, foreign)
    await net.advance(150_000) // until the seed is no longer invited back
    net.crash(stranger)
    const reopened = await (await net.restart(stranger, { label: undefined, key: undefined })).store('flags')
    await net.settle(reopened.ready())
    expect(reopened.get('k')?.text).toBe('v')
  }
})
