import { MINUTE, SECOND } from '../../simulation/whole-node/plan.ts'
import { codeOf } from '../one-side/counters.ts'
import { EXCUSES, type Excuse } from './excuses.ts'
import { describeProcess, type Trial } from './trial.ts'
import { isAnswered } from './workload.ts'

/** The time after the platform's last new process: longer than an eviction, a backoff, or the wait for a disk. */
const PATIENCE_MS = 7 * MINUTE
/** The limit on a platform that keeps replacing machines. */
const MAX_WAIT_MS = 30 * MINUTE
const RETRY_MS = 10 * SECOND
/** The members need this long to agree on a smaller cluster. */
const AGREEMENT_MS = 15 * SECOND

/** The result of the third demand. */
export interface Recovery {
  /** Starts with `stuck`. */
  readonly failure?: string
  readonly excuse?: Excuse
}

/** Waits until every replica is ready, and serves every key. Call it once the faults have ended. */
export async function awaitRecovery(trial: Trial): Promise<Recovery> {
  const startedAt = trial.now
  const isOverdue = (): boolean => {
    const changedAt = Math.max(startedAt, trial.datacenter.processes.at(-1)?.startedAt ?? 0)
    return trial.now > Math.min(changedAt + PATIENCE_MS, startedAt + MAX_WAIT_MS)
  }
  let problem = 'not every replica is ready'
  while (!isOverdue()) {
    if (!(await trial.until(() => trial.isReady, RETRY_MS))) continue
    const failed = await trial.trySweeps(trial.processes, 0)
    if (failed === undefined) return {}
    problem = `${failed.process.node.name} fails with ${codeOf(failed.error)}`
    await trial.pass(RETRY_MS)
  }
  if (awaitsBootstrap(trial)) return { excuse: EXCUSES.notOutnumbered }
  if (wasScaledDown(trial)) return { excuse: EXCUSES.scaledDown }
  return {
    failure: `stuck at ${Math.round(trial.now)} ms: ${problem}: ${trial.processes.map(describeProcess).join(', ')}`,
  }
}

/** Returns whether no process has ever served, and DNS lists at least as many dead addresses as live ones. */
function awaitsBootstrap({ processes, platform }: Trial): boolean {
  const [first] = processes
  if (first === undefined || processes.some(({ readyAt }) => readyAt < Infinity)) return false
  const dead = platform.lookUp(first.instance)?.filter((ip) => !processes.some(({ instance }) => instance.ip === ip))
  return (dead?.length ?? 0) >= processes.length
}

/** Returns whether the user now asks for fewer replicas than the cluster had when it last served. */
function wasScaledDown({ workload, datacenter, platform, processes }: Trial): boolean {
  const servedAt = workload.calls.findLast(isAnswered)?.end ?? 0
  const members = datacenter.processes.filter(
    ({ readyAt, exit }) => readyAt <= servedAt && (exit === undefined || exit.at > servedAt - AGREEMENT_MS),
  )
  return platform.scaledDownAt > servedAt - AGREEMENT_MS && processes.length < members.length
}
