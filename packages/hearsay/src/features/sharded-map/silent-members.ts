import { BoundedMap, isVisitor } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import type { MemberView } from '../../core/ports.ts'
import { instanceIn } from '../../node/metadata.ts'
import type { Context } from '../../plugin-api/context.ts'

const MAX_MEMBERS = 1024

/** A member that is suspected or has failed, and has not answered since. */
export interface SilentMember {
  readonly name: string
  readonly instance: number
  readonly peer: PeerId
  /** When this node began to suspect the member, or first heard of its silence, by the host's `now()`. */
  readonly since: number
}

/**
 * Returns the silent hearsay nodes, by instance. The result is kept up to date. It includes those that went silent
 * before this node joined, which its own member list never shows.
 */
export function watchSilentMembers({ host, membership }: Context): BoundedMap<number, SilentMember> {
  const { swim } = membership
  const silent = new BoundedMap<number, SilentMember>(MAX_MEMBERS)
  const update = ({ node: name, peer, meta, state }: Pick<MemberView, 'node' | 'peer' | 'meta' | 'state'>): void => {
    const instance = instanceIn(meta)
    if (instance === undefined || isVisitor(name)) return
    if (state === 'alive' || state === 'left') silent.delete(instance)
    else if (!silent.has(instance)) silent.set(instance, { name, instance, peer, since: host.now() })
  }
  // A new suspicion means that the member has refuted the previous one, even if this node has not heard that.
  swim.on('member-suspected', ({ member }) => silent.delete(instanceIn(member.meta) ?? 0))
  for (const type of ['member-suspected', 'member-refuted', 'member-joined', 'member-gone'] as const)
    swim.on(type, ({ member }) => update(member))
  membership.onMemberList((members) => {
    for (const member of members) if (member.state !== 'alive' && !swim.layer.find(member.node)) update(member)
  })
  return silent
}
