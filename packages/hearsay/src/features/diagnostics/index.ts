import { VISITOR_METHODS } from 'hearsay-common'
import type { Plugin, PluginContext } from '../../node/plugin.ts'
import { accrual } from '../accrual/index.ts'
import { partition } from '../partition/index.ts'
import { rpc } from '../rpc/index.ts'
import { queryEngine } from '../serf/index.ts'
import { Diagnosis } from './diagnosis.ts'
import { JoinRefusals } from './join-refusals.ts'
import { MemberHistoryLog } from './member-history-log.ts'
import { describeNode, handleDiagnosticQueries, recover, REPORT, respondWithReport } from './responders.ts'

export type { Diagnosis } from './diagnosis.ts'
export type * from './history-api.ts'
export { isRunning } from './view-digest.ts'

/** The API that {@link diagnostics} adds to a node. */
export interface DiagnosticsApi {
  /**
   * Provides diagnostics: the history that this node has recorded for each member, and the state of this node's seeds.
   * It can also query other members for their views.
   */
  readonly diagnosis: Diagnosis
}

/**
 * The default plugin behind `hearsay why` and `hearsay doctor`. It records what this node observes about each member,
 * and answers other members' diagnostic queries.
 */
export function diagnostics(): Plugin<DiagnosticsApi> {
  return {
    name: 'diagnostics',
    setup(context) {
      const queries = context.use(queryEngine())
      const refusals = new JoinRefusals(context)
      const history = recordHistory(context, refusals)
      const voting = context.use(partition()).partition
      handleDiagnosticQueries(queries, context, history, voting)
      // Not during setup, because that would install rpc early, and change the order of the leave hooks.
      context.hook('start', () => {
        context.use(rpc()).handle(REPORT, (payload) => respondWithReport(context, history, payload))
        context
          .use(rpc())
          .handle(VISITOR_METHODS.node, (part, { from }) => describeNode(context, part, from), { codec: 'text' })
        context
          .use(rpc())
          .handle(VISITOR_METHODS.recover, (action, { from }) => recover(context, voting, action, from), {
            codec: 'text',
          })
      })
      return { diagnosis: new Diagnosis(context, queries, history, refusals) }
    },
  }
}

function recordHistory(context: PluginContext, refusals: JoinRefusals): MemberHistoryLog {
  const { node, host, membership } = context
  const { heartbeats } = context.use(accrual())
  const history = new MemberHistoryLog(
    node.name,
    () => host.wallClock(),
    (name) => membership.peerOf(name),
  )
  // Sampling on each probe avoids a separate timer.
  const samplePhi = (): void => {
    if (heartbeats === undefined) return
    for (const peer of heartbeats.layer.watched()) {
      const name = membership.nameOf(peer)
      if (name !== undefined) history.onPhi(name, heartbeats.layer.phi(peer) ?? 0)
    }
  }
  context.onEvent((event) => history.onEvent(event))
  membership.swim.layer.onDetection((event) => {
    if (event.type === 'peer-table') return refusals.onTable(event)
    history.onDetection(event)
    if (event.type === 'probe-failed') samplePhi()
  })
  membership.swim.on('probed', (event) => {
    history.onProbed(event)
    samplePhi()
  })
  heartbeats?.on('accrual-suspect', ({ peer, phi, threshold }) => {
    const name = membership.nameOf(peer)
    if (name !== undefined) history.onSilence(name, phi, threshold)
  })
  return history
}
