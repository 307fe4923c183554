import { bool, struct, text } from 'hearsay-common/msgpack'
import type { RpcCommand } from '../command.ts'

interface ForceLeaveRequest {
  Node: string
  Prune: boolean
}

/** Marks a failed member as left. An unknown name is not an error, because the member may have been reaped. */
export const forceLeave: RpcCommand<ForceLeaveRequest> = {
  request: struct<ForceLeaveRequest>([
    ['Node', text],
    ['Prune', bool],
  ]),
  run: async ({ agent }, { Node, Prune }) => {
    await agent.node.remove(Node, { prune: Prune, force: true })
    return {}
  },
}
