import { isDeepStrictEqual } from 'node:util'
import { Deployment } from '../../interop/socket-io/deployment.ts'
import { type Observations, runScenario } from '../../interop/socket-io/scenario.ts'
import type { Backend } from '../../interop/socket-io/server-process.ts'
import { findPeer, missingPeer } from '../../support/peers.ts'
import type { Check } from '../check.ts'

const PLANS = { small: { rounds: 1, rooms: 20 }, full: { rounds: 5, rooms: 2000 } }

/** Runs one scenario with both adapters, on three server processes with real clients. */
export const check: Check = {
  name: 'socket-io',
  title:
    'socket.io gives the same results with the hearsay adapter as with the Redis adapter, also when a server is killed',
  async run(size, report) {
    if (findPeer('redis-server') === undefined) return report.skip(missingPeer('redis-server'))
    const { rounds, rooms } = PLANS[size]
    const expectEqual = (step: string, actual: unknown, expected: unknown): void =>
      report.expect(
        isDeepStrictEqual(actual, expected),
        `${step}: got ${JSON.stringify(actual)}, expected ${JSON.stringify(expected)}`,
      )
    const redis = await observe('redis', rooms)
    for (let round = 1; round <= rounds; round++) {
      report.progress(`round ${round} of ${rounds}`)
      const { common, beyondRedis } = await observe('hearsay', rooms)
      for (const [step, expected] of Object.entries(redis.common)) expectEqual(step, common[step], expected)
      expectEqual('a call during a kill', beyondRedis['a call during a kill'], ['b'])
      for (const [step, inboxes] of Object.entries({ ...common, ...beyondRedis })) {
        if (!step.endsWith(' values')) continue
        const { a1: local, ...remote } = inboxes as Record<string, string[]>
        expectEqual(`${step}, local events`, local?.length, 1)
        expectEqual(`${step}, remote clients`, remote, { b1: local, b2: local, c1: local })
      }
    }
    report.figure('steps compared with Redis', Object.keys(redis.common).length)
    for (const [step, result] of Object.entries(redis.beyondRedis))
      report.note(`Redis, ${step}: ${JSON.stringify(result)}`)
  },
}

async function observe(backend: Backend, rooms: number): Promise<Observations> {
  await using deployment = await Deployment.start(backend)
  return await runScenario(deployment, rooms)
}
