import { escapeForTerminal, formatDurationUnits, listNames, type NodeWarning, plural } from 'hearsay-common'
import type { UnconfirmedState } from '../../node/leave.ts'
import { type Context, nameOf } from '../../plugin-api/context.ts'
import { subjectOf } from '../../plugin-api/handle.ts'
import type { Finding } from '../../transport/ports.ts'
import type { StoreClockSkewEvent, StoreQuarantinedEvent, StoreRejectedEvent } from './protocol/replica/events.ts'

/** Maximum number of keys listed in a warning. */
const MAX_LISTED_KEYS = 10

/** Builds the warning for a rejected record or message, naming the store, key, peer and reason. */
export function rejectedWarning({ membership }: Context, store: string, event: StoreRejectedEvent): NodeWarning {
  const peer = membership.addressOf(event.from)
  const key = event.key === undefined ? '' : `, key "${escapeForTerminal(event.key)}"`
  const where = event.from === membership.self ? 'on this node' : `from ${peer}`
  return { code: 'ERR_STORE_REJECTED', message: `store "${store}"${key}, ${where}: ${event.reason}`, peer }
}

/** Builds the finding for records that were rejected because their writer is untrusted. */
export function untrustedFinding(store: string): Finding {
  return {
    code: 'ERR_UNTRUSTED',
    message: `store "${store}" rejects records whose writer has no trusted certificate or key`,
    advice: 'Use the same strict.operators and strict.allow on all nodes, and keep former writers in them',
  }
}

/** Builds the warning for stored records that failed verification. */
export function unverifiedWarning(store: string, keys: readonly string[]): NodeWarning {
  const count = `${plural(keys.length, 'stored record')}, such as "${escapeForTerminal(keys[0] ?? '')}"`
  const message = `store "${store}" ignores ${count}, for an invalid or untrusted signature: check strict.operators and strict.allow`
  return { code: 'ERR_STORE_REJECTED', message, subject: subjectOf('store', store) }
}

/** Builds a warning: this node found unsigned records in its storage, and has signed them. */
export function adoptedWarning(store: string, count: number): NodeWarning {
  const message = `store "${store}" had ${plural(count, 'record')} from outside strict mode, now signed in this node's name`
  return { code: 'ERR_STORE_UNSIGNED', message, subject: subjectOf('store', store) }
}

/** Builds the warning for keys that were just moved to the quarantine. */
export function quarantineWarning(store: string, { keys }: StoreQuarantinedEvent): NodeWarning {
  const { code, advice } = quarantineFinding(store, keys.length)
  const list = listNames(keys, MAX_LISTED_KEYS)
  const problem = `this replica or a restored backup is older than deletions are remembered, so keys that may have been deleted were set aside: ${list}`
  return { code, message: `store "${store}": ${problem}. ${advice}`, subject: subjectOf('store', store) }
}

/** Builds the finding that reports a non-empty quarantine. */
export function quarantineFinding(store: string, size: number): Finding {
  return {
    code: 'ERR_STORE_QUARANTINE',
    message: `store "${store}" has set aside ${plural(size, 'key')} that came from an old replica or backup and may have been deleted`,
    advice: `List them with \`hearsay store quarantine --store ${store}\` and add --restore or --discard, or use store.quarantine`,
  }
}

/** Builds the finding for a replica that is known to lack records. */
export function incompleteFinding(store: string): Finding {
  return {
    code: 'ERR_STORE_INCOMPLETE',
    message: `store "${store}" lacks records, because the only complete replica failed during a sync, or because this node has rejected some`,
    advice: `Start that node again, fix the cause of ERR_STORE_REJECTED, or restore a backup. To continue without them, call node.acceptDataLoss('${store}') or run \`hearsay store accept-data-loss --store ${store}\``,
  }
}

/** Builds the finding for a peer whose store settings differ from this node's. */
export function settingsFinding(store: string, member: string, difference: string): Finding {
  return {
    code: 'ERR_STORE_SETTINGS',
    message: `store "${store}" has other settings on ${member}: ${escapeForTerminal(difference)}`,
    advice: 'Open the store with the same settings on all nodes, or they may read and accept different values',
  }
}

/** Builds the warning for a peer whose clock differs from this node's. */
export function clockWarning(context: Context, { peer, skewMs }: StoreClockSkewEvent): NodeWarning {
  const skew = `${formatDurationUnits(Math.abs(skewMs))} ${skewMs > 0 ? 'ahead of' : 'behind'}`
  const effect = 'which skews expiry times and the order of concurrent writes'
  return {
    code: 'ERR_CLOCK_SKEW',
    message: `the clock of ${nameOf(context, peer)} is ${skew} this node's, ${effect}: synchronize the clocks with NTP`,
    peer: context.membership.addressOf(peer),
  }
}

/** Builds the report for a store that is closing before any peer has confirmed a copy of its records. */
export function unconfirmedStore(
  name: string,
  reason: UnconfirmedState['reason'],
  isOnDisk: boolean,
): UnconfirmedState {
  const problem =
    reason === 'no-peer' ? `no peer could take over store "${name}"` : `no peer confirmed store "${name}" in time`
  const outcome = isOnDisk
    ? "its records remain in this node's folder, so open it again to share them"
    : 'what no other node has received is lost; keep the store open on another node, or make it durable'
  return { kind: 'store', name, reason, isOnDisk, message: `${problem}: ${outcome}` }
}

/** Builds the report for a store that is closing while no other node has it on disk. */
export function unconfirmedOnDisk(name: string): UnconfirmedState {
  const message = `only in-memory replicas of store "${name}" remain: keep this node's folder until another node has the store on disk`
  return { kind: 'store', name, reason: 'no-peer', isOnDisk: true, message }
}

/**
 * Builds the report for a store that still has quarantined keys when it closes. These keys are never handed over to a
 * peer.
 */
export function unconfirmedQuarantine(name: string, size: number, isOnDisk: boolean): UnconfirmedState {
  const outcome = isOnDisk ? "it remains in this node's folder" : 'it is lost'
  const message = `store "${name}" has ${plural(size, 'quarantined key')}, and a quarantine is not handed over: ${outcome}`
  return { kind: 'quarantine', name, reason: 'no-peer', isOnDisk, message }
}
