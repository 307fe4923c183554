import { checkOptions, escapeForTerminal, HearsayError, WAIT_RULES } from 'hearsay-common'
import type { Finding } from '../transport/ports.ts'
import type { Context } from './context.ts'
import type { PendingOperations } from './pending-operations.ts'

const DEFAULT_TIMEOUT_MS = 60_000

/** A replica whose readiness can be awaited. */
export interface Syncing {
  /** Names the replica in messages, such as `store "flags"`. */
  readonly subject: string
  /** See `PeerSearch.missing`. */
  readonly missing: readonly string[]
  /** Increases while state is arriving. */
  readonly progress?: number
  /** Resolves when the replica has synced. It is called once the node is ready. */
  catchUp(): Promise<void>
}

/** Implements `ready()` of replicated state. @throws {HearsayError} `ERR_TIMEOUT`, `ERR_ABORTED`, or as `catchUp()`. */
export async function awaitReady(
  { host, node }: Pick<Context, 'host'> & { readonly node: Pick<Context['node'], 'ready'> },
  replica: Syncing,
  pending: PendingOperations,
  options: { readonly timeoutMs?: number | undefined; readonly signal?: AbortSignal | undefined },
): Promise<void> {
  const { timeoutMs = DEFAULT_TIMEOUT_MS, signal } = checkOptions(options, WAIT_RULES)
  let cancel = (): void => {}
  let cause = 'the node has not joined its cluster. Check its seeds'
  const sync = (resolve: () => void, reject: (error: unknown) => void): void => {
    const arm = (progress: number | undefined): void => {
      cancel = host.schedule(timeoutMs, () => {
        const [finding] = missingFindings(replica)
        if (!finding && options.timeoutMs === undefined && replica.progress !== progress) return arm(replica.progress)
        const reason = finding ? `${finding.message}. ${finding.advice}` : cause
        reject(new HearsayError('ERR_TIMEOUT', `${replica.subject} was not ready within ${timeoutMs} ms: ${reason}`))
      })
    }
    arm(replica.progress)
    const onJoined = (): Promise<void> => {
      cause = 'a member has not answered, or has not sent its state. Check the connections between the members'
      return replica.catchUp()
    }
    node.ready.then(onJoined).then(resolve, reject)
  }
  await pending.run(() => new Promise<void>(sync), signal).finally(() => cancel())
}

/** Describes a replica that waits for missing members, if it does. */
export function missingFindings({ subject, missing }: Pick<Syncing, 'subject' | 'missing'>): Finding[] {
  if (missing.length === 0) return []
  const names = escapeForTerminal(missing.slice(0, 10).join(', '))
  return [
    {
      code: 'ERR_NOT_CAUGHT_UP',
      message: `the state of ${subject} is unknown, because members that may hold it are unreachable or run another version: ${names}`,
      advice:
        'Reconnect or upgrade them. If they are gone for good, call node.remove(NAME) or run `hearsay remove NAME`',
    },
  ]
}
