import { describe, expect, it } from 'vitest'
import { ALL_SESSIONS, SESSIONS, Site } from './cases-site.ts'

describe('an autoscaling group whose oldest VMs vanish with their disks', () => {
  /** DNS drops the VMs after a minute, and the group starts new ones. Five minutes later, the disks are given up. */
  async function replaceOldest(lost: number, size: number): Promise<Site> {
    const site = await Site.open('disk', size)
    const victims = site.machines.slice(0, lost)
    for (const { node } of victims) site.net.cutPower(node)
    await site.net.advance(60_000)
    for (const victim of victims) {
      site.listed.delete(victim)
      await site.add()
    }
    await site.net.advance(300_000)
    return site
  }

  it('keeps every key after one of three', async () => {
    const site = await replaceOldest(1, 3)
    expect(await site.read(site.at(2))).toEqual(ALL_SESSIONS)
  })

  it('serves again after the tie-breaker of two, without the keys that it may have changed', async () => {
    const site = await replaceOldest(1, 2)
    expect(await site.read(site.at(1))).toEqual({ found: 0, errors: 0 })
    expect(site.at(1).losses).toBe(1)
  })

  it('serves again after two of the three voters among four, without the keys that they may have changed', async () => {
    const site = await replaceOldest(2, 4)
    expect(await site.read(site.at(3))).toEqual({ found: 0, errors: 0 })
    expect(site.at(3).losses).toBeGreaterThan(0)
  })

  it('gives up only the keys without a surviving copy after two of six', async () => {
    const site = await replaceOldest(2, 6)
    const { found, errors } = await site.read(site.at(5))
    expect(errors).toBe(0)
    // One pair of machines in 15 has vanished.
    expect(found).toBeGreaterThan(0.8 * SESSIONS.length)
    expect(found).toBeLessThan(SESSIONS.length)
  })
})

it('lets a VM from an image of a running server join as a new machine, and take over its keys', async () => {
  const site = await Site.open('disk', 1)
  const { net } = site
  const original = site.at(0)
  const image = net.disk(original.node).clone()
  await net.advance(10_000)
  const clone = await site.add({ disk: image })
  await expect.soft(net.settle(clone.map.ready({ timeoutMs: 30_000 }))).resolves.toBeUndefined()

  expect(await net.settle(original.node.leave())).toMatchObject({ unconfirmed: [] })
  net.cutPower(original.node)
  site.listed.delete(original)
  await net.advance(60_000)
  expect(await site.read(clone)).toEqual(ALL_SESSIONS)
  expect(clone.losses).toBe(0)
})

it('advises a VM from an image to take another name, and not to take over, if it has that of its original', async () => {
  const site = await Site.open('disk', 3)
  const original = site.at(0)
  const clone = await site.add({ disk: site.net.disk(original.node).clone(), name: original.name })
  for (const waitMs of [15_000, 60_000]) {
    await site.net.advance(waitMs)
    const advice = clone.node.findings().map((finding) => finding.advice)
    expect(advice).toContainEqual(expect.stringContaining('name'))
    expect(advice).not.toContainEqual(expect.stringContaining('take-over'))
  }
  expect(await site.read(original)).toEqual(ALL_SESSIONS)
})
