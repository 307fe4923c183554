import { build } from 'esbuild'
import { describe, expect, it } from 'vitest'
import { inProject } from '../../../../test/support/project.ts'
import type { AnyPlugin } from '../node/plugin.ts'
import { virtualNetwork } from '../testing/index.ts'
import { crdt, crossValidation, payloads, ring, singleton, store } from '../plugins.ts'

/** Returns the protocols that send a message while members join, idle, crash and leave. */
async function activeProtocols(plugins: readonly AnyPlugin[]): Promise<string[]> {
  const net = virtualNetwork()
  // With broadcasts, every node has a topic open from its start.
  const first = await net.createNode({ name: 'first', plugins, broadcasts: false })
  const join = () => net.createNode({ join: 'first', plugins, broadcasts: false })
  const crashing = await join()
  const leaving = await join()
  const staying = await join()
  await net.advance(60_000)
  net.crash(crashing)
  await net.settle(leaving.leave())
  await net.advance(120_000)
  const types = [first, leaving, staying].flatMap((node) =>
    Object.values(node.stats().messagesSent).flatMap((counts) => Object.keys(counts as object)),
  )
  return [...new Set(types.map((type) => type.replace(/_.*/, '')))].sort()
}

describe('a feature that is never opened', () => {
  it.each([store, crdt, payloads, ring, singleton, crossValidation].map((plugin) => plugin()))(
    'sends nothing, and neither do the default plugins: $name',
    // tunnels belong to the transport, which looks for a route to the crashed member
    async (plugin) => expect(await activeProtocols([plugin])).toEqual(['serf', 'swim', 'tunnel']),
  )
})

describe('a node without an optional plugin', () => {
  it.each([
    ['store', 'store'],
    ['crdt', 'crdt'],
    ['share', 'payloads'],
  ])('says which plugin %s() needs', async (method, plugin) => {
    const call = Reflect.get(await virtualNetwork().createNode(), method) as () => unknown
    expect(() => call()).toThrow(`add ${plugin}() from hearsay/plugins`)
  })

  it('does not keep the other members from syncing through it', async () => {
    const net = virtualNetwork()
    await net.createNode({ name: 'seed' })
    const start = () => net.createNode({ join: 'seed', plugins: [store()] })
    await (await net.settle((await start()).store('config'))).set('color', 'blue')
    await net.advance(5000)
    const copy = await net.settle((await start()).store('config'))
    await net.settle(copy.ready())
    expect(copy.get('color')?.text).toBe('blue')
  })

  it('does not bundle it', async () => {
    const { metafile } = await build({
      stdin: { contents: "export { createNode } from './index.ts'", resolveDir: inProject('packages/hearsay/src') },
      bundle: true,
      platform: 'node',
      format: 'esm',
      write: false,
      metafile: true,
      external: ['lmdb', 'multicast-dns', 'pg'],
    })
    const bundled = Object.values(metafile.outputs).flatMap(({ inputs }) =>
      Object.keys(inputs).filter((file) => inputs[file]?.bytesInOutput),
    )
    expect(bundled.filter((file) => file.includes('features/topics/'))).not.toEqual([])
    const heavy = bundled.filter((file) =>
      /features\/(?:store|crdt|payloads)\/|replication\/overlay\/|re2js/.test(file),
    )
    // the host's storage builds on these
    expect(heavy.map((file) => file.replace(/.*\//, '')).sort()).toEqual([
      'record-heap.ts',
      'sorted-keys.ts',
      'storage.ts',
    ])
  })
})
