import { describe, expect, it } from 'vitest'
import { SessionStore } from '../../../packages/hearsay/src/adapters/express-session/index.ts'
import type { MemoryDisk } from '../../../packages/hearsay/src/testing/index.ts'
import { ALL_SESSIONS, type Machine, SESSIONS, Site } from './cases-site.ts'
import { damageUnusedCopy, reload, runFullDisks } from './full-disks.ts'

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

it.for(Array.from({ length: 12 }, (_, i) => i + 1))(
  'keeps every write through random full disks (seed %i)',
  async (seed) => {
    const { events, problems } = await runFullDisks(seed)
    expect(problems, events.join('\n')).toEqual([])
  },
)

it.for([0, 30, 60, 90])('keeps its keys through reloads beside a full disk, with kills %i ms apart', async (gapMs) => {
  for (const seed of [1, 2, 3]) {
    const site = await Site.open('disk', 2, seed)
    const { net } = site
    const [a0, b0] = [site.at(0), site.at(1)]
    const [full, healthy] = [net.disk(a0.node), net.disk(b0.node)]
    let written = 0
    const writeFor = async (ms: number): Promise<void> => {
      for (let left = ms; left > 0; left -= 200) {
        const running = site.machines.filter(({ node }) => !node.isClosed)
        for (const { map } of running.slice(-2)) map.set(`key ${written++}`, 1).catch(() => {})
        await net.advance(200)
      }
    }
    const free = full.fill()
    const a1 = await site.add({ disk: full })
    await writeFor(7200)
    a0.node.leave().catch(() => {})
    await writeFor(600)
    const a2 = await site.add({ disk: full })
    await writeFor(400)
    net.crash(a1.node)
    await writeFor(600)
    const b1 = await site.add({ disk: healthy })
    await writeFor(400)
    b0.node.leave().catch(() => {})
    await writeFor(400)
    const b2 = await site.add({ disk: healthy })
    await writeFor(7400)
    expect(a2.node.findings()).toContainEqual(expect.objectContaining({ code: 'ERR_DISK_FULL' }))
    for (const { node } of [b1, b2, a2]) {
      net.crash(node)
      await net.advance(gapMs)
    }
    await site.restart(b2, healthy)
    await writeFor(10_000)
    await site.restart(a2, full)
    await writeFor(18_000)
    free()
    await net.advance(60_000)
    expect([await site.read(b2), b2.losses]).toEqual([ALL_SESSIONS, 0])
  }
})

it('does not take back a waiting write that it has shown, if the two full disks are then separated', async () => {
  let shown = 0
  for (const seed of [1, 2, 3, 4, 5, 6]) {
    const site = await Site.open('disk', 2, seed)
    const { net } = site
    const disks = site.machines.map(({ node }) => net.disk(node))
    for (const disk of [...disks, ...disks]) await site.add({ disk })
    await net.advance(12_000)
    const sides = disks.map((disk) => site.machines.map(({ node }) => node).filter((node) => net.disk(node) === disk))
    const keys = SESSIONS.slice(0, 1 + (seed % 4))
    const read = (): Promise<unknown[]> => net.settle(Promise.all(keys.map((key) => site.at(0).map.get(key))))
    const repairs = disks.map((disk) => disk.fill())
    await net.settle(
      Promise.allSettled(keys.map((key) => site.at(1).map.set(key, 'x'.repeat(500), { timeoutMs: 3000 }))),
    )
    await net.advance(4000)
    const before = await read()
    const heal = net.partition(sides[0] ?? [], sides[1] ?? [])
    await net.advance(20_000)
    repairs[0]?.()
    await net.advance(10_000)
    heal()
    repairs[1]?.()
    await net.advance(30_000)
    const after = await read()
    const wasShown = (_: unknown, i: number): boolean => before[i] !== 'signed in'
    expect(after.filter(wasShown)).toEqual(before.filter(wasShown))
    shown += before.filter(wasShown).length
  }
  expect(shown).toBeGreaterThan(0)
})

it.for([2, 3])('keeps the writes that waited for the first of %i full disks to get room', async (size) => {
  const site = await Site.open('disk', size)
  const { net } = site
  const [first, ...others] = site.machines.map(({ node }) => net.disk(node)) as [MemoryDisk, ...MemoryDisk[]]
  const keys = SESSIONS.slice(0, 20)
  const fill = (disks: MemoryDisk[]): (() => void) => {
    const repairs = disks.map((disk) => disk.fill())
    return () => repairs.forEach((repair) => repair())
  }
  const write = (length: number): Promise<unknown> =>
    Promise.all(keys.map((key) => site.at(0).map.set(key, 'x'.repeat(length))))
  const readLengths = (): Promise<unknown[]> =>
    net.settle(Promise.all(keys.map(async (key) => String(await site.at(1).map.get(key)).length)))
  let freeOthers = fill(others)
  await net.settle(write(5000)) // the first machine takes all keys
  await net.advance(10_000)
  freeOthers()
  await net.advance(2000)
  freeOthers = fill(others)
  const freeFirst = fill([first])
  const waiting = write(20_000)
  await net.advance(10_000)
  await readLengths()
  freeFirst()
  await net.advance(2000)
  freeOthers()
  await net.settle(waiting)
  expect(new Set(await readLengths())).toEqual(new Set([20_000]))
  await net.advance(60_000)
  expect(new Set(await readLengths())).toEqual(new Set([20_000]))
})

