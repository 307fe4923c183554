import { text } from '../../../../hearsay/src/codec/msgpack/kinds.ts'
import { struct } from '../../../../hearsay/src/codec/msgpack/struct.ts'
import type { Command } from '../command.ts'

interface Auth {
  AuthKey: string
}

/** Shows that the client has the agent's key, where that has one. */
export const auth: Command<Auth> = {
  request: struct<Auth>([['AuthKey', text]]),
  run: ({ access }, { AuthKey }) => ({ error: access.authenticate(AuthKey) ? '' : 'Invalid authentication token' }),
}
