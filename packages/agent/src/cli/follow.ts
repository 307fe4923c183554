import type { AgentClient } from './agent-client.ts'
import { CliError, EXIT } from './exit-codes.ts'
import { timerMs } from './numbers.ts'

/** Limits for following a stream. Default: unlimited. */
export interface FollowOptions {
  readonly count?: number | undefined
  readonly timeout?: number | undefined
}

/**
 * Prints the lines of a stream from the agent as they arrive.
 * @param print - Prints one line, and returns whether that line counts toward the `count` limit.
 * @throws {CliError} If the agent stops before the `count` or `timeout` limit is reached.
 */
export async function follow<T>(
  client: AgentClient,
  openStream: (timeout: AbortSignal | undefined) => AsyncIterable<T>,
  { count = Infinity, timeout: seconds }: FollowOptions,
  print: (line: T) => boolean,
): Promise<void> {
  const timeout = seconds === undefined ? undefined : AbortSignal.timeout(timerMs(seconds))
  let remaining = count
  try {
    for await (const line of openStream(timeout)) if (print(line) && --remaining === 0) return
  } catch (error) {
    if (timeout?.aborted === true) return
    throw error
  }
  throw new CliError(EXIT.unreachable, `the agent on ${client.address} has stopped`)
}
