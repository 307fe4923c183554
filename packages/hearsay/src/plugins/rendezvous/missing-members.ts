import type { PeerId } from '../../core/env.ts'
import type { PluginContext } from '../../node/plugin.ts'
import type { MissingMember, MissingMembers } from '../../protocols/sampling/rendezvous/witness.ts'

/** The least time between two checks of one member. */
const CHECK_INTERVAL_MS = 1000

/** Tracks the members that are suspected or have failed, until there is evidence that they are gone. */
export function trackMissingMembers({
  host,
  membership: { swim, serf },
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
  return {
    list: () => [...missing.values()],
    check(name) {
      const member = missing.get(name)
      if (member === undefined || host.now() < member.checkedAt + CHECK_INTERVAL_MS) return
      member.checkedAt = host.now()
      swim.layer.checkExit(
        { node: name, peer: member.peer },
        () => missing.get(name) === member && missing.delete(name),
      )
    },
  }
}
