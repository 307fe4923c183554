import { describe, expect, it } from 'vitest'
import { ALL_SESSIONS, Site } from './cases-site.ts'

/** The times from the silence to the leave surround the failure detector's verdict. */
const DELAYS_MS = [0, 1500, 3000, 4500, 6000]

describe.for(['disk', 'container', 'memory'] as const)(
  'a leave just after a machine has gone silent (%s)',
  (storage) => {
    it.for(DELAYS_MS)('hands the keys and the vote to the third machine, after %i ms', async (delayMs) => {
      const site = await Site.open(storage, 3)
      const [leaving, silent, survivor] = [site.at(0), site.at(1), site.at(2)]
      site.net.cutPower(silent.node)
      await site.net.advance(delayMs)
      const { unconfirmed } = await site.net.settle(leaving.node.leave({ timeoutMs: 22_000 }))
      await site.net.advance(20_000)
      expect(await site.read(survivor)).toEqual(ALL_SESSIONS)
      expect(unconfirmed).toEqual([])
    })

    it.for(DELAYS_MS)('hands the vote over if the map is closed, after %i ms', async (delayMs) => {
      const site = await Site.open(storage, 3)
      const [leaving, silent, survivor] = [site.at(0), site.at(1), site.at(2)]
      await site.net.settle(leaving.map.close())
      leaving.node.singleton('job', () => {})
      await site.net.advance(10_000)
      expect(survivor.node.quorum.status().voters).toHaveLength(3)
      site.net.cutPower(silent.node)
      await site.net.advance(delayMs)
      await site.net.settle(leaving.node.leave({ timeoutMs: 22_000 }))
      await site.net.advance(20_000)
      expect(await site.read(survivor)).toEqual(ALL_SESSIONS)
    })
  },
)

it.for(DELAYS_MS)(
  'restarts one of two servers and a witness %i ms after the other has gone silent',
  async (delayMs) => {
    const site = await Site.open('disk', 2)
    const [restarted, silent] = [site.at(0), site.at(1)]
    const disk = site.net.disk(restarted.node)
    await site.add({ role: 'witness' })
    await site.net.advance(20_000)
    site.net.cutPower(silent.node)
    await site.net.advance(delayMs)
    await site.net.settle(restarted.node.leave({ timeoutMs: 22_000 }))
    await site.restart(restarted, disk)
    await site.net.advance(20_000)
    expect(await site.read(restarted)).toEqual(ALL_SESSIONS)
  },
)
