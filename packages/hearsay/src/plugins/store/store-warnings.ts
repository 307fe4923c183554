import { escapeForTerminal } from '../../base/escape-for-terminal.ts'
import type { StoreRejectedEvent, StoreResyncedEvent } from '../../protocols/state/index.ts'
import type { NodeWarning } from '../../base/errors.ts'
import type { PluginMembership } from '../../node/plugin.ts'

/** Maximum number of keys listed in a warning. */
const MAX_LISTED_KEYS = 10

/** Builds the warning for a rejected record or message, naming the store, key, peer and reason. */
export function rejectedWarning(
  store: string,
  storeEvent: StoreRejectedEvent,
  membership: PluginMembership,
): NodeWarning {
  const peer = membership.addressOf(storeEvent.from)
  const key = storeEvent.key === undefined ? '' : `, key "${escapeForTerminal(storeEvent.key)}"`
  const where = storeEvent.from === membership.self ? 'on this node' : `from ${peer}`
  return { code: 'ERR_STORE_REJECTED', message: `store "${store}"${key}, ${where}: ${storeEvent.reason}`, peer }
}

/**
 * Builds the warning for a replica that outlasted the tombstone retention and dropped keys that its peer no longer has.
 */
export function resyncedWarning(store: string, { keys }: StoreResyncedEvent): NodeWarning {
  const named = keys.slice(0, MAX_LISTED_KEYS).map(escapeForTerminal).join(', ')
  const rest = keys.length > MAX_LISTED_KEYS ? ' and others' : ''
  const details = `dropped ${keys.length} keys that its peer no longer has: ${named}${rest}`
  return {
    code: 'ERR_STORE_RESYNCED',
    message: `store "${store}" was out of sync for longer than tombstones are kept; ${details}`,
  }
}
