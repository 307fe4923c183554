import { blob, lamport } from '../../../../hearsay/src/codec/msgpack/kinds.ts'
import { struct } from '../../../../hearsay/src/codec/msgpack/struct.ts'
import type { Command } from '../command.ts'

interface RespondRequest {
  ID: number
  Payload: Uint8Array
}

/** Answers a query that the client has been told of. */
export const respond: Command<RespondRequest> = {
  request: struct<RespondRequest>([
    ['ID', lamport],
    ['Payload', blob],
  ]),
  run: ({ queries }, { ID, Payload }) => {
    const asked = queries.find(ID)
    if (asked === undefined) return { error: 'No pending queries matching ID' }
    asked.respond(Payload)
    return {}
  },
}
