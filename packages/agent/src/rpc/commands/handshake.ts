import { int, struct } from 'hearsay-common/msgpack'
import type { RpcCommand } from '../command.ts'

interface Handshake {
  Version: number
}

/** Negotiates the protocol version. Must be the first command. */
export const handshake: RpcCommand<Handshake> = {
  request: struct<Handshake>([['Version', int]]),
  run: ({ access }, { Version }) => ({ error: access.handshake(Version) ?? '' }),
}
