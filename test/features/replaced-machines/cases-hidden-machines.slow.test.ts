import { describe, expect, it } from 'vitest'
import { createProbes } from '../../../packages/hearsay/src/index.ts'
import { shardedMap } from '../../../packages/hearsay/src/plugins.ts'
import { type MemoryDisk, virtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'
import { ALL_SESSIONS, type Machine, type Role, SESSIONS, Site } from './cases-site.ts'

/** Resolves with the time that a machine's map takes to become ready, in milliseconds. */
async function timeToReady({ net }: Site, { map }: Machine): Promise<number> {
  const startedAt = net.now
  await net.settle(map.ready({ timeoutMs: 120_000 }), 130_000)
  return net.now - startedAt
}

const livenessOf = ({ node }: Machine): number => createProbes(node).live().status

async function restartInPlace(site: Site, machine: Machine): Promise<void> {
  const disk = site.net.disk(machine.node)
  site.net.crash(machine.node)
  await site.restart(machine, disk)
}

describe('a pod with a new volume that starts before the others', () => {
  /** Returns the site when the others have run for half a minute. */
  async function startFirst(aloneMs: number): Promise<[Site, Machine]> {
    const site = await Site.open('disk', 3)
    const { net, machines } = site
    const disks = machines.map(({ node }) => net.disk(node))
    for (const { node } of machines) net.cutPower(node)
    const early = site.at(0)
    site.lookUp = (asker) => [asker]
    await site.restart(early)
    await net.settle(early.map.set('early', 1))
    await net.advance(aloneMs)
    site.lookUp = () => machines
    for (const index of [1, 2]) await site.restart(site.at(index), disks[index])
    await net.advance(30_000)
    expect(early.node.findings()).toMatchObject([{ code: 'ERR_FOREIGN_CLUSTER' }])
    return [site, early]
  }

  it('asks for a restart, and then joins and keeps its former files', async () => {
    const [site, early] = await startFirst(120_000)
    expect(site.machines.map(livenessOf)).toEqual([503, 200, 200])
    await restartInPlace(site, early)
    await timeToReady(site, early)
    expect([livenessOf(early), await site.read(early)]).toEqual([200, ALL_SESSIONS])
    expect(site.net.disk(early.node).list()).toContainEqual(expect.stringMatching(/copied-\d+\/machine/))
  })

  it('joins at its next start although DNS does not list it yet', async () => {
    const [site, early] = await startFirst(120_000)
    site.lookUp = () => site.machines.slice(1)
    await restartInPlace(site, early)
    await timeToReady(site, early)
    expect(await site.read(early)).toEqual(ALL_SESSIONS)
  })

  it('does not rejoin the cluster of a worker that has yet to restart', async () => {
    const site = await Site.open('disk', 3)
    const { net } = site
    const established = [...site.machines]
    site.lookUp = (asker) => (established.includes(asker) ? established : site.machines.slice(3))
    const first = await site.add()
    await timeToReady(site, first)
    await timeToReady(site, await site.add({ disk: net.disk(first.node) }))
    site.lookUp = () => site.machines
    await net.until(() => livenessOf(first) === 503, 120_000)
    net.addLatency(
      20,
      established.map(({ node }) => node),
    )
    await restartInPlace(site, first)
    await timeToReady(site, first)
    expect(await site.read(first)).toEqual(ALL_SESSIONS)
  })

  it.for([1, 3])('is not confused with a young cluster that meets one of %i leftover volumes', async (count) => {
    const site = await Site.open('disk', count)
    const { net } = site
    const leftover = net.disk(site.at(0).node)
    for (const { node } of site.machines) net.cutPower(node)
    site.listed.clear()
    const young = [await site.add(), await site.add(), await site.add()]
    for (const machine of young) await timeToReady(site, machine)
    await site.add({ disk: leftover })
    await net.advance(60_000)
    expect(young[0]?.node.findings()).toMatchObject([{ code: 'ERR_FOREIGN_CLUSTER' }])
    expect(young.map(livenessOf)).toEqual([200, 200, 200])
  })

  it('is not assumed if new machines have joined the cluster of a leftover volume', async () => {
    const site = await Site.open('disk', 1)
    const { net } = site
    const leftover = net.disk(site.at(0).node)
    net.cutPower(site.at(0).node)
    site.listed.clear()
    const young = await site.add()
    await timeToReady(site, young)
    await site.add({ disk: leftover })
    await net.advance(30_000)
    await timeToReady(site, await site.add())
    await net.advance(30_000)
    expect([young.node.findings()[0]?.code, livenessOf(young)]).toEqual(['ERR_FOREIGN_CLUSTER', 200])
  })

  it('leaves the decision to an operator if it has served for over an hour', async () => {
    const [site, early] = await startFirst(3_700_000)
    expect(livenessOf(early)).toBe(200)
    await restartInPlace(site, early)
    await site.net.advance(30_000)
    expect(site.net.disk(early.node).list()).not.toContainEqual(expect.stringContaining('copied-'))
  })
})

describe('a new container whose only seed does not answer, and is then dropped from DNS', () => {
  async function startBeside(fault: 'pause' | 'cutPower', role: Role = 'member'): Promise<Site> {
    const site = await Site.open('container', 1)
    site.net[fault](site.at(0).node)
    await site.add({ role })
    await site.net.advance(3000)
    site.listed.delete(site.at(0))
    return site
  }

  it('waits while the seed hangs, and then has its keys', async () => {
    const site = await startBeside('pause')
    const reading = site
      .at(1)
      .map.get(SESSIONS[0] as string, { timeoutMs: 5000 })
      .catch(() => 'failed')
    await site.net.advance(45_000)
    expect(await reading).toBe('failed')
    expect(site.at(1).node.quorum.status().voters).toEqual([])
    site.net.resume(site.at(0).node)
    await timeToReady(site, site.at(1))
    expect(await site.read(site.at(1))).toEqual(ALL_SESSIONS)
  })

  const ROLES = ['member', 'client', 'witness', 'idle'] as const

  it.for(ROLES)('keeps a container that has never seen the seed from founding a cluster (%s)', async (role) => {
    const site = await startBeside('pause', role)
    const second = await site.add()
    await site.net.advance(45_000)
    expect(second.node.findings().map(({ message }) => message)).toContainEqual(
      expect.stringContaining('while these wait for a seed: app-1'),
    )
    site.net.resume(site.at(0).node)
    expect(second.node.quorum.status().voters).toEqual([])
    await timeToReady(site, second)
    expect(await site.read(second)).toEqual(ALL_SESSIONS)
  })

  it.for(ROLES)('lets that container found one after a minute (%s)', async (role) => {
    const site = await startBeside('pause', role)
    expect(await timeToReady(site, await site.add())).toSatisfy((ms: number) => ms > 50_000 && ms < 90_000)
  })

  it.for(ROLES)('lets that container found one soon after the seed is killed (%s)', async (role) => {
    const site = await startBeside('pause', role)
    const second = await site.add()
    await site.net.advance(10_000)
    site.net.crash(site.at(0).node)
    expect(await timeToReady(site, second)).toBeLessThan(20_000)
  })

  it('keeps waiting through a few seconds of packet loss', async () => {
    const site = await startBeside('pause')
    await site.net.advance(10_000)
    const heal = site.net.partition([site.at(0).node], [site.at(1).node])
    await site.net.advance(8000)
    heal()
    await site.net.advance(20_000)
    expect(site.at(1).node.quorum.status().voters).toEqual([])
    site.net.resume(site.at(0).node)
    await timeToReady(site, site.at(1))
    expect(await site.read(site.at(1))).toEqual(ALL_SESSIONS)
  })

  it('keeps waiting if packets are lost just as DNS drops the seed', async () => {
    const site = await Site.open('container', 1)
    site.net.pause(site.at(0).node)
    await site.add()
    await site.net.advance(20_000)
    const heal = site.net.partition([site.at(0).node], [site.at(1).node])
    site.listed.delete(site.at(0))
    await site.net.advance(8000)
    heal()
    await site.net.advance(20_000)
    expect(site.at(1).node.quorum.status().voters).toEqual([])
  })

  it('founds a cluster once the seed has hung for a minute', async () => {
    const site = await startBeside('pause')
    expect(await timeToReady(site, site.at(1))).toSatisfy((ms: number) => ms > 60_000 && ms < 90_000)
  })

  it('founds a cluster within seconds if the seed has vanished', async () => {
    const site = await startBeside('cutPower')
    expect(await timeToReady(site, site.at(1))).toBeLessThan(12_000)
  })
})

it('founds a cluster as soon as the last seed starts, although the others have found it silent', async () => {
  const net = virtualNetwork({ plugins: [shardedMap()] })
  const join = ['a', 'b', 'c']
  const last = await net.createNode({ name: 'c' })
  net.cutPower(last)
  for (const name of ['a', 'b']) {
    const node = await net.createNode({ name, join })
    node.on('warning', () => {}).shardedMap('sessions')
  }
  await net.advance(42_000)
  const map = (await net.restart(last, { join })).shardedMap('sessions')
  await expect(net.settle(map.ready({ timeoutMs: 1500 }))).resolves.toBeUndefined()
})

describe('the directory of a sole server at a new address', () => {
  /** Takes an image of the server, and then ends all sessions. */
  async function takeImage(): Promise<[Site, MemoryDisk]> {
    const site = await Site.open('disk', 1)
    const image = site.net.disk(site.at(0).node).clone()
    await site.net.settle(Promise.all(SESSIONS.map((key) => site.at(0).map.delete(key))))
    return [site, image]
  }

  /** Starts the image during a fault of 20 seconds, and expects it to wait, and then to join as a new machine. */
  async function expectToJoin(site: Site, image: MemoryDisk, repair: () => void): Promise<void> {
    const copy = await site.add({ disk: image })
    site.net.setTimeout(repair, 20_000)
    expect((await site.read(copy)).found).toBe(0)
    await timeToReady(site, copy)
    expect(await site.read(copy)).toEqual({ found: 0, errors: 0 })
    expect(image.list().some((path) => path.includes('/copied-'))).toBe(true)
  }

  it('serves no old key while its original hangs', async () => {
    const [site, image] = await takeImage()
    site.net.pause(site.at(0).node)
    await expectToJoin(site, image, () => site.net.resume(site.at(0).node))
  })

  it('serves no old key while DNS fails', async () => {
    const [site, image] = await takeImage()
    const { lookUp } = site
    site.lookUp = () => []
    await expectToJoin(site, image, () => (site.lookUp = lookUp))
  })

  it('serves no old key if its original hangs, is killed, and restarts', async () => {
    const [site, image] = await takeImage()
    const original = site.at(0)
    const disk = site.net.disk(original.node)
    site.net.pause(original.node)
    const copy = await site.add({ disk: image })
    await site.net.advance(10_000)
    site.net.crash(original.node)
    await site.net.advance(3000)
    await site.restart(original, disk)
    await timeToReady(site, copy)
    for (const machine of [original, copy]) expect(await site.read(machine)).toEqual({ found: 0, errors: 0 })
  })

  /** Lets the image serve by itself, and then meet its original. */
  async function meetLate(): Promise<[Site, Machine, Machine]> {
    const [site, image] = await takeImage()
    const { lookUp } = site
    site.lookUp = (asker) => [asker]
    const copy = await site.add({ disk: image })
    await timeToReady(site, copy)
    site.lookUp = lookUp
    await site.net.advance(40_000)
    return [site, site.at(0), copy]
  }

  it('does not displace its original at a restart, after it has met it', async () => {
    const [site, original] = await meetLate()
    const disk = site.net.disk(original.node)
    await site.net.settle(original.map.set(SESSIONS[0] as string, 'signed in'))
    await site.net.settle(original.node.leave())
    await site.restart(original, disk)
    await timeToReady(site, original)
    expect(await site.read(original)).toEqual({ found: 1, errors: 0 })
  })

  it('serves no old key in a new worker, after it has met its original', async () => {
    const [site, original, copy] = await meetLate()
    site.net.crash(original.node)
    await site.net.advance(5000)
    const worker = await site.add({ disk: site.net.disk(copy.node) })
    await site.net.advance(30_000)
    expect((await site.read(worker)).found).toBe(0)
  })

  it('asks for a restart after it has met its original, and then joins', async () => {
    const [site, original, copy] = await meetLate()
    expect([original, copy].map(livenessOf)).toEqual([200, 503])
    await restartInPlace(site, copy)
    await timeToReady(site, copy)
    expect([livenessOf(copy), await site.read(copy)]).toEqual([200, { found: 0, errors: 0 }])
  })

  it('joins once its full disk has room', async () => {
    const [site, image] = await takeImage()
    const free = image.fill()
    const copy = await site.add({ disk: image })
    await site.net.advance(20_000)
    expect(copy.node.findings()).toContainEqual(expect.objectContaining({ code: 'ERR_DISK_FULL' }))
    free()
    await site.net.advance(60_000)
    expect([copy.node.findings(), await site.read(copy)]).toEqual([[], { found: 0, errors: 0 }])
  })

  it('does not serve again after it has met its original', async () => {
    const [site, original, copy] = await meetLate()
    await site.net.settle(original.node.leave())
    await site.net.advance(60_000)
    expect(await site.read(copy)).toEqual({ found: 0, errors: SESSIONS.length })
    expect(copy.node.findings()).toMatchObject([{ code: 'ERR_FOREIGN_CLUSTER' }])
  })

  it.for(['crash', 'cutPower'] as const)(
    'remembers that it has met its original, after a %s of both',
    async (fault) => {
      const [site, original, copy] = await meetLate()
      const [originalDisk, copiedDisk] = [site.net.disk(original.node), site.net.disk(copy.node)]
      await site.net.settle(original.map.set(SESSIONS[0] as string, 'signed in'))
      for (const { node } of [original, copy]) site.net[fault](node)
      await site.restart(copy, copiedDisk)
      await site.net.advance(20_000)
      await site.restart(original, originalDisk)
      await timeToReady(site, copy)
      for (const machine of [original, copy]) expect(await site.read(machine)).toEqual({ found: 1, errors: 0 })
      expect(originalDisk.list().filter((path) => path.includes('/copied-'))).toEqual([])
    },
  )

  it('yields if it starts just before an original that has moved too', async () => {
    const [site, image] = await takeImage()
    await site.net.advance(300_000)
    const disk = site.net.disk(site.at(0).node)
    site.net.cutPower(site.at(0).node)
    const copy = await site.add({ disk: image })
    await site.net.advance(2000)
    const original = await site.add({ disk })
    await timeToReady(site, copy)
    for (const machine of [original, copy]) expect(await site.read(machine)).toEqual({ found: 0, errors: 0 })
  })

  it.for(['', 'null', '{"seconds":', '{"machine":1,"seconds":1,"address":"a:1","copyOf":"b"}'])(
    "serves if its usage is damaged or another machine's: %s",
    async (text) => {
      const site = await Site.open('disk', 1)
      const disk = site.net.disk(site.at(0).node)
      site.net.crash(site.at(0).node)
      expect(disk.list()).toContain('/data/usage')
      disk.writeFile('/data/usage', text)
      await site.restart(site.at(0), disk)
      expect(await site.read(site.at(0))).toEqual(ALL_SESSIONS)
    },
  )

  it('yields to an original that has restarted while the two were apart', async () => {
    const [site, image] = await takeImage()
    const original = site.at(0)
    const disk = site.net.disk(original.node)
    await site.net.advance(600_000)
    const { lookUp } = site
    site.lookUp = (asker) => [asker]
    const copy = await site.add({ disk: image })
    await timeToReady(site, copy)
    await site.net.advance(10_000)
    site.net.crash(original.node)
    await site.restart(original, disk)
    await timeToReady(site, original)
    site.lookUp = lookUp
    await site.net.advance(60_000)
    expect(await site.read(original)).toEqual({ found: 0, errors: 0 })
    expect(copy.node.findings()).toMatchObject([{ code: 'ERR_FOREIGN_CLUSTER' }])
  })

  it('yields to an original that has moved too, and has run only seconds longer', async () => {
    for (let run = 0; run < 8; run++) {
      const [site, image] = await takeImage()
      const disk = site.net.disk(site.at(0).node)
      await site.net.advance(3000 + run) // the groups' random ids must not decide
      await site.net.settle(site.at(0).node.leave())
      const hung = await site.add({ role: 'idle' })
      site.net.pause(hung.node)
      const disks = run % 2 === 0 ? [image, disk] : [disk, image]
      for (const one of disks) await site.add({ disk: one })
      await timeToReady(site, site.at(-1))
      expect(await site.read(site.at(-1))).toEqual({ found: 0, errors: 0 })
    }
  })

  it('yields to its original although its clock is a day behind', async () => {
    const [site, image] = await takeImage()
    const { lookUp } = site
    const disk = site.net.disk(site.at(0).node)
    await site.net.advance(60_000)
    site.net.crash(site.at(0).node)
    await site.restart(site.at(0), disk, { clockOffsetMs: 86_400_000 })
    site.lookUp = (asker) => [asker]
    const copy = await site.add({ disk: image })
    await timeToReady(site, copy)
    site.lookUp = lookUp
    await site.net.advance(60_000)
    expect(await site.read(site.at(0))).toEqual({ found: 0, errors: 0 })
  })

  it('waits only at its first start after a move', async () => {
    const site = await Site.open('disk', 1)
    const disk = site.net.disk(site.at(0).node).clone()
    site.net.cutPower(site.at(0).node)
    const moved = await site.add({ disk })
    expect(await timeToReady(site, moved)).toBeGreaterThan(4000)
    await site.net.advance(1000)
    site.net.crash(moved.node)
    await site.restart(moved, disk)
    expect(await timeToReady(site, moved)).toBeLessThan(2000)
  })

  it('needs no wait in a second container beside one that serves from it, even if DNS fails', async () => {
    const site = await Site.open('disk', 1)
    site.lookUp = () => []
    const sibling = await site.add({ disk: site.net.disk(site.at(0).node) })
    expect(await timeToReady(site, sibling)).toBeLessThan(2000)
  })

  it.for([
    ['has dropped the old address', 2000],
    ['still lists the old address', 7000],
    ['fails', 7000],
  ] as const)('serves after a move, if DNS %s', async ([dns, withinMs]) => {
    const site = await Site.open('disk', 1)
    const former = site.at(0)
    const disk = site.net.disk(former.node)
    site.net.cutPower(former.node)
    if (dns === 'has dropped the old address') site.listed.delete(former)
    if (dns === 'fails') site.lookUp = () => []
    const moved = await site.add({ disk: disk.clone() })
    expect(await timeToReady(site, moved)).toBeLessThan(withinMs)
    expect(await site.read(moved)).toEqual(ALL_SESSIONS)
  })
})

describe.for([1, 3])('a volume that has moved by force, among %i machines', (size) => {
  it.for([
    ['cut off', 120_000],
    ['cut off', 35_000],
    ['frozen', 600_000],
    ['frozen', 5000],
  ] as const)(
    'stays in service when its former process, which was %s, returns after %i ms',
    async ([fault, afterMs]) => {
      const site = await Site.open('disk', size)
      const { net, lookUp } = site
      const former = site.at(-1)
      const others = site.machines.slice(0, -1).map(({ node }) => node)
      if (size > 1) net.partition([former.node], others)
      if (fault === 'frozen') net.pause(former.node)
      await net.advance(100_000)
      // The platform detaches the volume, but cannot stop the process.
      const volume = net.disk(former.node).clone()
      net.disk(former.node).fail()
      site.lookUp = (asker) => (asker === former ? [asker] : lookUp(asker).filter((one) => one !== former))
      const moved = await site.add({ disk: volume })
      net.partition([former.node], [moved.node])
      await timeToReady(site, moved)
      await net.settle(Promise.all(SESSIONS.map((key) => moved.map.delete(key))))
      await net.advance(afterMs)
      net.heal()
      if (fault === 'frozen') net.resume(former.node)
      site.lookUp = lookUp
      await net.advance(60_000)
      expect(former.node.findings()).toContainEqual(expect.objectContaining({ code: 'ERR_FOREIGN_CLUSTER' }))
      net.crash(former.node)
      await net.advance(10_000)
      expect(await site.read(moved)).toEqual({ found: 0, errors: 0 })
    },
  )
})

it('keeps a volume in service that has moved while its former process was frozen for only seconds', async () => {
  const site = await Site.open('disk', 1)
  const { net } = site
  const former = site.at(0)
  net.pause(former.node)
  const volume = net.disk(former.node).clone()
  net.disk(former.node).fail()
  site.listed.delete(former)
  const moved = await site.add({ disk: volume })
  await timeToReady(site, moved)
  await net.advance(3000)
  net.resume(former.node)
  await net.advance(30_000)
  expect(former.node.findings()).toContainEqual(expect.objectContaining({ code: 'ERR_FOREIGN_CLUSTER' }))
  expect(await site.read(moved)).toEqual(ALL_SESSIONS)
})

it.for([0, 1000, 2000, 3000])(
  'takes no dead process of its own volume for an original, after %i ms',
  async (afterMs) => {
    const site = await Site.open('disk', 1)
    const disk = site.net.disk(site.at(0).node)
    const repair = disk.fail()
    const successor = await site.add({ disk })
    await site.net.advance(10_000)
    site.net.partition([site.at(0).node], [successor.node]) // its address ends with it
    site.net.crash(site.at(0).node)
    await site.net.advance(afterMs)
    repair()
    await site.net.advance(60_000)
    expect(await site.read(successor)).toEqual(ALL_SESSIONS)
    expect(new TextDecoder().decode(disk.readFile('/data/usage'))).not.toContain('copyOf')
  },
)

it('founds a cluster with disks after a minute, beside a client with a dead seed that keeps restarting', async () => {
  const site = await Site.open('disk', 1)
  const dead = site.at(0)
  site.net.cutPower(dead.node)
  site.lookUp = ({ role }) => site.machines.filter((one) => one !== dead || role === 'client')
  const client = await site.add({ role: 'client' })
  const member = await site.add()
  const hasFounded = (): boolean => member.node.quorum.status().voters.length > 0
  for (const isDue of [false, false, true]) {
    await site.net.advance(25_000)
    expect(hasFounded()).toBe(isDue)
    site.net.crash(client.node)
    await site.restart(client)
  }
})

it('lets no minority go on when a process returns at an address that its survivor has never seen', async () => {
  const site = await Site.open('memory', 5)
  const { net } = site
  const [survivor, returning] = [site.at(3), site.at(4)]
  net.crash(returning.node)
  await net.advance(10_000)
  await net.settle(survivor.node.leave())
  await site.restart(survivor)
  await net.advance(40_000)
  for (const victim of site.machines.slice(0, 3)) {
    net.cutPower(victim.node)
    site.listed.delete(victim)
  }
  await net.advance(20_000)
  await site.restart(returning)
  await net.advance(400_000)
  expect(await site.read(survivor)).toEqual({ found: 0, errors: SESSIONS.length })
})
