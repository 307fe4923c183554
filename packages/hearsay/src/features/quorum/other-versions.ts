import type { ProtocolPeers } from '../../node/plugin.ts'
import type { Context } from '../../plugin-api/context.ts'

/**
 * Tracks the members that speak another version of a protocol, and so may serve keys without the voters. One that goes
 * silent still counts, until it has left, has exited, or has been replaced at its address.
 *
 * @returns A function that lists their names.
 */
export function watchOtherVersions(
  { membership }: Context,
  peers: ProtocolPeers,
  onChange: () => void,
): () => string[] {
  const names = new Map<string, string>()
  const forget = (address: string): void => void (names.delete(address) && onChange())
  for (const type of ['member-joined', 'member-updated'] as const)
    membership.swim.on(type, ({ member: { node, peer } }) => {
      if (peers.incompatible.includes(node)) names.set(membership.addressOf(peer), node)
      else forget(membership.addressOf(peer))
    })
  membership.swim.on('member-gone', ({ member: { node: name, peer, state } }) => {
    const address = membership.addressOf(peer)
    if (state === 'left') forget(address)
    else if (names.has(address)) membership.liveness.probe({ name, peer }, () => forget(address))
  })
  return () => [...names.values()]
}
