import { utf8Length } from '../base/utf8.ts'
import type { Env } from '../core/env.ts'
import { SERF_TAGS } from '../core/tags.ts'
import { MAX_WITNESSED_TIME } from '../base/lamport-clock.ts'
import type { UserEvent } from '../protocols/membership/serf/messages.ts'
import { PART_OVERHEAD } from '../protocols/membership/swim/gossiper.ts'
import { HearsayError } from './errors.ts'

/**
 * Checks the size of a user event.
 *
 * @throws {HearsayError} `ERR_EVENT_TOO_LARGE` if it exceeds the limit or does not fit in a packet.
 */
export function assertEventFits(env: Env, userEventLimit: number, name: string, payload: Uint8Array): void {
  const size = utf8Length(name) + payload.length
  const event: UserEvent = { tag: SERF_TAGS.userEvent, ltime: MAX_WITNESSED_TIME, name, payload, coalesce: false }
  const available = env.packetBudget - PART_OVERHEAD - (env.sizeOf(event) - size)
  const limit = Math.min(userEventLimit, available)
  if (size <= limit) return
  const advice = 'send a reference to the data instead'
  throw new HearsayError('ERR_EVENT_TOO_LARGE', `event "${name}" is ${size} bytes, the limit is ${limit}: ${advice}`)
}
