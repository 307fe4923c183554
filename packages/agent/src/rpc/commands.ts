import type { RpcCommand } from './command.ts'
import { auth } from './commands/auth.ts'
import { event } from './commands/event.ts'
import { forceLeave } from './commands/force-leave.ts'
import { getCoordinate } from './commands/get-coordinate.ts'
import { handshake } from './commands/handshake.ts'
import { join } from './commands/join.ts'
import { installKey, listKeys, removeKey, useKey } from './commands/keys.ts'
import { leave } from './commands/leave.ts'
import { members, membersFiltered } from './commands/members.ts'
import { monitor } from './commands/monitor.ts'
import { query } from './commands/query.ts'
import { respond } from './commands/respond.ts'
import { stats } from './commands/stats.ts'
import { stop } from './commands/stop.ts'
import { stream } from './commands/stream.ts'
import { tags } from './commands/tags.ts'

/** The commands of Serf's RPC protocol, by wire name. */
export const COMMANDS: ReadonlyMap<string, RpcCommand> = new Map<string, RpcCommand>([
  ['handshake', handshake],
  ['auth', auth],
  ['event', event],
  ['join', join],
  ['force-leave', forceLeave],
  ['members', members],
  ['members-filtered', membersFiltered],
  ['tags', tags],
  ['stream', stream],
  ['monitor', monitor],
  ['stop', stop],
  ['leave', leave],
  ['query', query],
  ['respond', respond],
  ['list-keys', listKeys],
  ['install-key', installKey],
  ['use-key', useKey],
  ['remove-key', removeKey],
  ['stats', stats],
  ['get-coordinate', getCoordinate],
])
