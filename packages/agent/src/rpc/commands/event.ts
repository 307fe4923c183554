import { blob, bool, struct, text } from 'hearsay-common/msgpack'
import type { RpcCommand } from '../command.ts'

interface EventRequest {
  Name: string
  Payload: Uint8Array
  Coalesce: boolean
}

/** Sends a user event. */
export const event: RpcCommand<EventRequest> = {
  request: struct<EventRequest>([
    ['Name', text],
    ['Payload', blob],
    ['Coalesce', bool],
  ]),
  run: ({ agent }, { Name, Payload, Coalesce }) => {
    agent.node.sendEvent(Name, Payload, { coalesce: Coalesce })
    return {}
  },
}
