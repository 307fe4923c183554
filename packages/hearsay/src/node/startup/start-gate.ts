import type { Finding } from '../../transport/ports.ts'

/**
 * A condition that delays a node's start-up. Until the node has passed the gate, it neither tries its seeds nor starts
 * a cluster.
 */
export interface StartGate {
  /** Why the node cannot pass. */
  readonly finding: Finding | undefined
  /** Resolves when the node may start, and never rejects. See `NodeHost.isAddressNew` for the result. */
  pass(): Promise<{ readonly isAddressNew: boolean }>
}
