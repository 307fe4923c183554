import { expect, it } from 'vitest'
import { virtualNetwork } from '../../testing/index.ts'

const SEEDS = 3
const STAYS_AWAY = 'm3'

// regression: restarted-member-stays-leaving-for-a-minute. leaving.test.ts has the scripted traces.
it.each([
  { bootMs: 300, loss: 0 },
  { bootMs: 2000, loss: 0 },
  { bootMs: 40_000, loss: 0 },
  { bootMs: 300, loss: 0.05 },
])('lists 20 members as running that start $bootMs ms after their leave, with loss $loss', async ({ bootMs, loss }) => {
  for (let seed = 1; seed <= 3; seed++) {
    const net = virtualNetwork({ seed, loss })
    net.onNode((node) => node.on('warning', () => {}))
    const nodes = await net.createCluster(SEEDS + 21, (i) => ({ name: `m${i}` }))
    await net.advance(3000)
    const restarts = nodes.slice(SEEDS).map(async (node, i) => {
      await net.sleep(i * 100)
      await node.leave()
      await net.sleep(bootMs)
      if (node.name !== STAYS_AWAY) await net.restart(node)
    })
    await net.settle(Promise.all(restarts))
    await net.advance(3000)
    const departed = net.nodes.flatMap((node) => node.members().filter(({ status }) => !/alive|suspect/.test(status)))
    const listed = new Set(departed.map(({ name, status }) => `${name} ${status}`))
    expect([...listed], `seed ${seed}`).toEqual([`${STAYS_AWAY} left`])
  }
})
