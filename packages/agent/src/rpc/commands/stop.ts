import { lamport, struct } from 'hearsay-common/msgpack'
import type { RpcCommand } from '../command.ts'

interface StopRequest {
  /** The sequence number of the request that started the stream. */
  Stop: number
}

/** Stops an event or log stream. An unknown sequence number is not an error. */
export const stop: RpcCommand<StopRequest> = {
  request: struct<StopRequest>([['Stop', lamport]]),
  run: ({ streams }, { Stop }) => {
    streams.stop(Stop)
    return {}
  },
}
