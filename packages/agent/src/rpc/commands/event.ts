import { blob, bool, text } from '../../../../hearsay/src/codec/msgpack/kinds.ts'
import { struct } from '../../../../hearsay/src/codec/msgpack/struct.ts'
import type { Command } from '../command.ts'

interface EventRequest {
  Name: string
  Payload: Uint8Array
  Coalesce: boolean
}

/** Fires a user event. */
export const event: Command<EventRequest> = {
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
