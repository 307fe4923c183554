import { describe, expect, it } from 'vitest'
import type { MemoryDisk } from '../../../packages/hearsay/src/testing/index.ts'
import { ALL_SESSIONS, SESSIONS, Site } from './cases-site.ts'

describe.for(['leave', 'crash'] as const)('a sole server that has restarted on a full disk (%s)', (end) => {
  it.for([1, 2, 3])('keeps its keys through %i reloads', async (reloads) => {
    const site = await Site.open('disk', 1)
    const { net } = site
    const disk = net.disk(site.at(0).node)
    const free = disk.fill()
    net.crash(site.at(0).node)
    await site.restart(site.at(0), disk)
    for (let i = 0; i < reloads; i++) {
      await net.advance(20_000)
      const old = site.at(-1)
      await site.add({ disk })
      await net.advance(3000)
      if (end === 'leave') await net.settle(old.node.leave())
      else net.crash(old.node)
      site.listed.delete(old)
    }
    await net.advance(30_000)
    expect(site.at(-1).node.findings()).toContainEqual(expect.objectContaining({ code: 'ERR_DISK_FULL' }))
    free()
    await net.advance(60_000)
    expect(await site.read(site.at(-1))).toEqual(ALL_SESSIONS)
  })
})

it('keeps the keys of two full disks if a process that has stored nothing returns under its name', async () => {
  const site = await Site.open('disk', 2)
  const { net } = site
  const [old, other] = [site.at(0), site.at(1)]
  const disk = net.disk(old.node)
  const write = (): Promise<unknown> => net.settle(Promise.all(SESSIONS.map((key) => old.map.set(key, 'signed in'))))
  const earlier = await site.add({ disk }) // it leaves a spare copy
  await net.advance(2500)
  await net.settle(earlier.node.leave())
  site.listed.delete(earlier)
  const repairs = [net.disk(other.node).fill()]
  await write()
  await net.advance(8000)
  repairs.push(disk.fill())
  const unstored = await site.add({ disk })
  await net.advance(7000)
  expect(unstored.node.findings()).toContainEqual(expect.objectContaining({ code: 'ERR_DISK_FULL' }))
  net.crash(old.node)
  site.listed.delete(old)
  await net.advance(5000)
  net.crash(unstored.node)
  await net.advance(1000)
  for (const repair of repairs) repair()
  await site.restart(unstored, disk)
  await net.advance(30_000)
  expect([await site.read(other), other.losses]).toEqual([ALL_SESSIONS, 0])
})

describe('a damaged copy of a map', () => {
  /** Cuts a byte off a record of the disk's only copy. Resolves with a test of whether that has been set aside. */
  async function damage({ net }: Site, disk: MemoryDisk): Promise<() => boolean> {
    const mount = disk.mount()
    const folder = `/data/maps/${mount.files.listSync('/data/maps').join()}`
    const copy = mount.files.listSync(folder).find((name) => /^\d+$/.test(name))
    const storage = await mount.openStorage(`${folder}/${copy}`, () => {})
    const [[key, record] = ['', new Uint8Array()]] = storage.entries('')
    await net.settle(new Promise<void>((resolve) => storage.write([[key, record.slice(0, -1)]], resolve)))
    await storage.close?.()
    return () => mount.files.listSync(folder).some((name) => name.includes('.damaged-'))
  }

  it.for([false, true])(
    'does not make an outdated machine current (after an earlier start: %s)',
    async (isRepeated) => {
      const site = await Site.open('disk', 3)
      const { net, machines } = site
      const disks = new Map(machines.map((machine) => [machine, net.disk(machine.node)]))
      const current = machines.slice(0, 2)
      net.cutPower(site.at(2).node)
      await net.advance(30_000)
      await net.settle(Promise.all(SESSIONS.map((key) => site.at(0).map.delete(key))))
      for (const { node } of current) net.crash(node)
      for (const machine of current) {
        const isSetAside = await damage(site, disks.get(machine) as MemoryDisk)
        if (!isRepeated) continue
        await site.restart(machine, disks.get(machine))
        await net.until(isSetAside, 60_000)
        expect(machine.losses).toBe(0) // it has no quorum
        net.crash(machine.node)
      }
      for (const machine of machines.toReversed()) await site.restart(machine, disks.get(machine))
      await net.advance(30_000)
      expect(await site.read(site.at(2))).toEqual({ found: 0, errors: 0 })
      expect(machines.map(({ losses }) => losses)).toEqual([1, 1, 1])
    },
  )

  it('costs no key at later restarts on a full disk', async () => {
    const site = await Site.open('disk', 1)
    const { net } = site
    const server = site.at(0)
    const disk = net.disk(server.node)
    net.crash(server.node)
    await damage(site, disk)
    await site.restart(server, disk)
    await net.settle(Promise.all(SESSIONS.map((key) => server.map.set(key, 'signed in'))))
    expect(server.losses).toBe(1)
    await net.advance(10_000)
    disk.fill()
    for (let i = 0; i < 2; i++) {
      net.crash(server.node)
      await site.restart(server, disk)
      await net.advance(10_000)
    }
    expect(await site.read(server)).toEqual(ALL_SESSIONS)
  })
})
