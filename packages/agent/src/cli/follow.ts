import type { AgentClient } from './agent-client.ts'
import { CliError, EXIT } from './exit-codes.ts'
import { timerMs } from './numbers.ts'

/** When to stop showing what goes on happening. Default: never. */
export interface FollowOptions {
  readonly count?: number | undefined
  readonly seconds?: number | undefined
}

/**
 * Shows lines of an agent as they come.
 * @param show returns whether the line counts
 * @throws CliError if the agent ends before that is wanted
 */
export async function follow<T>(
  client: AgentClient,
  linesUntil: (limit: AbortSignal | undefined) => AsyncIterable<T>,
  { count = Infinity, seconds }: FollowOptions,
  show: (line: T) => boolean,
): Promise<void> {
  const limit = seconds === undefined ? undefined : AbortSignal.timeout(timerMs(seconds))
  let left = count
  try {
    for await (const line of linesUntil(limit)) if (show(line) && --left === 0) return
  } catch (error) {
    if (limit?.aborted === true) return
    throw error
  }
  throw new CliError(EXIT.unreachable, `the agent on ${client.address} has ended`)
}
