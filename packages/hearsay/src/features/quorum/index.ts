import { checkNoOptions } from 'hearsay-common'
import type { Plugin } from '../../node/plugin.ts'
import type { QuorumApi } from './api.ts'
import { Voting } from './voting.ts'

export type * from './api.ts'
export { TAKE_OVER } from './describe.ts'
export type { Need } from './protocol/requester.ts'
export type { Voting } from './voting.ts'

/** The plugin behind `node.quorum`. Rings, maps, witnesses and the `partition` option install it. */
export const quorum: Plugin<{ readonly quorum: Voting }> = {
  name: 'quorum',
  setup: (context) => ({ quorum: new Voting(context) }),
}

/**
 * Makes a node a witness: it votes, but keeps no keys and never breaks ties. With a witness on a third machine, two
 * servers survive the loss of either. Give the node a `dataDir`, so that it keeps its vote through a restart. The command
 * `hearsay witness` runs such a node.
 *
 * @example
 * const node = await createNode({ plugins: [witness()] })
 * console.log(node.quorum.status().voters)
 */
export function witness(...none: []): Plugin<QuorumApi> {
  checkNoOptions('witness', none, 'createNode()')
  return {
    name: 'witness',
    setup(context) {
      context.use(quorum).quorum.offerAsWitness()
      return {} as QuorumApi
    },
  }
}
