import type { SerfParty } from '../serf-party.ts'
import type { Step } from './step.ts'

const TIMEOUT_MS = 1500

/** Checks that agents of both kinds acknowledge a Serf agent's query. Retries, because gossip may miss a member. */
export const queriesStep: Step = {
  name: 'queries',
  tolerated: [{ pattern: /^serf: Keyring is empty/, why: 'keys are listed, and only the encrypted mode has one' }],
  async run({ cluster, figure, expect }) {
    const { ipc } = (cluster.serfs[0] as SerfParty).agent
    const all = cluster.parties.map((party) => party.name).toSorted()
    for (const relayFactor of [0, 2]) {
      let acks: readonly string[] = []
      for (let tries = 0; tries < 3 && acks.length < all.length; tries++) {
        ;({ acks } = await ipc.query('who', new Uint8Array([1, 2, 3]), TIMEOUT_MS, relayFactor))
      }
      const whose = `${acks.join(', ')}, not by ${all.join(', ')}`
      expect(acks.join() === all.join(), `a query with relay factor ${relayFactor} was acknowledged by ${whose}`)
    }
    const keys = await ipc.listKeys().catch((error: unknown) => String(error))
    figure('keys -list', typeof keys === 'string' ? keys : `${keys.NumResp} of ${keys.NumNodes} answered`)
    await cluster.untilConverged()
  },
}
