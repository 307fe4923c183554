import { int } from '../../../../hearsay/src/codec/msgpack/kinds.ts'
import { struct } from '../../../../hearsay/src/codec/msgpack/struct.ts'
import type { Command } from '../command.ts'

interface Handshake {
  Version: number
}

/** Comes before every other command. */
export const handshake: Command<Handshake> = {
  request: struct<Handshake>([['Version', int]]),
  run: ({ access }, { Version }) => ({ error: access.greet(Version) ?? '' }),
}
