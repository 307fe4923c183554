import type { StrictOptions } from '../../../packages/hearsay/src/index.ts'
import type { ShardingPlan } from '../../features/ring/client.ts'
import type { StatePlan } from './state-workload.ts'

/** The argument of a client's process, as JSON. */
export interface ClientPlan extends StatePlan, ShardingPlan {
  readonly name: string
  readonly strict: StrictOptions | undefined
  readonly seeds: readonly string[]
  readonly historyPath: string
  readonly statePath: string
  /** A job writes once and leaves. It uses no topics and no ring. */
  readonly isJob: boolean
}

/** The signal that gives a client each command. */
export const COMMANDS = {
  publishQuietly: 'SIGUSR2',
  snapshot: 'SIGHUP',
  /** Moves the wall clock a day forward. */
  advanceClock: 'SIGALRM',
  /** Moves the wall clock a day back. */
  rewindClock: 'SIGVTALRM',
  /** Stops publishing and writing. The client keeps listening, and sells all that it can. */
  finish: 'SIGINT',
  leave: 'SIGTERM',
  /** Leaves with a short timeout. */
  leaveInHaste: 'SIGQUIT',
} as const
