import { visible } from '../../base/visible-text.ts'
import type { StoreRefusedEvent, StoreRenewedEvent } from '../../protocols/state/index.ts'
import type { NodeWarning } from '../api.ts'
import type { Runtime } from '../runtime.ts'

/** Keys that a warning names; how many there are it says too. */
const MAX_NAMED = 10

/** Something was not taken: which store, key and peer it is about, and why. */
export function refusedWarning(store: string, fact: StoreRefusedEvent, { book, env }: Runtime): NodeWarning {
  const peer = book.describe(fact.from)
  const key = fact.key === undefined ? '' : `, key "${visible(fact.key)}"`
  const where = fact.from === env.self ? 'on this node' : `from ${peer}`
  return { code: 'ERR_STORE_REFUSED', message: `store "${store}"${key}, ${where}: ${fact.reason}`, peer }
}

/** This node was away for too long, and has let go of what others may have deleted meanwhile. */
export function renewedWarning(store: string, { keys }: StoreRenewedEvent): NodeWarning {
  const named = keys.slice(0, MAX_NAMED).map(visible).join(', ')
  const rest = keys.length > MAX_NAMED ? ' and others' : ''
  const what = `${keys.length} keys that no other node has any more are deleted here too: ${named}${rest}`
  return { code: 'ERR_STORE_RENEWED', message: `store "${store}" was away for longer than deletions are kept; ${what}` }
}
