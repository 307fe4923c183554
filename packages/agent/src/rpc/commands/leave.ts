import type { Command } from '../command.ts'

/** Leaves the cluster on purpose; the agent ends once this is answered. */
export const leave: Command = {
  run: async ({ agent }) => {
    await agent.leave()
    return {}
  },
}
