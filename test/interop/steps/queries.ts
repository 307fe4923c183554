import type { SerfInteropAgent } from '../serf-interop-agent.ts'
import type { Step } from './step.ts'

const TIMEOUT_MS = 1500

/** Checks that agents of both kinds acknowledge a Serf agent's query. Retries, because gossip may miss a member. */
export const queriesStep: Step = {
  name: 'queries',
  tolerated: [{ pattern: /^serf: Keyring is empty/, why: 'keys are listed, and only the encrypted mode has one' }],
  async run({ cluster, figure, expect }) {
    const { ipc } = (cluster.serfAgents[0] as SerfInteropAgent).agent
    const all = cluster.agents.map((agent) => agent.name).toSorted()
    for (const relayFactor of [0, 2]) {
      let acks: readonly string[] = []
      for (let tries = 0; tries < 3 && acks.length < all.length; tries++) {
        ;({ acks } = await ipc.query('who', new Uint8Array([1, 2, 3]), TIMEOUT_MS, relayFactor))
      }
      const detail = `${acks.join(', ')}, not by ${all.join(', ')}`
      expect(acks.join() === all.join(), `a query with relay factor ${relayFactor} was acknowledged by ${detail}`)
    }
    const keys = await ipc.listKeys().catch((error: unknown) => String(error))
    figure('keys -list', typeof keys === 'string' ? keys : `${keys.NumResp} of ${keys.NumNodes} answered`)
    await cluster.untilConverged()
  },
}
