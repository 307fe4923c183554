/** The name of a pub/sub implementation. */
export type ContestantName = 'hearsay' | 'libp2p' | 'hearsay-strict' | 'libp2p-signed'

/** The contestants that do not sign their messages. */
export const CONTESTANTS: readonly ContestantName[] = ['hearsay', 'libp2p']

/** Called each time a message is delivered to a node. */
export type OnDelivery = (node: number, payload: Uint8Array) => void

/** A set of nodes in this process that all subscribe to one topic. */
export interface Contestant extends AsyncDisposable {
  /** Publishes from one node. The message is also delivered to that node. */
  publish(node: number, payload: Buffer): Promise<unknown>
  /**
   * Returns the number of messages received from the network, including duplicates.
   */
  copies?(): number
  /** Stops a node without a graceful leave. */
  kill?(node: number): Promise<void>
}

/** Starts `nodes` nodes, and resolves once messages reach all of them. */
export type StartContestant = (nodes: number, onDelivery: OnDelivery) => Promise<Contestant>

export const TOPIC = 'bench'
