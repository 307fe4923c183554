/** Whole requests of three Express processes with an exact rate limit and a session, against one unencrypted Redis. */
import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Part } from '../all/bench.ts'
import { Service } from './service.ts'

const WARM_UP = { turns: 10, requests: 3000 }
const ROUND_SECONDS = 3
/** Below this rate, V8 shrinks each heap once, which costs as much as hundreds of requests. Both sides do that first. */
const IDLE_RATE = 30
const SETTLE_SECONDS = 20
const SYSTEMS = [
  { name: 'Express: a limit and a session', system: 'exact', target: 1 },
  { name: 'Express: the same with data directories', system: 'exact-on-disk', target: 2 },
] as const

export const part: Part = async (bench) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'hearsay-service-'))
  for (const { name, system, target } of SYSTEMS.filter((one) => bench.wants(one.name))) {
    await using ours = await new Service().start(system, 3, folder.path)
    await using theirs = await new Service().start('redis', 3, folder.path)
    // The systems take turns, because V8 discards optimized code in a process that stays idle.
    for (let turn = 1; turn <= (bench.isQuick ? 0 : WARM_UP.turns); turn++)
      for (const service of [ours, theirs]) await service.warmUp(turn * WARM_UP.requests)
    for (const rate of bench.sizes('requests', 10).toReversed()) {
      if (rate < IDLE_RATE && !bench.isQuick)
        await Promise.all([ours, theirs].map((one) => one.measure(rate, SETTLE_SECONDS)))
      const roundOf = (service: Service) => async (): Promise<number> =>
        1000 * ((await service.measure(rate, ROUND_SECONDS))[0] as number)
      await bench.compare({ name, via: 'adapter', size: rate, of: 'requests/s', rounds: 2 }, roundOf(ours), {
        name: 'Redis',
        round: roundOf(theirs),
        target,
      })
    }
  }
}
