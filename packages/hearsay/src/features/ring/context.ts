import type { WarningCode } from 'hearsay-common'
import { invariant, InvariantViolation } from '../../core/invariant.ts'
import type { Host } from '../../host/host.ts'
import type { BaseNode } from '../../node/base-node.ts'
import type { RpcApi } from '../rpc/index.ts'
import type { HookRunner } from './handoff.ts'
import type { RingSettings } from './options.ts'
import type { Ownership } from './protocol/ownership.ts'
import type { Replication, ReplicationOwner } from './protocol/replication/replication.ts'

type Counter =
  | 'requests'
  | 'failed'
  | 'served'
  | 'keysSent'
  | 'keysReceived'
  | 'handoffTimeouts'
  | 'conflicts'
  | 'losses'

/** The state shared by the parts of one open ring. */
export interface RingContext {
  readonly node: BaseNode
  readonly settings: RingSettings
  /** How long the node may wait before it starts a cluster. */
  readonly graceMs: number
  readonly host: Host
  readonly ownership: Ownership
  readonly counters: Record<Counter, number>
  readonly hooks: HookRunner
  readonly replicate: (owner: Omit<ReplicationOwner, 'register'>) => Replication
  readonly call: RpcApi['request']
  /** Returns whether work is running in any ring of this node. */
  readonly isNodeBusy: () => boolean
  /** Returns false if the ring requires a quorum that this node does not have. */
  readonly hasQuorum: () => boolean
  /** Describes the live members that keep this node from owning keys. Returns undefined if there are none. */
  readonly describeIncompatible: () => string | undefined
  /**
   * Runs `action`, then delivers the events that it caused. Wrap every call that changes `ownership` in this function.
   */
  readonly run: <T>(action: () => T) => T
  /**
   * Calls `onExited` if a failed member is known not to return: it was removed or replaced, or its port on this host is
   * closed. A refusal from another host proves nothing, because a firewall can send it.
   */
  readonly checkExit: (name: string, instance: number, onExited: () => void) => void
  /** Emits a warning about this ring. */
  readonly warn: (code: WarningCode, message: string) => void
  /** Writes a line about this ring to the node's logger. */
  readonly log: (fields: object, message: string) => void
}

/** Like `invariant()`, for code that may run in a promise callback. It stops the node even if the error is caught. */
export function invariantOf(ring: Pick<RingContext, 'run'>, condition: boolean, rule: string): asserts condition {
  if (!condition) ring.run(() => invariant(condition, rule))
}

/** Runs work that is not awaited. A violation in it has stopped the node, and must not also end the process. */
export function inBackground(work: Promise<void>): void {
  work.catch((error: unknown) => {
    if (!(error instanceof InvariantViolation && error.hasStoppedNode)) throw error
  })
}
