import type { Serf } from '../protocols/membership/serf/serf.ts'
import type { Member } from './api.ts'
import { HearsayError } from './errors.ts'
import type { EventStream, EventStreamOptions } from './event-stream.ts'
import type { Runtime } from './runtime.ts'

/** How to remove a member. */
export interface RemoveOptions {
  /** Every member forgets it as soon as it is gone. Default false: it is shown as left for a day. */
  readonly prune?: boolean
  /** Removes one that seems to be alive. If it is, it objects and stays. Default false. */
  readonly force?: boolean
}

/** The node that has it done. */
interface Remover {
  readonly name: string
  readonly isClosed: boolean
  member(name: string): Member | undefined
  events(options: EventStreamOptions): EventStream
}

const GONE: readonly string[] = ['left', 'failed']

/** Has a member taken for left, and waits until the others have been told. @throws HearsayError */
export async function removeMember(
  node: Remover,
  runtime: Runtime,
  serf: Serf,
  name: string,
  { prune = false, force = false }: RemoveOptions,
): Promise<void> {
  const member = node.member(name)
  if (member === undefined) throw new HearsayError('ERR_NO_SUCH_MEMBER', `there is no member "${name}"`)
  if (member.self) throw new HearsayError('ERR_BAD_OPTION', `"${name}" is this node itself: let it leave`)
  if (!force && !GONE.includes(member.status)) {
    const advice = 'let it leave, or say force if it hangs'
    throw new HearsayError('ERR_MEMBER_ALIVE', `"${name}" is ${member.status}: ${advice}`)
  }
  const end = node.events({ types: [] }) // a stream of nothing, which ends with the node
  const told = new Promise<void>((resolve) => runtime.run(() => serf.remove(name, prune, resolve)))
  await Promise.race([told, end.next()])
  await end.return()
  if (node.isClosed) throw new HearsayError('ERR_CLOSED', `node ${node.name} was closed before all were told`)
}
