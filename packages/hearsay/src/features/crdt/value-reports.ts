import { escapeForTerminal, HearsayError, type NodeWarning } from 'hearsay-common'
import type { UnconfirmedState } from '../../node/leave.ts'
import { subjectOf } from '../../plugin-api/handle.ts'
import type { Finding } from '../../transport/ports.ts'
import type { HandoverFailure, ValueProblem } from './protocol/events.ts'
import type { RightsHolder } from './protocol/types/escrow.ts'
import { ownerOf } from './protocol/types/ownership.ts'

/** Maximum number of replicas listed in a finding. */
const MAX_LISTED_REPLICAS = 10

const ADVICE: Readonly<Record<ValueProblem['cause'], string>> = {
  type: 'Open the value with the same type on every node, or use another name.',
  size: 'Remove content on either node, or move the data to a store.',
  malformed: "Check the peer's clock and its version of hearsay, and then restart it.",
  signature:
    'Give all nodes the same operators and allow-list, including former members. If they have, revoke the peer.',
}

/** Describes a peer whose state cannot be merged. */
export function rejectedFinding(name: string, peer: string, { cause, reason }: ValueProblem): Finding {
  const message = `cannot merge value "${name}" from ${peer}: ${reason}`
  return { code: 'ERR_VALUE_REJECTED', message, advice: ADVICE[cause] }
}

/**
 * Describes an escrow counter's stranded units. They cannot be spent, because the replicas that hold them have stopped
 * or are unreachable.
 */
export function strandedFinding(name: string, stranded: readonly RightsHolder[]): Finding {
  const units = stranded.reduce((sum, { rights }) => sum + rights, 0)
  const named = stranded.slice(0, MAX_LISTED_REPLICAS).map(({ replica }) => escapeForTerminal(replica))
  const list = `${named.join(', ')}${stranded.length > named.length ? ' and others' : ''}`
  const where = stranded.some(({ replica }) => ownerOf(replica))
    ? 'the node that each replica is named after'
    : 'one node'
  return {
    code: 'ERR_RIGHTS_STRANDED',
    message: `${units} units of value "${name}" cannot be sold, because replicas have stopped or are unreachable: ${list}`,
    advice: `Start all nodes and let them sync, or reclaim() can oversell. If the units are still stranded then, call reclaim() on ${where}.`,
  }
}

/**
 * Builds the warning for a write whose timestamp is in the future. Either the writer's clock was ahead, or this node's
 * clock is behind.
 */
export function clockSkewWarning(name: string, aheadMs: number): NodeWarning {
  const problem = `value "${name}" has a write that is ${Math.round(aheadMs / 1000)} s ahead of this node's clock`
  return {
    code: 'ERR_CLOCK_SKEW',
    message: `${problem}: it was accepted; check the clocks of all nodes`,
    subject: subjectOf('crdt', name),
  }
}

/** Returns the error with which `ready()` rejects. */
export function unavailableError(name: string, problem: ValueProblem | 'source-lost'): HearsayError {
  if (problem === 'source-lost') {
    const advice = 'call ready() again when one is back, or close and reopen the value to continue without their state'
    return new HearsayError(
      'ERR_UNAVAILABLE',
      `the peers that had value "${name}" went away before it synced: ${advice}`,
    )
  }
  const code = problem.cause === 'size' ? 'ERR_TOO_LARGE' : 'ERR_UNAVAILABLE'
  return new HearsayError(code, `value "${name}" cannot sync: ${problem.reason}`)
}

/** Describes a failed handover. */
export function unconfirmedState(
  name: string,
  { reason, detail, isInMemoryOnly = false }: HandoverFailure,
  { isOnDisk, isEscrow }: { readonly isOnDisk: boolean; readonly isEscrow: boolean },
): UnconfirmedState {
  const subject = detail === undefined ? `value "${name}"` : `${detail} of value "${name}"`
  const peer = isInMemoryOnly ? 'durable peer' : 'peer'
  const problem =
    reason === 'no-peer' ? `no ${peer} could take over ${subject}` : `no ${peer} confirmed ${subject} in time`
  let outcome = isOnDisk
    ? "the state remains in this node's folder, so open it again to share it"
    : 'what no other node has received is lost; keep the value open on another node, or make it durable'
  if (isInMemoryOnly) {
    const copies = reason === 'no-peer' ? 'only in-memory replicas remain' : 'only in-memory replicas have confirmed it'
    outcome = `${copies}, so keep this node's folder until a durable replica has synced`
  } else if (isEscrow && detail !== undefined) {
    outcome = isOnDisk
      ? "they are stranded, so keep this node's folder, start all nodes again, and then call reclaim() on one of them"
      : 'they are stranded until you call reclaim() on a node that still has the value, and lost if there is none'
  }
  return { kind: 'crdt', name, reason, isOnDisk, message: `${problem}: ${outcome}` }
}
