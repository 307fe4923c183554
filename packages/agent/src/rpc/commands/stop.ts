import { lamport } from '../../../../hearsay/src/codec/msgpack/kinds.ts'
import { struct } from '../../../../hearsay/src/codec/msgpack/struct.ts'
import type { Command } from '../command.ts'

interface StopRequest {
  /** The number of the request that began the stream. */
  Stop: number
}

/** Ends a stream of events or of the log; that there is none is no error. */
export const stop: Command<StopRequest> = {
  request: struct<StopRequest>([['Stop', lamport]]),
  run: ({ streams }, { Stop }) => {
    streams.stop(Stop)
    return {}
  },
}
