import { describe, expect, it } from 'vitest'
import type { Protocol } from '../../packages/hearsay/src/core/protocol.ts'
import { RING_PROTOCOL } from '../../packages/hearsay/src/features/ring/protocol/protocol.ts'
import { REPLICATION_PROTOCOL } from '../../packages/hearsay/src/features/sharded-map/protocol/protocol.ts'
import type { Plugin } from '../../packages/hearsay/src/index.ts'
import { shardedMap, singleton } from '../../packages/hearsay/src/plugins.ts'
import { virtualNetwork } from '../../packages/hearsay/src/testing/index.ts'
import { readFixture } from './fixtures.ts'
import type { WireFixture } from './wire-formats.ts'

/** Makes a node announce what a member of 0.6.0 with a map does: its versions of two protocols, and no quorum. */
const oldProtocols: Plugin = {
  name: 'old-protocols',
  setup(context) {
    const messages = readFixture('0.6.0', 'messages.json') as WireFixture[]
    for (const protocol of [RING_PROTOCOL, REPLICATION_PROTOCOL] as unknown as Protocol[]) {
      const version = messages.find(({ format }) => format.startsWith(`${protocol.name}.`))?.version as number
      context.mount({ ...protocol, version }, () => ({ start() {}, onMessage() {}, onTimer() {}, onEvent() {} }))
    }
    return {}
  },
}

describe('members that see a member of 0.6.0', () => {
  it.each([
    { count: 1, dataDir: '/data' },
    { count: 2, dataDir: '/data' },
    { count: 2, dataDir: undefined },
  ])(
    'found no cluster and serve nothing until it has left: $count with dataDir $dataDir',
    async ({ count, dataDir }) => {
      const net = virtualNetwork()
      const old = await net.createNode({ name: 'old', plugins: [oldProtocols] })
      const nodes = []
      for (let i = 0; i < count; i++)
        nodes.push(await net.createNode({ join: 'old', dataDir, plugins: [shardedMap(), singleton()] }))
      const maps = nodes.map((node) => node.shardedMap('shop'))
      let runs = 0
      for (const node of nodes) node.singleton('job', () => new Promise<void>(() => runs++))

      for (const waitMs of [0, 120_000]) {
        await net.advance(waitMs)
        for (const map of maps)
          await expect(net.settle(map.set('a', 1))).rejects.toMatchObject({ code: 'ERR_EMPTY_RING' })
      }
      for (const node of [old, ...nodes])
        expect(node.findings().map(({ code }) => code)).toContain('ERR_PROTOCOL_MISMATCH')

      // A member of 0.6.0 serves again once it hears no new member, so the new members must still wait.
      net.partition([old], nodes)
      await net.advance(120_000)
      for (const map of maps)
        await expect(net.settle(map.set('a', 1))).rejects.toMatchObject({ code: 'ERR_EMPTY_RING' })
      for (const node of nodes) expect(node.quorum.status()).toEqual({ hasQuorum: false, voters: [] })
      expect(runs).toBe(0)
      net.heal()
      await net.advance(60_000)

      await net.settle(old.leave())
      const upgraded = await net.restart(old, { dataDir, plugins: [shardedMap()] })
      await net.settle(Promise.all([upgraded.shardedMap('shop'), ...maps].map((map) => map.ready())))
      await net.until(() => runs === 1)
    },
  )
})
