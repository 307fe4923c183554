import { describe, expect, it } from 'vitest'
import { decodeRecord } from '../../../packages/hearsay/src/features/quorum/record-client.ts'
import type { HearsayNode, WitnessRecord } from '../../../packages/hearsay/src/index.ts'
import { shardedMap } from '../../../packages/hearsay/src/plugins.ts'
import { type MemoryDisk, MemoryRecord, virtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'
import { ALL_SESSIONS, failuresOf, type Machine, SESSIONS, Site } from './cases-site.ts'

const KEY = Buffer.alloc(32, 1).toString('base64')
const OTHER_KEY = Buffer.alloc(32, 2).toString('base64')

const votersOf = ({ node }: Machine) => node.quorum.status().voters.map(({ name }) => name)
const findingsOf = ({ node }: { node: Pick<HearsayNode, 'findings'> }) =>
  node.findings().map(({ code, message }) => `${code}: ${message}`)

/** Returns access to a record that counts the writes. */
function spyOn(record: MemoryRecord) {
  const spy = {
    writes: 0,
    read: () => record.read(),
    compareAndSet: (expected: string | undefined, next: string) => {
      spy.writes++
      return record.compareAndSet(expected, next)
    },
  }
  return spy
}

async function openPair(storage: 'memory' | 'disk') {
  const record = new MemoryRecord()
  const site = await Site.open(storage, 2, 1, { witness: record, key: KEY })
  expect(votersOf(site.at(0))).toEqual(['app-0', 'app-1', 'memory'])
  return { record, site, net: site.net }
}

/** Starts a machine of another installation, which reaches production's record and none of its machines. */
async function addStaging(site: Site, options: Site['options'], disk?: MemoryDisk) {
  const production = [...site.listed]
  const before = site.options
  site.options = options
  site.lookUp = (asker) => (production.includes(asker) ? production : [asker])
  const staging = await site.add({ name: 'staging', ...(disk && { disk }) })
  site.net.partition(
    [staging.node],
    production.map(({ node }) => node),
  )
  site.options = before
  return staging
}

async function expectFailover(site: Site) {
  site.net.cutPower(site.at(0).node)
  const startedAt = site.net.now
  expect(await site.read(site.at(1))).toEqual(ALL_SESSIONS)
  await site.net.settle(site.at(1).map.set('after', 1))
  expect(site.net.now - startedAt).toBeLessThan(10_000)
}

describe('staging with the record of production', () => {
  it('serves without it if it has its own key, and says so', async () => {
    const { record, site, net } = await openPair('memory')
    const witness = spyOn(record)
    const staging = await addStaging(site, { witness, key: OTHER_KEY })
    await net.settle(staging.map.set('a', 1))
    await net.advance(300_000)
    expect(findingsOf(staging)).toContainEqual(expect.stringMatching(/^ERR_NO_WITNESS.*another cluster uses it/))
    expect([witness.writes, findingsOf(site.at(0))]).toEqual([0, []])
    await expectFailover(site)
  })

  it('waits if it also has the key and the join name of production', async () => {
    const { record, site, net } = await openPair('memory')
    const witness = spyOn(record)
    const staging = await addStaging(site, { witness, key: KEY })
    await net.advance(300_000)
    expect(findingsOf(staging)).toContainEqual(expect.stringMatching(/^ERR_NO_QUORUM.*app-0.*app-1/))
    expect([witness.writes, findingsOf(site.at(0))]).toEqual([0, []])
    await expectFailover(site)
  })

  it('does not vote with a copy of a disk of production', async () => {
    const { record, site, net } = await openPair('disk')
    const witness = spyOn(record)
    const staging = await addStaging(site, { witness, key: KEY }, net.disk(site.at(0).node).clone())
    await net.advance(300_000)
    expect(record.requests).toBeGreaterThan(50)
    expect([witness.writes, findingsOf(site.at(0))]).toEqual([0, []])
    expect(staging.node.quorum.status().hasQuorum).toBe(false)
    await expectFailover(site)
  })

  it('does not take it during an outage of the database, or while production restarts', async () => {
    const { record, site, net } = await openPair('memory')
    const witness = spyOn(record)
    await addStaging(site, { witness, key: OTHER_KEY })
    record.failure = new Error('down')
    await net.advance(3_700_000)
    record.failure = undefined
    await net.advance(30_000)
    const pair = [site.at(0), site.at(1)]
    for (const { node } of pair) await net.settle(node.leave())
    await net.advance(600_000)
    for (const machine of pair) await site.restart(machine)
    await net.advance(10_000)
    expect([witness.writes, votersOf(site.at(0)).length]).toEqual([0, 3])
  })
})

describe('a cluster that has ended', () => {
  it.each([
    [
      'one after the other',
      async (site: Site) => {
        for (const { node } of site.machines) await site.net.settle(node.leave())
      },
    ],
    ['at once', (site: Site) => site.net.settle(Promise.all(site.machines.map(({ node }) => node.leave())))],
  ])('leaves the record to the next one if its members leave %s', async (_, stop) => {
    const { site, net } = await openPair('memory')
    await stop(site)
    site.listed.clear()
    const next = [await site.add(), await site.add()]
    await net.advance(9000)
    expect(next.map(votersOf)).toEqual(next.map(() => ['app-2', 'app-3', 'memory']))
  })

  it('leaves a cleared record to a new installation with another key', async () => {
    const { record, site, net } = await openPair('memory')
    for (const { node } of site.machines) await net.settle(node.leave())
    site.listed.clear()
    site.options = { witness: record, key: OTHER_KEY }
    const [next] = [await site.add(), await site.add()]
    await net.advance(9000)
    expect([votersOf(next).length, findingsOf(next)]).toEqual([3, []])
  })

  it('does not hold up the same containers after a crash of both', async () => {
    const { site, net } = await openPair('memory')
    for (const { node } of site.machines) net.crash(node)
    for (const machine of site.machines) await site.restart(machine)
    await net.advance(9000)
    expect(votersOf(site.at(0))).toHaveLength(2)
    expect(site.machines.flatMap(findingsOf)).toEqual([])
    await net.advance(65_000)
    expect(votersOf(site.at(0))).toHaveLength(3)
  })

  it('serves from either disk alone after both have lost their power', async () => {
    const { site, net } = await openPair('disk')
    const younger = site.at(1)
    const disk = net.disk(younger.node)
    for (const { node } of site.machines) net.cutPower(node)
    await net.advance(60_000)
    await site.restart(younger, disk)
    expect(await site.read(younger)).toEqual(ALL_SESSIONS)
  })

  it('does not serve from a disk that has missed writes', async () => {
    const { site, net } = await openPair('disk')
    const [older, younger] = [site.at(0), site.at(1)]
    const disk = net.disk(older.node)
    net.cutPower(older.node)
    await net.settle(younger.map.delete('session-0'))
    net.cutPower(younger.node)
    await net.advance(120_000)
    await site.restart(older, disk)
    await net.advance(120_000)
    expect(await site.read(older)).toEqual({ found: 0, errors: SESSIONS.length })
  })

  it('gives the record up to a cluster with another key after an hour', async () => {
    const { record, site, net } = await openPair('memory')
    for (const { node } of site.machines) net.cutPower(node)
    site.listed.clear()
    site.options = { witness: record, key: OTHER_KEY }
    const [next] = [await site.add(), await site.add()]
    await net.advance(3_500_000)
    expect(votersOf(next)).toHaveLength(2)
    await net.advance(130_000)
    expect([votersOf(next).length, findingsOf(next)]).toEqual([3, []])
  })
})

describe('a running cluster', () => {
  it('takes a record again that has been deleted, and fails no call', async () => {
    const { record, site, net } = await openPair('memory')
    const { id } = decodeRecord(record.value, Date.now())
    record.value = undefined
    expect(await failuresOf(net, { calls: 100, everyMs: 500 }, (i) => site.at(i % 2).map.set('n', i))).toEqual([])
    expect(decodeRecord(record.value, Date.now()).id).not.toBe(id)
    await expectFailover(site)
  })

  it('keeps its keys if a database failover takes minutes, and begins as a server dies', async () => {
    const { record, site, net } = await openPair('memory')
    record.failure = new Error('down')
    net.cutPower(site.at(0).node)
    await net.advance(5000)
    await site.add()
    await net.advance(240_000)
    expect(findingsOf(site.at(1))).toContainEqual(expect.stringMatching(/cannot reach app-0.*the record memory/))
    record.failure = undefined
    await net.advance(5000)
    expect(await site.read(site.at(1))).toEqual(ALL_SESSIONS)
  })

  it('goes on without its keys if that record never returns', async () => {
    const { record, site, net } = await openPair('memory')
    record.failure = new Error('down')
    net.cutPower(site.at(0).node)
    await site.add()
    await net.advance(320_000)
    expect([await site.read(site.at(1)), site.at(1).losses]).toEqual([{ found: 0, errors: 0 }, 1])
  })

  it('keeps its record through a change of its key', async () => {
    const { site, net } = await openPair('memory')
    const { keys } = site.at(0).node
    await net.settle(keys.install(OTHER_KEY))
    await net.settle(keys.use(OTHER_KEY))
    await net.settle(keys.remove(KEY))
    await net.advance(45_000)
    expect(site.machines.flatMap(findingsOf)).toEqual([])
    await expectFailover(site)
  })

  it('stores no key of a map, and no secret', async () => {
    const { record } = await openPair('disk')
    const bytes = Buffer.from(record.value?.split(':')[2] ?? '', 'base64')
    expect(record.value).toMatch(/^[!-~]{100,2000}$/)
    expect(bytes.includes('app-1')).toBe(true)
    for (const secret of ['session-1', 'signed in', KEY, Buffer.from(KEY, 'base64').subarray(0, 8)])
      expect(bytes.includes(secret)).toBe(false)
  })

  it('reports the last contact', async () => {
    const { site } = await openPair('memory')
    const records = site.machines.map(({ node }) => node.quorum.status().record)
    expect(Math.min(...records.map((record) => record?.lastContactMs ?? Infinity))).toBeLessThanOrEqual(10_000)
    expect(records[0]).toMatchObject({ name: 'memory', problem: undefined })
  })
})

describe('a record that does not work', () => {
  const working = () => ({ read: async () => undefined, compareAndSet: async () => true })
  it.each([
    ['rejects', { read: () => Promise.reject(new Error('wrong password')) }, /wrong password/],
    ['throws', { read: () => JSON.parse('{') }, /JSON/],
    ['hangs', { read: () => new Promise(() => {}) }, /has not answered within 3000 ms/],
    ['may only be read', { compareAndSet: () => Promise.reject(new Error('no permission')) }, /no permission/],
    ['reads null', { read: async () => null }, /a string, or to undefined/],
    ['returns a result object', { compareAndSet: async () => ({ affectedRows: 0 }) }, /true or false/],
    ['refuses every write', { compareAndSet: async () => false }, /keeps refusing/],
    ['has another value', { read: async () => 'hello' }, /not from this version/],
    ['has cut the value short', { read: async () => 'hearsay-1:12:AAAA' }, /cut short/],
  ])('and %s causes one warning, and does not stop the node', async (_, methods, message) => {
    const net = virtualNetwork({ plugins: [shardedMap()] })
    const node = await net.createNode({ witness: { ...working(), ...methods } as WitnessRecord })
    const warnings: string[] = []
    node.on('warning', (warning) => warning.code === 'ERR_NO_WITNESS' && warnings.push(warning.message))
    await net.settle(node.shardedMap('sessions').set('a', 1))
    await net.advance(600_000)
    expect(warnings).toEqual([expect.stringMatching(message)])
    expect(findingsOf({ node })).toContainEqual(expect.stringMatching(message))
  })

  it('is not reported because the process has paused during a request', async () => {
    const net = virtualNetwork({ plugins: [shardedMap()] })
    const record = new MemoryRecord()
    const witness = {
      read: () => net.sleep(6100).then(() => record.read()),
      compareAndSet: spyOn(record).compareAndSet,
    }
    const node = await net.createNode({ witness })
    node.shardedMap('sessions')
    await net.advance(100)
    net.pause(node)
    await net.advance(5900)
    net.resume(node)
    await net.advance(1000)
    expect(node.quorum.status().record).toEqual({
      name: 'record',
      lastContactMs: expect.any(Number),
      problem: undefined,
    })
  })
})
