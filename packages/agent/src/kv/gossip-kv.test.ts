import fc from 'fast-check'
import { createNode, type ReplicatedStore } from 'hearsay'
import { store as storePlugin } from 'hearsay/plugins'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { ChangeIndex } from './change-index.ts'
import type { KvEntry } from './entry.ts'
import { FolderCache } from './folder-cache.ts'
import { GossipKv } from './gossip-kv.ts'

async function open(mayWrite = (): boolean => true): Promise<{ kv: GossipKv; store: ReplicatedStore }> {
  const node = await createNode({ bind: '127.0.0.1:0', plugins: [storePlugin()] })
  onTestFinished(() => node.close())
  const store = await node.store('kv')
  const kv = new GossipKv(() => Promise.resolve(store), mayWrite)
  for (let i = 100; i < 200; i++) await kv.put(`app/${i}`, Buffer.from('old'), 0n)
  return { kv, store }
}

describe('GossipKv', () => {
  it('reads only the changed key for a listing, and nothing for its further watchers', async () => {
    const { kv, store } = await open()
    await kv.read({ prefix: 'app/' })
    await kv.put('app/150', Buffer.from('new'), 0n)
    await store.delete('app/100') // as a peer would
    await new Promise(setImmediate)
    const [get, entries] = [vi.spyOn(store, 'get'), vi.spyOn(store, 'entries')]
    const first = await kv.read({ prefix: 'app/' })
    expect([first.entries.length, String(first.entries[49]?.value)]).toEqual([99, 'new'])
    expect((await kv.read({ prefix: 'app/' })).entries).toBe(first.entries)
    expect([get.mock.calls.flat(), entries.mock.calls]).toEqual([['app/150', 'app/100'], []])
  })

  it('gives a listed key the index of its own read, after its change is forgotten', async () => {
    const { kv, store } = await open()
    await kv.read({ prefix: 'app/' })
    await store.batch(Array.from({ length: 17_000 }, (_, i) => ({ key: `other/${i}`, value: '' })))
    await new Promise(setImmediate)
    const { entries, index } = await kv.read({ key: 'app/100' })
    expect(entries[0]?.modifyIndex).toBe(index)
  })

  it('keeps no listing while the store cannot write', async () => {
    const { kv, store } = await open(() => false)
    const entries = vi.spyOn(store, 'entries')
    for (let i = 0; i < 2; i++) await kv.read({ prefix: 'app/' })
    expect(entries).toHaveBeenCalledTimes(2)
  })
})

const name = fc.string({ unit: fc.constantFrom('a', 'b', '/'), maxLength: 3 })

describe('FolderCache', () => {
  const step = fc.tuple(fc.constantFrom('put', 'put', 'delete', 'report', 'key', 'prefix'), name)

  it('returns every reported change, and never an older value than before, whatever its limit', () => {
    fc.assert(
      fc.property(fc.array(step, { size: 'large' }), fc.constantFrom(0, 1000, 1e6), (steps, maxBytes) => {
        const stored = new Map<string, KvEntry>()
        const list = (prefix: string): KvEntry[] =>
          [...stored.values()].filter(({ key }) => key.startsWith(prefix)).sort((a, b) => (a.key < b.key ? -1 : 1))
        const cache = new FolderCache({ get: (key) => stored.get(key), list }, maxBytes)
        const unreported = new Set<string>()
        const seen = new Map<string, number>()
        const summary = (entries: readonly KvEntry[]): string[] =>
          entries.flatMap(({ key, value }) => (unreported.has(key) ? [] : `${key}=${String(value)}`))
        for (const [modifyIndex, [verb, key]] of steps.entries()) {
          const value = Buffer.from(String(modifyIndex))
          if (verb === 'put')
            stored.set(key, { key, value, modifyIndex, flags: 0n, lockIndex: 0, session: '', createIndex: 0 })
          if (verb === 'delete') stored.delete(key)
          if (verb === 'put' || verb === 'delete') unreported.add(key)
          if (verb === 'report') for (const changed of unreported) cache.onChange(changed)
          if (verb === 'report') unreported.clear()
          if (verb !== 'key' && verb !== 'prefix') continue
          const entries = cache.read(verb === 'key' ? { key } : { prefix: key })
          expect(summary(entries)).toEqual(summary(list(key).filter((entry) => verb === 'prefix' || entry.key === key)))
          for (const entry of entries) {
            expect(entry.modifyIndex).toBeGreaterThanOrEqual(seen.get(entry.key) ?? 0)
            seen.set(entry.key, entry.modifyIndex)
          }
        }
      }),
      { numRuns: 500 },
    )
  })
})

describe('ChangeIndex', () => {
  it('keeps the index of each prefix that was read up to date', () => {
    fc.assert(
      fc.property(fc.array(fc.tuple(name, name)), (steps) => {
        const changes = new ChangeIndex()
        for (const [i, [key, prefix]] of steps.entries()) {
          changes.record(key, i + 1)
          const last = steps.slice(0, i + 1).findLastIndex(([changed]) => changed.startsWith(prefix))
          expect(changes.indexOf({ prefix })).toBe(last + 1)
        }
      }),
    )
  })
})
