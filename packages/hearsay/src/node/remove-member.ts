import type { Serf } from '../protocols/membership/serf/serf.ts'
import type { Member } from './api.ts'
import { HearsayError } from './errors.ts'
import type { EventStream, EventStreamOptions } from './event-stream.ts'
import type { Runtime } from './runtime.ts'

/** Options for `node.remove()`. */
export interface RemoveOptions {
  /** Whether to delete the member from every member list. Default: `false`, which lists it as `left` for 24 hours. */
  readonly prune?: boolean
  /**
   * Whether to remove a member that appears alive. If it really is alive, it refutes the removal and stays. Default:
   * `false`.
   */
  readonly force?: boolean
}

/** The node that performs the removal. */
interface RemovalHost {
  readonly name: string
  readonly isClosed: boolean
  member(name: string): Member | undefined
  events(options: EventStreamOptions): EventStream
}

const GONE: readonly string[] = ['left', 'failed']

/** Implements `node.remove()`: marks a member as left and waits until the change has been gossiped. */
export async function removeMember(
  node: RemovalHost,
  runtime: Runtime,
  serf: Serf,
  name: string,
  { prune = false, force = false }: RemoveOptions,
): Promise<void> {
  const member = node.member(name)
  if (member === undefined) throw new HearsayError('ERR_NO_SUCH_MEMBER', `unknown member "${name}"`)
  if (member.self)
    throw new HearsayError('ERR_BAD_OPTION', `cannot remove "${name}", which is this node: leave the cluster instead`)
  if (!force && !GONE.includes(member.status)) {
    const advice = 'make it leave, or use force if it hangs'
    throw new HearsayError('ERR_MEMBER_ALIVE', `"${name}" is ${member.status}: ${advice}`)
  }
  const end = node.events({ types: [] }) // yields nothing and ends when the node closes
  const gossiped = new Promise<void>((resolve) => runtime.run(() => serf.remove(name, prune, resolve)))
  await Promise.race([gossiped, end.next()])
  await end.return()
  if (node.isClosed)
    throw new HearsayError('ERR_CLOSED', `node ${node.name} was closed before the removal was gossiped`)
}
