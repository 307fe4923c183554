import type { Plugin } from '../node/plugin.ts'

/** The name and the `host:port` address of a node. */
export type Identity = readonly [name: string, address: string]

/** The voters that a node last knew. */
export interface SavedVoters {
  readonly self: Identity
  /** The members of the adopted configuration, and those of each open proposal. */
  readonly configurations: readonly (readonly Identity[])[]
}

/** Keeps the voters across restarts. */
export interface VoterLog {
  /** What the previous run saved last. */
  restored?: SavedVoters | undefined
  /** Undefined if the node has no snapshot. */
  save?: (voters: SavedVoters) => void
}

/** An internal plugin through which the `snapshot` plugin stores the voters of the `partition` plugin. */
export function voterLog(): Plugin<VoterLog> {
  return { name: 'voter-log', isInternal: true, setup: () => ({}) }
}
