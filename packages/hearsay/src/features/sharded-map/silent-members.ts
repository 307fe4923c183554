import { BoundedMap, isVisitor } from 'hearsay-common'
import type { MemberView } from '../../core/ports.ts'
import { instanceIn } from '../../node/metadata.ts'
import type { Context } from '../../plugin-api/context.ts'

const MAX_MEMBERS = 1024

/** A member that is suspected or has failed, and has not answered since. */
export interface SilentMember {
  readonly name: string
  readonly instance: number
  /** When this node began to suspect the member, by the host's `now()`. */
  readonly since: number
}

/** Returns the silent hearsay nodes, by instance. The result is kept up to date. */
export function watchSilentMembers({ host, membership: { swim } }: Context): BoundedMap<number, SilentMember> {
  const silent = new BoundedMap<number, SilentMember>(MAX_MEMBERS)
  const update = ({ member }: { readonly member: MemberView }): void => {
    const { node: name, meta, state } = member
    const instance = instanceIn(meta)
    if (instance === undefined || isVisitor(name)) return
    if (state === 'alive' || state === 'left') silent.delete(instance)
    else if (state === 'suspect' || !silent.has(instance)) silent.set(instance, { name, instance, since: host.now() })
  }
  for (const type of ['member-suspected', 'member-refuted', 'member-joined', 'member-gone'] as const)
    swim.on(type, update)
  return silent
}
