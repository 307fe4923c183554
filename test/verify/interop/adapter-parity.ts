import { inspect } from 'node:util'
import { loadParities } from '../../parity/all.ts'
import { firstMismatch } from '../../parity/parity.ts'
import { PeerServer } from '../../support/peer-server.ts'
import { findPeer, missingPeer } from '../../support/peers.ts'
import { replayedSeed } from '../../support/seed.ts'
import type { Check } from '../check.ts'

const SEEDS = { small: 2, full: 10 }

export const check: Check = {
  name: 'adapter-parity',
  title: 'each adapter gives the results of the Redis or in-memory version that it replaces',
  async run(size, report, signal) {
    if (findPeer('redis-server') === undefined) return report.skip(missingPeer('redis-server'))
    await using redis = await PeerServer.start('redis-server')
    const only = replayedSeed()
    const seeds = only === undefined ? Array.from({ length: SEEDS[size] }, (_, i) => i + 1) : [only]
    const parities = await loadParities()
    report.expect(parities.length > 0, 'no comparison was found')
    for (const parity of parities) {
      report.progress(parity.name)
      let operations = 0
      for (const seed of seeds) {
        signal.throwIfAborted()
        const steps = await parity.run(seed, parity.needsRedis ? `redis://${redis.address}` : '')
        const mismatch = firstMismatch(steps)
        report.expect(mismatch === undefined, `${parity.name}, seed ${seed}: ${inspect(mismatch, { depth: 6 })}`)
        operations += steps.length
      }
      report.expect(operations > 0, `${parity.name} has compared nothing`)
      report.figure(parity.name, operations, 'operations')
      for (const difference of parity.differences) report.note(`${parity.name}: ${difference}`)
    }
  },
}
