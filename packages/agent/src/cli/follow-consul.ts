import { setTimeout as sleep } from 'node:timers/promises'
import type { AgentClient, ConsulRequestOptions } from './agent-client.ts'
import type { ConsulReply } from './consul-reply.ts'
import { CliError } from './exit-codes.ts'

/** Options of {@link followConsul}. */
export interface FollowConsulOptions extends Pick<ConsulRequestOptions, 'query' | 'accept' | 'signal'> {
  /**
   * Called with the error when requests start to fail. Called with undefined when they succeed again. Throw from this
   * callback to stop the retries. Default: prints a note to standard error.
   */
  readonly onOutage?: (error: CliError | undefined) => void
}

/** The wait time of a blocking query. A longer wait would delay the detection of a frozen agent. */
const WAIT_MS = 30_000
const MIN_DELAY_MS = 100
const MAX_DELAY_MS = 2000

/**
 * Yields the current result of a blocking query, and then the new result after each change.
 *
 * Each request is sent only when the consumer asks for the next result, so one result may cover several changes. If the
 * first request fails, its error is thrown. Later requests that fail are retried with backoff, so the loop survives a
 * restart of the agent.
 *
 * @throws The abort reason, when the signal aborts.
 */
export async function* followConsul(
  client: AgentClient,
  path: string,
  { onOutage = noteOutage, ...options }: FollowConsulOptions = {},
): AsyncGenerator<ConsulReply, never> {
  const { query, signal } = options
  const pause = (ms: number): Promise<void> => sleep(ms, undefined, { signal }).catch(() => signal?.throwIfAborted())
  const next = async (index: string | undefined): Promise<ConsulReply> => {
    for (let failures = 0; ; failures++) {
      // After a failure the query does not block, so that the end of the outage is reported at once.
      const blocking = failures === 0 ? { index, wait: `${WAIT_MS}ms` } : {}
      try {
        const reply = await client.consul(path, { ...options, query: { ...query, ...blocking }, waitMs: WAIT_MS })
        if (failures > 0) onOutage(undefined)
        return reply
      } catch (error) {
        if (signal?.aborted === true || !(error instanceof CliError)) throw error
        if (failures === 0) onOutage(error)
        await pause(Math.min(MIN_DELAY_MS * 2 ** failures, MAX_DELAY_MS))
      }
    }
  }
  let last = await client.consul(path, options)
  yield last
  for (;;) {
    const reply = await next(last.index)
    if (reply.status !== last.status || !reply.body.equals(last.body)) yield reply
    else await pause(MIN_DELAY_MS)
    last = reply
  }
}

function noteOutage(error: CliError | undefined): void {
  process.stderr.write(`hearsay: ${error === undefined ? 'the agent responds again' : `${error.message}; retrying`}\n`)
}
