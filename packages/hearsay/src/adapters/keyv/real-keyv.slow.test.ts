import keyvTestSuite, { keyvIteratorTests } from '@keyv/test-suite'
import { createCache } from 'cache-manager'
import { Keyv } from 'keyv'
import * as vitest from 'vitest'
import { createNode } from '../../index.ts'
import { shardedMap } from '../../plugins.ts'
import { KeyvStore } from './index.ts'

const { afterAll, describe, expect, it } = vitest

const a = await createNode({ bind: '127.0.0.1:0', plugins: [shardedMap()] })
const b = await createNode({ bind: '127.0.0.1:0', join: a.address, plugins: [shardedMap()] })
const onA = a.shardedMap('keyv')
const onB = b.shardedMap('keyv')
await Promise.all([onA.ready(), onB.ready()])
afterAll(() => Promise.all([a.close(), b.close()]))

/** Writes through one node, and reads through the other. */
const split = new Proxy(onA, {
  get(_, name) {
    const map = name === 'peek' || name === 'keys' ? onB : onA
    const member: unknown = Reflect.get(map, name)
    return typeof member === 'function' ? member.bind(map) : member
  },
})

describe.each([
  ['one node', onA],
  ['two nodes', split],
])("Keyv's test suite on %s", (_, map) => {
  // the suite's types are those of an older Vitest
  keyvTestSuite(vitest as never, Keyv, () => new KeyvStore(map))
  keyvIteratorTests(vitest as never, Keyv, () => new KeyvStore(map))
})

it('clears only its own namespace, also without key prefixes', async () => {
  const [outer, inner] = ['a', 'a::b'].map(
    (namespace) => new Keyv(new KeyvStore(onA), { namespace, useKeyPrefix: false }),
  ) as [Keyv, Keyv]
  await Promise.all([outer.set('k', 1), inner.set('k', 2)])
  await outer.clear()
  expect([await outer.get('k'), await inner.get('k')]).toEqual([undefined, 2])
})

it('reports a read that fails', async () => {
  const errors: unknown[] = []
  const map = a.shardedMap('closed')
  const keyv = new Keyv(new KeyvStore(map)).on('error', (error) => errors.push(error))
  await map.close()
  expect(await keyv.get('k')).toBeUndefined()
  expect(errors).toMatchObject([{ code: 'ERR_CLOSED' }])
})

it('serves cache-manager', async () => {
  const [first, second] = [onA, onB].map((map) => createCache({ stores: [new Keyv(new KeyvStore(map))] }))
  expect([await first?.wrap('k', () => 1, 60_000), await second?.wrap('k', () => 2)]).toEqual([1, 1])
})
