import type { RpcCommand } from '../command.ts'

/** Leaves the cluster gracefully. The agent stops after responding. */
export const leave: RpcCommand = {
  run: async ({ agent }) => {
    await agent.leave()
    return {}
  },
}
