import type { Plane } from '../core/ports.ts'
import type { Member, NodeWarning } from './api.ts'

/** One of the two ways to a member is blocked. */
export function planeWarning({ name, address }: Member, plane: Plane): NodeWarning {
  const [lost, left] =
    plane === 'datagram' ? ['datagrams (UDP)', 'streams (TCP)'] : ['streams (TCP)', 'datagrams (UDP)']
  const message = `${lost} to ${name} do not get through, ${left} do: look at the firewalls between`
  return { code: 'ERR_PLANE_DOWN', message, peer: address }
}

/** A peer's member table cannot be merged. */
export function incompatibleWarning(peer: string, reason: string): NodeWarning {
  return { code: 'ERR_INCOMPATIBLE_VERSION', message: `a member table was refused: ${reason}`, peer }
}

/** Application state was not taken, or not all of it. */
export function stateRefusedWarning(peer: string, reason: string): NodeWarning {
  return { code: 'ERR_BAD_STATE', message: `state was left out: ${reason}`, peer }
}

/** Somebody else has this node's name. */
export function conflictWarning(name: string, peer: string): NodeWarning {
  const advice = 'if it is an earlier life of this node it will be taken over once it is found dead; else rename one'
  return { code: 'ERR_NAME_CONFLICT', message: `${peer} is also called ${name}: ${advice}`, peer }
}
