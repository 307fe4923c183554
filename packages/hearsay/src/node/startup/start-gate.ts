import type { Finding } from '../../transport/ports.ts'

/** Delays a node's start-up. Until it has passed the gate, the node neither tries its seeds nor starts a cluster. */
export interface StartGate {
  /** Why the node cannot pass. */
  readonly finding: Finding | undefined
  /** Never rejects. See `NodeHost.isAddressNew` for the result. */
  pass(): Promise<{ readonly isAddressNew: boolean }>
}
