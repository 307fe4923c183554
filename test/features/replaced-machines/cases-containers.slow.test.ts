import { describe, expect, it } from 'vitest'
import { ALL_SESSIONS, failuresOf, type Machine, SESSIONS, Site, type Storage } from './cases-site.ts'

const DISKLESS: readonly Storage[] = ['memory', 'container']

describe.each(DISKLESS)('two pods with storage in %s', (storage) => {
  const pods = [
    { age: 'older', victim: 0, survivor: 1 },
    { age: 'younger', victim: 1, survivor: 0 },
  ]

  it.each(pods)('keep every key when the $age one hangs for 8 s, and is killed', async ({ victim, survivor }) => {
    const site = await Site.open(storage, 2)
    const { net } = site
    net.pause(site.at(victim).node)
    await net.advance(8000)
    net.crash(site.at(victim).node)
    await net.advance(1000)
    await site.restart(site.at(victim))
    await net.advance(30_000)
    expect(await site.read(site.at(survivor))).toEqual(ALL_SESSIONS)
    expect(site.at(survivor).losses).toBe(0)
  })

  it.each(pods)('keep every key when the $age one vanishes, and is replaced', async ({ victim, survivor }) => {
    const site = await Site.open(storage, 2)
    const { net } = site
    net.cutPower(site.at(victim).node)
    await net.advance(60_000)
    site.listed.delete(site.at(victim))
    await site.add()
    await net.advance(90_000)
    expect(await site.read(site.at(survivor))).toEqual(ALL_SESSIONS)
    expect(site.at(survivor).losses).toBe(0)
  })
})

describe.each(DISKLESS)('three pods with storage in %s, two of which are killed', (storage) => {
  /** Of the processes that could propose a roster, the one with the lowest instance goes first. */
  const proposesBefore = (one: Machine, other: Machine): boolean =>
    Number.parseInt(one.node.instance, 16) < Number.parseInt(other.node.instance, 16)

  it.each([
    { first: 'the survivor', isNewcomerFirst: false },
    { first: 'a newcomer', isNewcomerFirst: true },
  ])("keep the survivor's keys when $first is first in line to propose", async ({ isNewcomerFirst }) => {
    const site = await Site.open(storage, 3)
    const { net } = site
    const victims = [site.at(0), site.at(1)]
    const survivor = site.at(2)
    for (const { node } of victims) net.crash(node)
    await net.advance(2000)
    for (const victim of victims) {
      // No time passes, so only the last of these processes ever sends a message.
      do await site.restart(victim)
      while (proposesBefore(victim, survivor) !== isNewcomerFirst)
    }
    await net.advance(10_000)
    const { found, errors } = await site.read(survivor)
    expect(errors).toBe(0)
    // The survivor has a copy of about two thirds of the keys.
    expect(found).toBeGreaterThan(SESSIONS.length / 2)
  })
})

describe('a Kubernetes node that dies, while its pods stay listed', () => {
  /** Kubernetes replaces the pods about five minutes after their node has stopped answering. */
  async function replacePodsOfDeadNode(zones: readonly string[]): Promise<Site> {
    const site = await Site.open('container', zones)
    const dead = site.machines.filter(({ zone }) => zone === 'dead')
    for (const { node } of dead) site.net.cutPower(node)
    await site.net.advance(340_000)
    for (const _ of dead) await site.add({ zone: 'healthy' })
    await site.net.advance(90_000)
    return site
  }

  it('takes two of three pods, and the site serves again without the old keys', async () => {
    const site = await replacePodsOfDeadNode(['dead', 'dead', 'healthy'])
    expect(await site.read(site.at(-1))).toEqual({ found: 0, errors: 0 })
    expect(site.machines.slice(2).map(({ losses }) => losses)).toEqual([1, 1, 1])
    expect(await site.net.settle(site.at(-1).map.set('new login', 1))).toBe(true)
  })

  it('takes one of two pods, and the site serves again with every key', async () => {
    const site = await replacePodsOfDeadNode(['dead', 'healthy'])
    expect(await site.read(site.at(-1))).toEqual(ALL_SESSIONS)
    expect(await site.net.settle(site.at(-1).map.set('new login', 1))).toBe(true)
  })

  it('takes the only pod, and one replacement waits until a second one outnumbers the silent pod', async () => {
    const site = await replacePodsOfDeadNode(['dead'])
    const replacement = site.at(-1)
    expect(replacement.node.quorum.status().hasQuorum).toBe(false)
    await site.add({ zone: 'healthy' })
    await site.net.advance(90_000)
    expect(await site.read(replacement)).toEqual({ found: 0, errors: 0 })
  })

  it('takes the only pod, and its replacement serves after bootstrap()', async () => {
    const site = await replacePodsOfDeadNode(['dead'])
    const replacement = site.at(-1)
    expect(replacement.node.bootstrap()).toBe(true)
    await site.net.settle(replacement.map.ready())
    expect(await site.read(replacement)).toEqual({ found: 0, errors: 0 })
  })
})

