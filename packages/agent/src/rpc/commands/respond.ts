import { blob, lamport, struct } from 'hearsay-common/msgpack'
import type { RpcCommand } from '../command.ts'

interface RespondRequest {
  ID: number
  Payload: Uint8Array
}

/** Responds to a query that the client received on a stream. */
export const respond: RpcCommand<RespondRequest> = {
  request: struct<RespondRequest>([
    ['ID', lamport],
    ['Payload', blob],
  ]),
  run: ({ queries }, { ID, Payload }) => {
    const query = queries.find(ID)
    if (query === undefined) return { error: 'No pending queries matching ID' }
    query.respond(Payload)
    return {}
  },
}
