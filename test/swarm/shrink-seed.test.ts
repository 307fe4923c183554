import { describe, expect, it } from 'vitest'
import { parseReplayFile } from '../../packages/hearsay/src/sim/index.ts'
import { planOf } from './plan.ts'
import { runSeed, type SeedOptions, type SeedOutcome } from './run-seed.ts'
import { replaySwarmRun, shrinkSeed, type ShrunkSeed } from './shrink-seed.ts'

const COMMIT = '0123456789abcdef0123456789abcdef01234567'
const BUG: SeedOptions = { injectBug: true, healTimeoutMs: 100_000 }

/** Returns the first small run with default settings that fails with refutation disabled. */
async function firstFailing(): Promise<SeedOutcome> {
  for (let seed = 1; seed < 200; seed += 2) {
    if (planOf(seed).nodes > 5) continue
    const outcome = await runSeed(seed, BUG)
    if (outcome.fingerprint !== undefined) return outcome
  }
  throw new Error('no small cluster fails')
}

describe('a failing swarm run', async () => {
  const outcome = await firstFailing()
  const fingerprint = outcome.fingerprint ?? ''
  const shrunkIn = (maxRuns: number): Promise<ShrunkSeed> =>
    shrinkSeed(outcome.seed, { ...BUG, fingerprint, commit: COMMIT, maxRuns })

  it('is minimized, and its replay file reproduces the minimized run', async () => {
    const { shrunk, replayFile, command } = await shrunkIn(300)
    expect(shrunk.schedule.length).toBeLessThan(outcome.faults)
    const json = /^HEARSAY_REPLAY='(.*)' npm run verify -- swarm$/.exec(command)?.[1] ?? ''
    expect(parseReplayFile(json)).toEqual(replayFile)
    const replayed = (await replaySwarmRun(json)).outcome
    const { nodes, traceHash } = shrunk
    expect(replayed).toMatchObject({ fingerprint, traceHash, nodes, faults: shrunk.schedule.length })
  })

  it('cannot be replayed with invalid options', async () => {
    const { replayFile } = await shrunkIn(2)
    const replayWith = (change: Record<string, unknown>): Promise<unknown> =>
      replaySwarmRun(JSON.stringify({ ...replayFile, options: { ...replayFile.options, ...change } }))
    for (const loss of [undefined, true]) await expect(replayWith({ loss })).rejects.toThrow('options.loss: ')
    await expect(replayWith({ tunables: undefined })).rejects.toThrow('options.tunables: ')
    await expect(replayWith({ tunables: { 'swim.gossipNodes': 7 } })).rejects.toThrow(
      'options.tunables.swim.gossipNodes: ',
    )
    for (const nodes of [0, 2.5, 1e9]) await expect(replayWith({ nodes })).rejects.toThrow('options.nodes: ')
  })
})
