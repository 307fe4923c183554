import { HearsayError } from 'hearsay-common'
import type { KeyHold, OpenRing, Ring, RingChange, RingMember } from '../../features/ring/index.ts'
import type { Member } from '../../node/api.ts'
import { lifecycleOf } from '../../node/leave.ts'

/** A request that waits this long for a key may come from a handler that the key is waiting for. */
const BORROW_AFTER_MS = 500

/** The part of a ring that forwarding uses. */
export type Owners = Pick<Ring, 'acquire' | 'owner' | 'members'> & {
  on(event: 'change', listener: (change: RingChange) => void): unknown
}

/** One entry and one listener per ring, however many routes forward through it. */
const lastMembers = new WeakMap<Owners, readonly RingMember[]>()

/**
 * Remembers the members of a ring for the time after it has closed, and makes a shutdown drain the ring before it closes
 * the server to which those members forward.
 * @throws {HearsayError} `ERR_CLOSED`
 */
export function trackMembers(ring: Owners): void {
  if (lastMembers.has(ring)) return
  lastMembers.set(ring, ring.members())
  ring.on('change', ({ members }) => lastMembers.set(ring, members))
  const open = ring as OpenRing
  const { beforeServers } = lifecycleOf(open.node ?? ring)
  const hasPeers = (): boolean => !open.isClosed && open.members().some(({ member }) => !member.self)
  beforeServers.set(ring, (signal) => hasPeers() && open.handOver({ signal }))
  open.on('close', () => beforeServers.delete(ring))
}

/**
 * Resolves with a hold on a key if this member owns it, and otherwise with the member to forward to. A
 * member that has left still gets requests until its server closes, and passes them to any member that it last knew.
 */
export async function holdOrLocate(
  ring: Owners,
  key: string,
  options: { readonly signal: AbortSignal; readonly timeoutMs: number },
): Promise<KeyHold | Member> {
  try {
    const { acquireOrBorrow = ring.acquire } = ring as Partial<OpenRing>
    return (await acquireOrBorrow.call(ring, key, options, BORROW_AFTER_MS)) ?? ring.owner(key)
  } catch (error) {
    const others = lastMembers.get(ring)?.filter(({ member }) => !member.self) ?? []
    const other = others[Math.floor(Math.random() * others.length)]
    if (other === undefined || !(error instanceof HearsayError) || error.code !== 'ERR_CLOSED') throw error
    return other.member
  }
}
