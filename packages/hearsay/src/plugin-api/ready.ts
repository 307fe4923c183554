import { listNames } from 'hearsay-common'
import type { ReadyCheck } from 'hearsay-common/io'
import type { Finding } from '../transport/ports.ts'
import type { Context } from './context.ts'

/** A replica whose readiness can be awaited. */
export interface Syncing {
  /** The replica's name in error and warning messages, such as `store "flags"`. */
  readonly subject: string
  /** The names of the suspected or failed members that this replica is waiting for. See `PeerSearch.missing`. */
  readonly missing: readonly string[]
  /** Increases while state is arriving. */
  readonly progress?: number
  /** Resolves when the replica has synced. This method is called only after the node is ready. */
  catchUp(): Promise<void>
}

/** The reason that `ready()` reports until the node has joined its cluster. */
export const NOT_JOINED = 'the node has not joined its cluster. Check its seeds'

/** Returns the condition that a replica's `ready()` waits for. */
export function replicaCheck(context: Pick<Context, 'joined'>, replica: Syncing): ReadyCheck {
  let { progress } = replica
  let cause = NOT_JOINED
  return {
    async catchUp() {
      await context.joined
      cause = 'a member has not answered, or has not sent its state. Check the connections between the members'
      await replica.catchUp()
    },
    describeWait() {
      const [finding] = missingFindings(replica)
      return finding ? `${finding.message}. ${finding.advice}` : cause
    },
    isProgressing() {
      const previous = progress
      progress = replica.progress
      return replica.missing.length === 0 && progress !== previous
    },
  }
}

/** Returns diagnostic findings for a replica whose sync is blocked by suspected or failed members. */
export function missingFindings({ subject, missing }: Pick<Syncing, 'subject' | 'missing'>): Finding[] {
  if (missing.length === 0) return []
  const names = listNames(missing, 10)
  return [
    {
      code: 'ERR_NOT_CAUGHT_UP',
      message: `the state of ${subject} is unknown, because members that may hold it are unreachable or run another version: ${names}`,
      advice:
        'Reconnect or upgrade them. If they are gone for good, call node.remove(NAME) or run `hearsay remove NAME`',
    },
  ]
}
