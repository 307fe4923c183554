import { HearsayError, type NodeWarning } from '../../base/errors.ts'
import type { UnconfirmedState } from '../../node/leave.ts'
import type { HandoverFailure, ValueProblem } from '../../protocols/state/index.ts'
import type { Finding } from '../../transport/ports.ts'

const ADVICE: Readonly<Record<ValueProblem['cause'], string>> = {
  type: 'Open the value with the same type on every node, or use another name.',
  size: 'Remove content on either node, or move the data to a store.',
  malformed: "Check the peer's clock and its version of hearsay, and then restart it.",
}

/** Describes a peer whose state cannot be merged. */
export function rejectedFinding(name: string, peer: string, { cause, reason }: ValueProblem): Finding {
  const message = `cannot merge value "${name}" from ${peer}: ${reason}`
  return { code: 'ERR_VALUE_REJECTED', message, advice: ADVICE[cause] }
}

/** Describes a write from the future. Either its node's clock was ahead, or this node's clock is behind. */
export function clockSkewWarning(name: string, aheadMs: number): NodeWarning {
  const problem = `value "${name}" has a write that is ${Math.round(aheadMs / 1000)} s ahead of this node's clock`
  return {
    code: 'ERR_CLOCK_SKEW',
    message: `${problem}: it was accepted; check the clocks of all nodes`,
    peer: `crdt ${name}`,
  }
}

/** Returns the error with which `ready()` rejects. */
export function unavailableError(name: string, problem: ValueProblem | undefined): HearsayError {
  if (problem === undefined)
    return new HearsayError('ERR_TIMEOUT', `value "${name}" has not synced in 60 s: check the connections to its peers`)
  const code = problem.cause === 'size' ? 'ERR_TOO_LARGE' : 'ERR_UNAVAILABLE'
  return new HearsayError(code, `value "${name}" cannot sync: ${problem.reason}`)
}

/** Describes a failed handover. */
export function unconfirmedState(
  name: string,
  { reason, detail }: HandoverFailure,
  isOnDisk: boolean,
): UnconfirmedState {
  const subject = detail === undefined ? `value "${name}"` : `${detail} of value "${name}"`
  const problem = reason === 'no-peer' ? `no peer could take over ${subject}` : `no peer confirmed ${subject} in time`
  const outcome = isOnDisk
    ? "the state remains in this node's folder, so open it again to share it"
    : 'what no other node has received is lost; keep the value open on another node, or make it durable'
  return { kind: 'crdt', name, reason, isOnDisk, message: `${problem}: ${outcome}` }
}
