import { bool, text } from '../../../../hearsay/src/codec/msgpack/kinds.ts'
import { struct } from '../../../../hearsay/src/codec/msgpack/struct.ts'
import { HearsayError } from '../../../../hearsay/src/node/errors.ts'
import type { Command } from '../command.ts'

interface ForceLeaveRequest {
  Node: string
  Prune: boolean
}

/** Takes a failed member for left. That there is none of the name is no error: it may be forgotten already. */
export const forceLeave: Command<ForceLeaveRequest> = {
  request: struct<ForceLeaveRequest>([
    ['Node', text],
    ['Prune', bool],
  ]),
  run: async ({ agent }, { Node, Prune }) => {
    try {
      await agent.node.remove(Node, { prune: Prune, force: true })
    } catch (error) {
      if (!(error instanceof HearsayError) || error.code !== 'ERR_NO_SUCH_MEMBER') throw error
    }
    return {}
  },
}
