import type { TransportKind } from '../core/ports.ts'
import type { Member, NodeWarning } from './api.ts'

/** Returns the warning for a member that only one of the two transports reaches. */
export function transportWarning({ name, address }: Member, transport: TransportKind): NodeWarning {
  const [blocked, working] =
    transport === 'datagram' ? ['datagrams (UDP)', 'streams (TCP)'] : ['streams (TCP)', 'datagrams (UDP)']
  const message = `${blocked} do not reach ${name}, but ${working} do: check the firewalls in between`
  return { code: 'ERR_TRANSPORT_DOWN', message, peer: address }
}

/** Returns the warning for a peer whose member list cannot be merged. */
export function incompatibleWarning(peer: string, reason: string): NodeWarning {
  return { code: 'ERR_INCOMPATIBLE_VERSION', message: `rejected a member list: ${reason}`, peer }
}

/** Returns the warning for a peer whose application state was rejected in whole or in part. */
export function stateRejectedWarning(peer: string, reason: string): NodeWarning {
  return { code: 'ERR_BAD_STATE', message: `ignored remote state: ${reason}`, peer }
}

/** Returns the warning for a peer that uses this node's name. */
export function conflictWarning(name: string, peer: string): NodeWarning {
  const advice =
    'if that is a previous instance of this node, the name is reclaimed once it is declared failed; otherwise rename one of them'
  return { code: 'ERR_NAME_CONFLICT', message: `${peer} is also named ${name}: ${advice}`, peer }
}