it('confirms no logout whose first attempt is on no disk', async () => {
  const site = await Site.open('disk', 2)
  const { net } = site
  const disks = site.machines.map(({ node }) => net.disk(node))
  for (const disk of disks) await site.add({ disk })
  await net.advance(10_000)
  const store = new SessionStore(site.at(2).map)
  const ids = SESSIONS.slice(0, 40).map((key) => `login of ${key}`)
  await net.settle(Promise.all(ids.map((id) => store.set(id, { user: 'asha' }))))
  for (const disk of disks) disk.fill(-1_000_000)
  for (const key of SESSIONS)
    site
      .at(2)
      .map.set(key, 'x'.repeat(5000))
      .catch(() => {})
  const logOut = async (): Promise<string[]> =>
    (await net.settle(Promise.allSettled(ids.map((id) => store.destroy(id))))).map(({ status }) => status)
  expect(await logOut()).not.toContain('fulfilled')
  net.crash(site.at(0).node)
  await net.advance(20_000)
  expect(await logOut()).not.toContain('fulfilled')
})

it('serves its keys after a takeover, if a sole server has lost the file with its identity', async () => {
  const site = await Site.open('disk', 1)
  const { net } = site
  const server = site.at(0)
  const disk = net.disk(server.node)
  net.crash(server.node)
  disk.writeFile('/data/machine', '')
  await site.restart(server, disk)
  await net.advance(20_000)
  expect(server.node.findings()).toMatchObject([{ code: 'ERR_NO_QUORUM' }])
  await net.settle(server.node.quorum.takeOver())
  expect(await site.read(server)).toEqual(ALL_SESSIONS)
})

describe('a sole server whose disk has filled', () => {
  /** Returns the site, and its process, whose last writes wait for the disk. */
  async function fill(): Promise<[Site, Machine]> {
    const site = await Site.open('disk', 1)
    const { net } = site
    const server = await reload(site, site.at(0))
    await net.settle(server.map.set('expiring', 1, { ttlMs: 5000 }))
    net.disk(server.node).fill()
    const writes = ['expiring', 'waiting'].map((key) => server.map.set(key, 'x'.repeat(99), { timeoutMs: 1000 }))
    expect(await net.settle(Promise.allSettled(writes))).not.toContainEqual({ status: 'fulfilled', value: undefined })
    return [site, server]
  }

  it('serves reads after a reload, whose process has opened a spare copy', async () => {
    const [site, old] = await fill()
    const next = await reload(site, old)
    await site.net.advance(5000)
    expect(await site.read(next)).toEqual(ALL_SESSIONS)
  })

  it('answers at once for a key that has expired, and for a write behind those that wait', async () => {
    const [{ net }, { map }] = await fill()
    await net.advance(6000)
    const limits = { timeoutMs: 100 }
    expect(await net.settle(map.get('expiring', limits))).toBeUndefined()
    await expect(net.settle(map.set('waiting', 1, limits))).rejects.toMatchObject({ code: 'ERR_FILE' })
  })
})

describe('a damaged copy of a map', () => {
  it('costs no key if it is a spare one, and a reload on a full disk is killed', async () => {
    const site = await Site.open('disk', 1)
    const { net } = site
    const server = await reload(site, site.at(0))
    const disk = net.disk(server.node)
    const isSetAside = await damageUnusedCopy(site, disk)
    const free = disk.fill()
    net.crash(server.node)
    await site.restart(server, disk)
    const next = await site.add({ disk })
    await net.advance(8000)
    for (const { node } of [server, next]) net.crash(node)
    free()
    await site.restart(server, disk)
    await net.advance(30_000)
    expect([isSetAside(), await site.read(server), server.losses]).toEqual([true, ALL_SESSIONS, 0])
  })

  it('costs no key while the other machine has yet to open its current copy', async () => {
    const site = await Site.open('disk', 2)
    const { net } = site
    const [damaged, other] = [site.at(0), await reload(site, site.at(1))]
    const disks = [net.disk(damaged.node), net.disk(other.node)] as const
    const mount = disks[1].mount()
    const folder = `/data/maps/${mount.files.listSync('/data/maps').join()}`
    const copies = mount.files.listSync(folder).map((name) => `${folder}/${name}`)
    const areLocked = await Promise.all(copies.map((path) => mount.isLocked(path)))
    for (const { node } of [damaged, other]) net.crash(node)
    const isSetAside = await damageUnusedCopy(site, disks[0])
    // A process that is about to exit still has the current copy open.
    const current = await mount.openStorage(copies[areLocked.indexOf(true)] as string, () => {})
    await site.restart(damaged, disks[0])
    await site.restart(other, disks[1])
    await net.advance(20_000)
    await current.close?.()
    await net.advance(30_000)
    expect([isSetAside(), await site.read(damaged), damaged.losses]).toEqual([true, ALL_SESSIONS, 0])
  })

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
        const isSetAside = await damageUnusedCopy(site, disks.get(machine) as MemoryDisk)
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
    await damageUnusedCopy(site, disk)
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
