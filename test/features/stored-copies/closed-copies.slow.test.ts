import { Rng } from 'hearsay-common'
import { mailbox } from 'hearsay-extras'
import { describe, expect, it } from 'vitest'
import { type ReplicatedStore, Stock } from '../../../packages/hearsay/src/index.ts'
import { virtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'
import { DATA_PLUGINS, type DataNode } from '../../support/data-node.ts'
import { sample } from '../../support/size.ts'
import { KINDS, Site, type Words } from './site.ts'

const adding = (word: string) => (words: Words) => words.add(word)
/** Words that fill several pages. */
const MANY = Array.from({ length: 3000 }, (_, i) => `${String(i).padStart(4, '0')}${'x'.repeat(200)}`)

async function addMany(words: Words): Promise<void> {
  for (let at = 0; at < MANY.length; at += 500) await Promise.all(MANY.slice(at, at + 500).map(words.add))
}

/** Lets each node write its own name while it is cut off from the others. */
async function writeApart(site: Site, kind: keyof typeof KINDS, ...nodes: [DataNode, DataNode]): Promise<void> {
  const { net } = site
  const heal = net.partition([nodes[0]], [nodes[1]])
  for (const node of nodes) {
    const words = await net.settle(KINDS[kind](node, 'page'))
    await net.settle(words.add(node.name))
    await net.settle(words.close({ timeoutMs: 100 }))
  }
  heal()
  await net.advance(60_000)
}

describe.for(['store', 'crdt', 'yjs'] as const)('a closed %s', (kind) => {
  it.for([false, true])('is found after its member has restarted (strict: %s)', async (isStrict) => {
    const site = new Site(KINDS[kind], { isStrict })
    const [a, b] = await site.start('a', 'b')
    await site.visit(a, adding('one'))
    await site.net.restart(a)
    await site.net.advance(5000)
    expect(await site.visit(b)).toEqual(['one'])
  })

  it('is served by a member without the plugin, also to a member without a data directory', async () => {
    const site = new Site(KINDS[kind])
    const [a] = await site.start('a')
    await site.visit(a, adding('one'))
    await site.net.settle(a.close())
    const net = virtualNetwork({ seed: 1 })
    const plain = await net.createNode({ name: 'a', dataDir: '/data', disk: site.disk('a').clone() })
    await net.settle(plain.ready())
    const reader = await net.createNode({ name: 'b', join: 'a', plugins: DATA_PLUGINS })
    const words = await net.settle(KINDS[kind](reader, 'page'))
    await net.settle(words.ready())
    expect([words.read(), 'store' in plain]).toEqual([['one'], false])
  })

  it('is merged with the different copies of other members', async () => {
    const site = new Site(KINDS[kind])
    const [a, b, c] = await site.start('a', 'b', 'c')
    await writeApart(site, kind, a, b)
    expect(await site.visit(c)).toEqual(['a', 'b'])
    expect(await site.visit(a)).toEqual(['a', 'b'])
  })

  it('reaches an empty replica that became ready while its member was down, and the next one', async () => {
    const site = new Site(KINDS[kind])
    const [a, b, c] = await site.start('a', 'b', 'c')
    await site.visit(a, adding('one'))
    await site.net.settle(a.leave())
    const early = await site.open(c)
    expect(early.read()).toEqual([])
    const returned = await site.net.restart(a)
    await site.net.settle(returned.ready())
    await site.net.advance(1000)
    expect(early.read()).toEqual(['one'])
    expect(await site.visit(b)).toEqual(['one'])
  })

  it('carries a deletion to an older copy and to a newcomer', async () => {
    const site = new Site(KINDS[kind])
    const [a, b, c] = await site.start('a', 'b', 'c')
    await site.visit(a, (words) => Promise.all(['one', 'two'].map(words.add)))
    await site.visit(b, (words) => words.delete('one'))
    expect([await site.visit(c), await site.visit(a)]).toEqual([['two'], ['two']])
  })

  it('is found in a directory that workers share, whichever of them has it open', async () => {
    const site = new Site(KINDS[kind])
    const [a1, a2, a3, b] = await site.start('a1', 'a2', 'a3', 'b')
    await writeApart(site, kind, a1, b)
    const held = await site.open(a2)
    await site.net.settle(held.add('two'))
    expect(await site.visit(a3, adding('three'))).toEqual(['a1', 'b', 'two'])
    expect(await site.visit(b)).toEqual(['a1', 'b', 'three', 'two'])
    await site.net.settle(held.add('four'))
    await site.net.settle(held.close())
    expect(await site.visit(b)).toContain('four')
    expect(await site.isLocked('a')).toBe(false)
  })

  it('is found by a replica that stays in memory', async () => {
    const site = new Site(KINDS[kind])
    const [a, b] = await site.start('a', 'b')
    await site.visit(a, adding('one'))
    expect((await site.open(b, 'page', false)).read()).toEqual(['one'])
    expect(site.copies('b')).toEqual([])
  })

  it('is not created by the search for a new name, which takes a few round trips', async () => {
    const site = new Site(KINDS[kind])
    const [a] = await site.start('a', 'b', 'c')
    const words = await site.net.settle(KINDS[kind](a, 'new'))
    await site.net.settle(words.ready({ timeoutMs: 100 }))
    expect([words.read(), site.copies('b')]).toEqual([[], []])
  })

  it('is waited for while its member is paused', async () => {
    const site = new Site(KINDS[kind])
    const [a, b] = await site.start('a', 'b')
    await site.visit(a, adding('one'))
    site.net.pause(a)
    const opening = KINDS[kind](b, 'page').then((words) => words.ready().then(words.read))
    await site.net.advance(3500)
    site.net.resume(a)
    expect(await site.net.settle(opening)).toEqual(['one'])
  })

  it('is not waited for if its member is unreachable and another has the name open', async () => {
    const site = new Site(KINDS[kind])
    const [a, b, c] = await site.start('a', 'b', 'c')
    await site.visit(a, adding('one'))
    await site.open(c)
    site.net.holdMessages(a)
    const words = await site.net.settle(KINDS[kind](b, 'page'))
    await site.net.settle(words.ready({ timeoutMs: 3500 }))
    expect([words.read(), b.member('a')?.status]).toEqual([['one'], expect.stringMatching(/alive|suspect/)])
  })

  it('is reported if it is corrupt, and fails ready() only if nothing else has data', async () => {
    const site = new Site(KINDS[kind])
    const [a, b, c] = await site.start('a', 'b', 'c')
    await site.visit(a, adding('one'))
    await site.damage('a', () => true)
    const words = await site.net.settle(KINDS[kind](b, 'page'))
    const error = { code: 'ERR_UNAVAILABLE', message: expect.stringContaining('"page" on a') }
    await expect(site.net.settle(words.ready())).rejects.toMatchObject(error)
    await site.damage('a', () => true) // flips the bits back
    await site.net.settle(words.ready())
    expect(words.read()).toEqual(['one'])
    await site.net.settle(words.close())
    await site.damage('a', () => true)
    site.warnings.length = 0
    expect(await site.visit(c)).toEqual(['one'])
    expect(site.warnings).toContainEqual(expect.stringMatching(/^ERR_FILE: cannot use the copy of .* on a/))
    expect(await site.isLocked('a')).toBe(false)
  })

  it('is not accepted in strict mode until its member has signed it', async () => {
    const plain = new Site(KINDS[kind])
    const [before] = await plain.start('a')
    await plain.visit(before, adding('one'))
    await plain.net.settle(before.close())
    const { net } = plain
    const options = { join: ['a', 'b'], dataDir: '/data', key: new Uint8Array(32) }
    plain.disk('a').remove('/data/cluster')
    const a = await net.createNode({ ...options, name: 'a', disk: plain.disk('a'), strict: net.identity('a') })
    const b = await net.createNode({ ...options, name: 'b', strict: net.identity('b') })
    const words = await net.settle(KINDS[kind](b, 'page'))
    await expect(net.settle(words.ready())).rejects.toMatchObject({ code: 'ERR_UNAVAILABLE' })
    expect(words.read()).toEqual([])
    await net.settle(words.close())
    await plain.visit(a)
    expect(await plain.visit(b)).toEqual(['one'])
  })

  describe('that is being read', () => {
    /** Resolves once `b` has begun to read the copy of `a`. */
    async function beginReading() {
      const site = new Site(KINDS[kind])
      const [a, b] = await site.start('a', 'b')
      await site.visit(a, addMany)
      site.net.addLatency(20)
      const words = await site.net.settle(KINDS[kind](b, 'page'))
      const ready = words.ready().then(words.read)
      ready.catch(() => {})
      for (let ms = 0; ms < 2000 && !(await site.isLocked('a')); ms++) await site.net.advance(1)
      await site.net.advance(5)
      expect(await site.isLocked('a')).toBe(true)
      return { site, a, b, words, ready }
    }

    it.for([false, true])('opens at once on its own member (closes again: %s)', async (closes) => {
      const { site, a, ready } = await beginReading()
      const own = await site.net.settle(KINDS[kind](a, 'page'))
      if (closes) await site.net.settle(own.close({ timeoutMs: 1 }))
      expect(await site.net.settle(ready)).toEqual(MANY)
      expect(site.copies('a')).toHaveLength(1)
    })

    it('is released if the reader closes', async () => {
      const { site, b, words } = await beginReading()
      await site.net.settle(words.close({ timeoutMs: 1 }))
      await site.net.advance(3000)
      expect(await site.isLocked('a')).toBe(false)
      expect(await site.visit(b)).toEqual(MANY)
    })

    it('arrives whole if its member restarts', async () => {
      const { site, a, words } = await beginReading()
      await site.net.restart(a)
      await site.net.advance(5000)
      await site.net.settle(words.ready())
      expect(words.read()).toEqual(MANY)
    })

    it('never passes for complete in part, if its folder is removed', async () => {
      const { site, ready } = await beginReading()
      for (const copy of site.copies('a')) for (const path of [copy, `${copy}/reserve`]) site.disk('a').remove(path)
      expect(await site.net.settle(ready)).toEqual(MANY)
      expect(site.disk('a').mount().files.listSync('/data')).not.toContain(kind === 'store' ? 'stores' : 'crdts')
    })
  })

  it.for(sample([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12], 3))(
    'has all earlier writes under concurrent visits (seed %i)',
    async (seed) => {
      const site = new Site(KINDS[kind], { seed })
      const nodes = await site.start('a1', 'a2', 'b1', 'b2', 'c')
      const { net } = site
      const rng = new Rng(seed)
      const random = (): number => rng.next()
      const written: string[] = []
      const missed: string[] = []
      let visitors = nodes.length
      const visit = async (node: DataNode): Promise<void> => {
        for (let round = 0; round < 12; round++) {
          await net.sleep(random() % (random() % 2 === 0 ? 30 : 600))
          const expected = [...written]
          const words = await KINDS[kind](node, 'page')
          const word = `${node.name}-${round}`
          if (random() % 4 !== 0) {
            await words.ready()
            const found = words.read()
            missed.push(...expected.filter((one) => !found.includes(one)).map((one) => `${word} lacks ${one}`))
          }
          await words.add(word)
          await words.close({ timeoutMs: random() % 2 === 0 ? 1 : 10_000 })
          written.push(word)
        }
        visitors--
      }
      await net.settle(Promise.all(nodes.map(visit)))
      expect([visitors, missed]).toEqual([0, []])
    },
  )
})

describe('a closed store', () => {
  const OPTIONS = { tombstoneMs: 120_000 }

  it.for([
    ['still has the tombstone', 0],
    ['has purged the tombstone', 300_000],
  ] as const)('that %s keeps an older copy from bringing a key back', async ([, openMs]) => {
    for (const order of [
      ['a', 'b', 'c'],
      ['b', 'a', 'c'],
    ] as const) {
      const site = new Site(KINDS.store)
      const { net } = site
      const nodes = await site.start(...order)
      const visit = async (name: string, change?: (store: ReplicatedStore) => Promise<unknown>) => {
        const store = await net.settle((nodes.find((node) => node.name === name) as DataNode).store('page', OPTIONS))
        await net.settle(store.ready())
        const keys = [...store.entries()].map(([key]) => key)
        if (change !== undefined) await net.settle(change(store), 600_000)
        await net.settle(store.close())
        return keys
      }
      await visit('a', (store) => Promise.all([store.set('deleted', 'x'), store.set('kept', 'x')]))
      await visit('b', (store) => store.delete('deleted').then(() => net.sleep(openMs)))
      await net.advance(300_000)
      expect([await visit('c'), await visit('b'), await visit('a')]).toEqual([['kept'], ['kept'], ['kept']])
    }
  })

  it('yields its intact records if one is corrupt', async () => {
    const site = new Site(KINDS.store)
    const [a, b] = await site.start('a', 'b')
    await site.visit(a, (words) => Promise.all(['one', 'two'].map(words.add)))
    await site.damage('a', (key) => key === 'one')
    expect(await site.visit(b)).toEqual(['two'])
    expect(site.warnings).toContainEqual(expect.stringContaining('1 of its records are corrupt'))
  })

  it('sends only the pages that differ', async () => {
    const site = new Site(KINDS.store)
    const [a, b] = await site.start('a', 'b')
    await site.visit(a, (words) =>
      Promise.all('abcdef'.split('').flatMap((first) => MANY.map((word) => words.add(first + word)))),
    )
    const sentFor = async (): Promise<number> => {
      const before = a.stats().bytesSent
      expect(await site.visit(b)).toHaveLength(6 * MANY.length)
      return a.stats().bytesSent - before
    }
    const first = await sentFor()
    expect(await sentFor()).toBeLessThan(first / 10)
  })
})

it('a closed mailbox delivers its messages on another member, and not those that were acknowledged', async () => {
  const net = virtualNetwork({ seed: 1, plugins: [mailbox()] })
  const a = await net.createNode({ name: 'a', dataDir: '/data' })
  const b = await net.createNode({ name: 'b', join: 'a', dataDir: '/data' })
  await net.settle(b.ready())
  const open = async (node: typeof a) => {
    const mail = await net.settle(node.mailbox('chat', { replicas: 1 }))
    await net.settle(mail.ready())
    return mail
  }
  const first = await open(a)
  for (const id of ['1', '2']) await net.settle(first.send('bob', `message ${id}`, { id }))
  await net.settle(first.close())
  const second = await open(b)
  expect([second.size, (await net.settle(second.receive('bob').next())).value?.text]).toEqual([2, 'message 1'])
  await net.settle(second.ack('bob', '1'))
  await net.settle(second.close())
  const third = await open(a)
  expect([third.size, third.status('bob', '1')]).toEqual([1, 'acknowledged'])
})

it('the units of a closed Stock are stranded on another member, not sold out', async () => {
  const site = new Site(KINDS.crdt)
  const [a, b] = await site.start('a', 'b')
  const first = a.crdt('tickets', Stock)
  await site.net.settle(first.ready())
  first.value.add(5)
  await site.net.settle(first.close())
  expect(await site.net.settle(b.crdt('tickets', Stock).take(1))).toMatchObject({ granted: false, reason: 'stranded' })
})
