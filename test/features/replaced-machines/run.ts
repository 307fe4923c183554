import type { Setup } from '../../simulation/platforms/index.ts'
import { SECOND } from '../../simulation/whole-node/plan.ts'
import type { Excuse } from './excuses.ts'
import { playFaults } from './faults.ts'
import { judge } from './judge.ts'
import { awaitRecovery } from './recovery.ts'
import { scheduleOf } from './schedule.ts'
import { Trial } from './trial.ts'
import { CLIENT_TIMEOUT_MS, isAnswered } from './workload.ts'

/** The load continues for this long after the last fault, so that a fault that has just begun shows its effects. */
const AFTERMATH_MS = 12 * SECOND

/** What happens in a trial, from its launch to the end of its faults. */
export type Script = (trial: Trial) => Promise<void>

/** The result of one script. */
export interface Outcome {
  /** At most one failure of each kind. */
  readonly failures: readonly string[]
  readonly excuses: readonly Excuse[]
  readonly answers: number
  readonly requests: number
  readonly failedRequests: number
  readonly lostKeys: number
  readonly virtualMs: number
}

/** Plays a script, and then checks the three demands. */
export async function runScript(trial: Trial, script: Script): Promise<Outcome> {
  await script(trial)
  await trial.pass(AFTERMATH_MS)
  const recovery = await awaitRecovery(trial)
  const { calls, requests } = trial.workload
  trial.stopLoad()
  await trial.until(() => requests.every(({ end }) => end < Infinity), CLIENT_TIMEOUT_MS)
  const verdict = judge(calls, trial.oracle, trial.splits.all)
  const missed = trial.keysToKeep.intersection(verdict.lostKeys).size
  trial.expect(missed === 0, `${missed} of the ${trial.keysToKeep.size} keys that had to be kept are lost`)
  const byKind = Map.groupBy(verdict.failures, (failure) => failure.split(':')[0])
  const summaries = byKind.values().map((failures) => `${failures[0]} (${failures.length} in all)`)
  const failed = requests.filter((request) => !request.isAnswered || request.end - request.start > CLIENT_TIMEOUT_MS)
  return {
    failures: [...summaries, ...(recovery.failure === undefined ? [] : [recovery.failure]), ...trial.failures],
    excuses: [...verdict.excuses, ...(recovery.excuse === undefined ? [] : [recovery.excuse])],
    answers: calls.filter(isAnswered).length,
    requests: requests.length,
    failedRequests: failed.length,
    lostKeys: verdict.lostKeys.size,
    virtualMs: trial.now,
  }
}

/** Plays the random schedule of a seed. */
export function runSeed(seed: number, hasRecord = false): Promise<Outcome> {
  const { setup, faults } = scheduleOf(seed, hasRecord)
  return runScript(new Trial(seed, setup), async (trial) => {
    await trial.launch()
    await playFaults(trial, faults)
  })
}

/** Returns a setup in words. */
export function describeSetup({ platform, storage, replicas, hasRecord }: Setup): string {
  return `${platform} of ${replicas}, storage ${storage}${hasRecord === true ? ', with a record' : ''}`
}
