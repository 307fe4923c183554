import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { below, Rng, unit } from '../../packages/hearsay/src/base/rng.ts'
import { TestProcess } from '../support/child-process.ts'
import { judgeStore } from './judge-store.ts'
import { Judge } from './storm.ts'
import type { StormPlan } from './storm-process.ts'

/** What is to be killed, how often, and where. */
export interface KillPlan {
  readonly runs: number
  readonly folder: string
  /** The compiled storm-process. */
  readonly script: string
  readonly progress: (text: string) => void
  readonly signal: AbortSignal
}

/** What came of it. */
export interface KillResult {
  readonly acknowledged: number
  /** Processes that were killed before their first batch was acknowledged. */
  readonly early: number
  /** What was wrong, run by run. */
  readonly failures: readonly string[]
}

/** Damage adds up: so many processes are killed over one storage before another one begins. */
const LIVES = 25
const MAX_WAIT_MS = 100

/** Kills processes that write to a storage, and looks at what is there afterwards. */
export async function runKills({ runs, folder, script, progress, signal }: KillPlan): Promise<KillResult> {
  const rng = new Rng(1)
  const random = (): number => rng.next()
  const judge = new Judge()
  const store = join(folder, 'killed')
  const failures: string[] = []
  let [acknowledged, early, before] = [0, 0, 0]
  for (let run = 0; run < runs; run++) {
    signal.throwIfAborted()
    if (run % LIVES === 0) {
      progress(`kill ${run} of ${runs}; ${acknowledged} batches acknowledged, ${failures.length} storages damaged`)
      await rm(store, { recursive: true, force: true })
      before = 0
    }
    const plan = { folder: store, inFlight: 1 + below(random, 50), batches: Number.MAX_SAFE_INTEGER }
    const isEarly = below(random, 5) === 0
    const last = await killStorm(script, plan, isEarly, unit(random) * MAX_WAIT_MS)
    acknowledged += Math.max(0, last - before)
    early += Number(last === 0)
    before = Math.max(before, last)
    const wrong = await judgeStore(judge, store, before)
    if (wrong !== undefined) failures.push(`run ${run + 1}: ${wrong}`)
  }
  return { acknowledged, early, failures }
}

/**
 * @param isEarly whether the wait begins when the storage is about to be opened, not when a batch is acknowledged
 * @returns the last batch that was acknowledged, 0 if none was
 */
async function killStorm(script: string, plan: StormPlan, isEarly: boolean, waitMs: number): Promise<number> {
  let last = 0
  let begin = (): void => {}
  const begun = new Promise<void>((resolve) => (begin = resolve))
  const hear = (line: string): void => {
    if (/^\d+$/.test(line)) last = Number(line)
    if (isEarly || last > 0) begin()
  }
  const storm = new TestProcess(process.execPath, [script, JSON.stringify(plan)], {}, hear)
  await Promise.race([begun, storm.closed])
  await sleep(waitMs)
  await storm.kill()
  await storm.closed
  if (storm.child.signalCode !== 'SIGKILL')
    throw new Error(`the storm has ended by itself: ${storm.output.slice(-1000)}`)
  return last
}
