import type { PeerId } from 'hearsay/core'
import {
  AccrualLevel,
  type AccrualOptions,
  HEARTBEAT_PROTOCOL,
  Heartbeats,
  heartbeatSettings,
  type Membership,
  type MemberSource,
  type ProbeMeasurements,
  type Stack,
  SuspicionForwarder,
  type SuspicionSink,
} from 'hearsay/unstable'

/**
 * Adds heartbeat-based failure detection to a stack that is assembled by hand, as in a simulation.
 * @param peers - The other members that send and monitor heartbeats. Default: all live members.
 */
export function addAccrual(
  stack: Stack,
  membership: Membership & SuspicionSink & ProbeMeasurements,
  options: AccrualOptions,
  peers: MemberSource['peers'] = liveMembers(membership),
): Heartbeats {
  const level = new AccrualLevel(options, membership)
  const settings = { ...heartbeatSettings(options), levels: [level] }
  const source = { node: membership.node, peers }
  const heartbeats = stack.mount(HEARTBEAT_PROTOCOL, (env) => new Heartbeats(env, source, settings))
  stack.add({}, () => new SuspicionForwarder(membership))
  const { network } = level
  if (network !== undefined) stack.add({}, () => network)
  return heartbeats
}

/**
 * Returns a source of the live members, excluding this node. Read `neighbors` before calling `nameOf`, because that
 * read refreshes the names.
 */
function liveMembers(membership: Membership): MemberSource['peers'] {
  const names = new Map<PeerId, string>()
  return {
    get neighbors() {
      names.clear()
      for (const { node, peer, state } of membership.members()) {
        if (node !== membership.node && (state === 'alive' || state === 'suspect')) names.set(peer, node)
      }
      return [...names.keys()]
    },
    nameOf: (peer) => names.get(peer),
  }
}