it('fails no request of a majority while DNS is down, although a dead pod is still listed', async () => {
  const site = await Site.open('memory', 5)
  const { net } = site
  net.cutPower(site.at(4).node)
  await net.advance(60_000)
  await site.add()
  await net.advance(120_000)
  site.lookUp = () => []
  const failures = await failuresOf(net, { calls: 60, everyMs: 1000 }, (i) => site.at(i % 4).map.increment('hits'))
  expect(failures).toEqual([])
})

it('lets a Swarm task wait while its host is cut off for 90 s, and its DNS lists only itself', async () => {
  const site = await Site.open('container', ['a', 'b', 'c'])
  const { net } = site
  const majority = [site.at(0), site.at(1)]
  const cutOff = site.at(2)
  let runningJobs = 0
  for (const { node } of site.machines)
    node.singleton('job', async ({ signal }) => {
      runningJobs++
      await new Promise((resolve) => signal.addEventListener('abort', resolve))
      runningJobs--
    })
  await net.advance(5000)

  net.partition(
    majority.map(({ node }) => node),
    [cutOff.node],
  )
  await net.advance(10_000)
  site.lookUp = (asker) => (asker === cutOff ? [cutOff] : majority)
  await net.advance(80_000)
  expect.soft(await site.read(site.at(0))).toEqual(ALL_SESSIONS)
  expect.soft(await site.read(cutOff)).toEqual({ found: 0, errors: SESSIONS.length })
  expect.soft(runningJobs).toBe(1)

  net.heal()
  site.lookUp = () => site.machines
  await net.advance(2000)
  await net.settle(cutOff.node.leave()) // Swarm stops the task of a host that it has marked as down
  await net.advance(30_000)
  expect(await site.read(site.at(0))).toEqual(ALL_SESSIONS)
})

describe('one of two containers, whose worker is replaced while the other container is silent', () => {
  type Ending = 'leave' | 'close' | 'crash'

  /** Starts a second worker on a directory, and then ends the first. */
  async function replaceWorker(site: Site, worker: Machine, how: Ending): Promise<Machine> {
    const { net } = site
    const heir = await site.add({ disk: net.disk(worker.node) })
    await net.advance(3000)
    if (how === 'crash') net.crash(worker.node)
    else await net.settle<unknown>(worker.node[how]())
    site.listed.delete(worker)
    return heir
  }

  async function loseOther(how: Ending): Promise<[Site, Machine]> {
    const site = await Site.open('container', 2)
    site.net.cutPower(site.at(0).node)
    site.listed.delete(site.at(0))
    await site.net.advance(15_000)
    const heir = await replaceWorker(site, await replaceWorker(site, site.at(1), how), how)
    await site.add()
    await site.net.advance(70_000)
    return [site, heir]
  }

  it('keeps every key through two reloads', async () => {
    const [site, heir] = await loseOther('leave')
    expect(await site.read(heir)).toEqual(ALL_SESSIONS)
    expect(heir.losses).toBe(0)
  })

  it.each(['close', 'crash'] as const)('gives its keys up after a %s, which the other may have seen', async (how) => {
    const [site, heir] = await loseOther(how)
    expect(await site.read(heir)).toEqual({ found: 0, errors: 0 })
  })

  it('leaves the other container no proof of an exit, so that it does not serve alone', async () => {
    const site = await Site.open('container', 2)
    const { net } = site
    const other = site.at(0)
    net.pause(other.node)
    await net.advance(15_000)
    const heir = await replaceWorker(site, site.at(1), 'leave')
    net.partition([other.node], [heir.node]) // the former worker's address still refuses connections
    net.resume(other.node)
    await net.advance(120_000)
    expect(await site.read(other)).toEqual({ found: 0, errors: SESSIONS.length })
  })
})
