import { expect, it } from 'vitest'
import { parseAddress } from 'hearsay-common'
import type { Plugin } from '../plugin.ts'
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

// regression: discovery-program-runs-twice-a-second
it.for([
  ['exec:find', ['a', 'b'], 8],
  ['exec:find', ['b'], 8],
  ['b:7946', ['b'], 28],
] as const)('looks up %s, which lists %s, at most %i times a minute while b is away', async ([text, names, max]) => {
  const net = virtualNetwork()
  let lookups = 0
  const find = async () => (lookups++, names.map((name) => parseAddress(name, 7946)))
  const discovery: Plugin = { name: 'find', setup: ({ membership }) => (membership.addSeeds({ text, find }), {}) }
  const other = await net.createNode({ name: 'b' })
  await net.settle((await net.createNode({ name: 'a', plugins: [discovery] })).ready())
  await net.advance(60_000)
  await net.settle(other.leave())
  for (const awayMs of [30_000, 600_000]) {
    await net.advance(awayMs)
    lookups = 0
    await net.advance(60_000)
    expect(lookups).toSatisfy((count: number) => count > 1 && count <= max)
  }
})

// regression: joined-node-says-it-starts-a-cluster
it('does not say that it starts a cluster after it has joined one without its seeds', async () => {
  const net = virtualNetwork()
  const running = await net.createNode()
  const node = await net.createNode({ name: 'b', join: ['gone', 'b'] })
  const warnings: string[] = []
  node.on('warning', ({ code }) => warnings.push(code))
  await net.settle(node.join(running.address)) // as the search of a seed's other ports does
  await net.advance(30_000)
  expect(warnings).not.toContain('ERR_NO_SEED')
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
