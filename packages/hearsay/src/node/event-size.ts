import { utf8Length } from '../base/utf8.ts'
import type { Env } from '../core/env.ts'
import { SERF_TAGS } from '../core/tags.ts'
import { LATEST_WITNESSED } from '../base/lamport-clock.ts'
import type { UserEvent } from '../protocols/membership/serf/messages.ts'
import { PART_OVERHEAD } from '../protocols/membership/swim/gossiper.ts'
import { HearsayError } from './errors.ts'

/** @throws HearsayError ERR_EVENT_TOO_LARGE for a user event above the limit, or one that no packet can take */
export function assertEventFits(env: Env, userEventLimit: number, name: string, payload: Uint8Array): void {
  const size = utf8Length(name) + payload.length
  const event: UserEvent = { tag: SERF_TAGS.userEvent, ltime: LATEST_WITNESSED, name, payload, coalesce: false }
  const room = env.packetBudget - PART_OVERHEAD - (env.sizeOf(event) - size)
  const limit = Math.min(userEventLimit, room)
  if (size <= limit) return
  const advice = 'send a reference to the data instead'
  throw new HearsayError('ERR_EVENT_TOO_LARGE', `event "${name}" takes ${size} bytes, the limit is ${limit}: ${advice}`)
}
