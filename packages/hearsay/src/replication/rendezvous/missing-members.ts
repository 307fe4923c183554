import { isVisitor } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import type { PluginContext } from '../../node/plugin.ts'
import type { MissingMember, MissingMembers } from './protocol/witness.ts'

/** The minimum time between two checks of whether a missing member has exited. */
const CHECK_INTERVAL_MS = 1000
/** When a node joins a small cluster, the other members need this long to register their interests with that node. */
const REGISTRATION_MS = 500
/**
 * A predecessor is a member that was already alive when this node joined. Predecessors are tracked only if there are at
 * most this many other members. The limit equals the number of trackers per interest.
 */
const MAX_PREDECESSORS = 3

/**
 * Tracks the members that are suspected or have failed. A member is dropped when it recovers or is known to be gone.
 */
export function trackMissingMembers({
  host,
  membership: { swim, serf, liveness },
}: Pick<PluginContext, 'host' | 'membership'>): MissingMembers {
  const missing = new Map<string, MissingMember & { checkedAt: number }>()
  const add = ({ node: name, peer }: { readonly node: string; readonly peer: PeerId }): void => {
    if (!missing.has(name)) missing.set(name, { name, peer, since: host.now(), checkedAt: Number.NEGATIVE_INFINITY })
  }
  swim.on('member-suspected', ({ member }) => add(member))
  serf.on('fail', ({ member }) => add(member))
  swim.on('member-refuted', ({ member }) => missing.delete(member.node))
  for (const type of ['leave', 'reap'] as const) serf.on(type, ({ member }) => missing.delete(member.node))
  serf.on('join', ({ member }) => {
    for (const { name, peer } of missing.values())
      if (name === member.node || peer === member.peer) missing.delete(name)
  })
  /**
   * The members that were alive when this node last joined a small cluster. A member's value becomes true when the
   * member answers a probe.
   */
  let predecessors = new Map<string, boolean>()
  let joinedAt = 0
  swim.on('joined', () => {
    const others = swim.layer.liveCount > MAX_PREDECESSORS + 1 ? [] : [...swim.layer.members()]
    const live = others.filter(({ node, state }) => node !== swim.layer.node && state === 'alive' && !isVisitor(node))
    predecessors = new Map(live.map(({ node }) => [node, predecessors.get(node) ?? false]))
    joinedAt = host.now()
  })
  swim.on('probed', ({ member }) => {
    if (predecessors.has(member.node) && host.now() >= joinedAt + REGISTRATION_MS) predecessors.set(member.node, true)
  })
  return {
    list: () => [...missing.values()],
    unheard: () =>
      [...predecessors.keys()].some((name) => swim.layer.find(name)?.state === 'alive')
        ? []
        : [...missing.values()].filter(({ name }) => predecessors.get(name) === false),
    check(name) {
      const member = missing.get(name)
      if (member === undefined || host.now() < member.checkedAt + CHECK_INTERVAL_MS) return
      member.checkedAt = host.now()
      liveness.probe(member, () => missing.get(name) === member && missing.delete(name))
    },
  }
}
