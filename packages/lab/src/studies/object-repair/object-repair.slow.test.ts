import { virtualNetwork } from 'hearsay/testing'
import { describe, expect, it } from 'vitest'
import { failuresOf, runStudy } from '../run-study.ts'
import { PRIVATE_PREFIX, Region } from './app.ts'
import { MemoryBucket } from './bucket.ts'
import { study } from './study.ts'

describe('object-repair', () => {
  const small = runStudy(study, { size: 'small', data: process.env['HEARSAY_DATA'] })

  it('repairs every kind of fault, which the baseline does not', async () => {
    const run = await small
    expect(failuresOf(run)).toEqual([])
    expect(run.measurements['sketch-wrong-objects']?.value).toBeGreaterThan(0)
    expect(run.measurements['sketch-older-overwrites']?.value).toBeGreaterThan(0)
  })

  it('takes longer if more bytes must fit in the budget', async () => {
    const slow = await runStudy(study, { size: 'small', parameters: { objectBytes: 100_000 } })
    expect(failuresOf(slow)).toEqual([])
    const seconds = (await small).measurements['convergence-s']?.value ?? 0
    expect(slow.measurements['convergence-s']?.value).toBeGreaterThan(2 * seconds)
  })

  it('refuses so many faults that a region would distrust its bucket', async () => {
    const run = runStudy(study, { size: 'small', parameters: { objects: 1, changes: 12 } })
    await expect(run).rejects.toMatchObject({ code: 'ERR_BAD_OPTION' })
  })

  it.each(['source', 'copy'])(
    'notices metadata that changes in the second in which the %s was written',
    async (side) => {
      const net = virtualNetwork()
      const nodes = await net.createCluster(2)
      const options = { clock: net, secret: new Uint8Array(16), bytesPerSecond: Infinity }
      const buckets = nodes.map(() => new MemoryBucket(() => 1000))
      const regions = nodes.map((node, i) => new Region(node, { ...options, bucket: buckets[i] as MemoryBucket }))
      const repair = async (): Promise<void> => {
        for (const region of regions) await region.scan()
        for (const [i, region] of regions.entries()) {
          const peer = nodes[1 - i]?.name as string
          for (const action of await region.plan(peer)) await region.apply(peer, action)
        }
      }
      buckets[0]?.put('key', Buffer.from('body'), { color: 'red' })
      await net.settle(repair())
      buckets[side === 'source' ? 0 : 1]?.put('key', Buffer.from('body'), { color: 'blue' })
      await net.settle(repair())
      expect(buckets.map(({ objects }) => objects.get('key')?.metadata['color'])).toEqual(['blue', 'blue'])
    },
  )

  it('converges, and loses no write, if skewed regions write, delete and repair in any order', async () => {
    const net = virtualNetwork()
    const nodes = await net.createCluster(3)
    const options = { clock: { now: 0, sleep: async () => {} }, secret: new Uint8Array(16), bytesPerSecond: Infinity }
    const buckets = nodes.map((_, i) => new MemoryBucket(() => net.now + 1e6 * i))
    const regions = nodes.map((node, i) => new Region(node, { ...options, bucket: buckets[i] as MemoryBucket }))
    const pull = async (to: number, from: number): Promise<void> => {
      const region = regions[to] as Region
      const peer = nodes[from]?.name as string
      await region.scan({ isAllowed: () => true })
      for (const action of await region.plan(peer)) await region.apply(peer, action).catch(() => {})
    }
    /** The writes that no client has replaced or deleted. */
    const current = new Set<string>()
    let state = 1
    const next = (bound: number): number => (state = (state * 48_271) % 0x7fffffff) % bound
    for (let step = 0; step < 400; step++) {
      const i = next(3)
      const key = `key-${next(6)}`
      const choice = next(6)
      const bucket = buckets[i] as MemoryBucket
      if (choice < 3) current.delete(String(bucket.objects.get(key)?.body))
      if (choice === 0) bucket.objects.delete(key)
      else if (choice < 3) bucket.put(key, Buffer.from(String(step)))
      else await net.settle(pull(i, (i + 1 + next(2)) % 3))
      if (choice === 1 || choice === 2) current.add(String(step))
    }
    for (let round = 0; round < 15; round++) await net.settle(pull(round % 3, (round + 1) % 3))
    const visible = buckets.map(({ objects }) => {
      const replicated = [...objects].filter(([key]) => !key.startsWith(PRIVATE_PREFIX))
      return Object.fromEntries(replicated.map(([key, { body }]) => [key, String(body)]))
    })
    expect(visible).toEqual([visible[0], visible[0], visible[0]])
    expect(current.size).toBeGreaterThan(6)
    expect(Object.values(visible[0] ?? {})).toEqual(expect.arrayContaining([...current]))
  })
})
